namespace HaAgent.Build.Packaging;

internal enum PackageFormat
{
    Deb,
    Rpm,
    Tar,

    /// <summary>The Ansible collection, which contains the deb and RPM packages of the same build.</summary>
    Ansible,
}
