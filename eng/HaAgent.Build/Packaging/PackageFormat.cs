namespace HaAgent.Build.Packaging;

internal enum PackageFormat
{
    Deb,
    Rpm,
    Tar,
}
