using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using HaAgent.HostSetup.Local;

namespace HaAgent.HostSetup.Certificates;

/// <summary>The certificates of this host. etcd, the agent and PostgreSQL load new ones without a restart.</summary>
internal static class HostCertificates
{
    public const string RenewalService = "haagent-renew.service";
    public const string RenewalTimer = "haagent-renew.timer";

    /// <summary>Saves the CA, issues the certificates that are due, and enables their renewal.</summary>
    public static async Task InstallAsync(HostState host, ClusterAuthority authority)
    {
        HostFiles.Write(HostFiles.Authority, authority.ToPem(), HostFiles.Private);
        HostFiles.Write(HostFiles.CaCertificate, authority.TrustedPem, HostFiles.Public);
        HostFiles.Write(HostFiles.EtcdCaCertificate, authority.TrustedPem, HostFiles.Public);
        foreach (var file in FindDue(host, authority))
        {
            await file.IssueAsync(authority, DateTimeOffset.UtcNow + ClusterAuthority.CertificateLifetime);
        }

        await HostShell.SystemctlAsync("enable", RenewalService, RenewalTimer);
        await HostShell.SystemctlAsync("start", RenewalTimer);
    }

    /// <summary>
    /// Returns the certificates that are missing, from another CA, or in the last third of their life.
    /// </summary>
    public static List<CertificateFile> FindDue(HostState host, ClusterAuthority authority)
    {
        CertificateFile?[] files =
        [
            host.HasData ? GetMemberFile(host) : null,
            host.HasEtcd ? new(HostFiles.EtcdCertificate, "etcd", "etcd", [host.Address]) : null,
            RootFile,
        ];
        return [.. files.OfType<CertificateFile>().Where(file => file.IsDue(authority, DateTimeOffset.UtcNow))];
    }

    /// <summary>The certificate of etcd's administrator.</summary>
    public static CertificateFile RootFile { get; } =
        new(HostFiles.EtcdRootCertificate, "root", "root", ["root.invalid"]);

    public static CertificateFile GetMemberFile(HostState host) =>
        new(
            HostFiles.MemberCertificate,
            "postgres",
            host.EtcdUser,
            [host.Address, host.Name, "localhost", "127.0.0.1", .. host.Cluster.CertificateNames]
        );
}

/// <summary>A file with a certificate and its key, which are therefore replaced together.</summary>
/// <param name="Owner">The only user who can read the file.</param>
internal sealed record CertificateFile(string Path, string Owner, string CommonName, string[] Names)
{
    public bool IsDue(ClusterAuthority authority, DateTimeOffset now)
    {
        try
        {
            using var certificate = X509Certificate2.CreateFromPemFile(Path);
            var isAging = certificate.NotAfter < now + (ClusterAuthority.CertificateLifetime / 3);
            var isOwn = authority.HasIssued(certificate) && certificate.Subject == $"CN={CommonName}";
            return isAging || !isOwn || !Names.All(name => HasName(certificate, name));
        }
        catch (Exception e) when (e is FileNotFoundException or CryptographicException or ArgumentException)
        {
            return true;
        }
    }

    public async Task IssueAsync(ClusterAuthority authority, DateTimeOffset expiresAt) =>
        HostFiles.Write(
            Path,
            authority.Issue(CommonName, Names, expiresAt),
            HostFiles.Private,
            await SystemUser.FindAsync(Owner)
        );

    private static bool HasName(X509Certificate2 certificate, string name) =>
        certificate
            .Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .Any(names =>
                names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(ip => $"{ip}")).Contains(name)
            );
}
