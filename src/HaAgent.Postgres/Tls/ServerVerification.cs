using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace HaAgent.Postgres.Tls;

/// <summary>Checks the certificate of a PostgreSQL server as libpq does with the same options.</summary>
/// <remarks>
/// PostgreSQL documentation, "SSL Support" of libpq. Files are read with each connection, so that new ones count at once.
/// </remarks>
/// <param name="RootFile"><c>sslrootcert</c>; <c>system</c>: whom the operating system trusts.</param>
/// <param name="ChecksName"><c>verify-full</c>.</param>
internal sealed record ServerVerification(
    string RootFile,
    bool ChecksName,
    string? RevocationFile,
    string? RevocationDirectory
)
{
    private const string WhomTheSystemTrusts = "system";
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";

    private static readonly string Home = Path.Combine(
        Environment.GetFolderPath(Environment.SpecialFolder.UserProfile),
        ".postgresql"
    );

    /// <summary>Null: whom the operating system trusts.</summary>
    public string? AuthoritiesFile => RootFile == WhomTheSystemTrusts ? null : RootFile;

    /// <summary>Null: every server is accepted. If there are root certificates, <c>require</c> uses them too.</summary>
    /// <param name="options">By libpq's names.</param>
    public static ServerVerification? For(IReadOnlyDictionary<string, string> options)
    {
        var mode = options.GetValueOrDefault("sslmode");
        var root = options.GetValueOrDefault("sslrootcert") ?? Path.Combine(Home, "root.crt");
        if (
            mode is not ("verify-ca" or "verify-full")
            && !(mode == "require" && (root == WhomTheSystemTrusts || File.Exists(root)))
        )
        {
            return null;
        }

        var (file, directory) = (options.GetValueOrDefault("sslcrl"), options.GetValueOrDefault("sslcrldir"));
        return new(
            root,
            mode == "verify-full" || root == WhomTheSystemTrusts,
            file is null && directory is null ? Path.Combine(Home, "root.crl") : file,
            directory
        );
    }

    /// <summary>For <see cref="SslClientAuthenticationOptions.RemoteCertificateValidationCallback"/>.</summary>
    /// <exception cref="AuthenticationException">It is not to be trusted, and why.</exception>
    public bool Accepts(string host, X509Certificate? shown, X509Chain? sent)
    {
        if (shown is not X509Certificate2 certificate)
        {
            throw new AuthenticationException("the server showed no certificate");
        }

        using var chain = new X509Chain();
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck; // revoked certificates are checked below, with local lists only
        chain.ChainPolicy.DisableCertificateDownloads = true;
        chain.ChainPolicy.ApplicationPolicy.Add(new Oid(ServerAuthentication));
        if (sent is not null)
        {
            chain.ChainPolicy.ExtraStore.AddRange(sent.ChainPolicy.ExtraStore);
        }

        if (AuthoritiesFile is { } file)
        {
            chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            chain.ChainPolicy.CustomTrustStore.AddRange(Authorities(file));
        }

        if (!chain.Build(certificate))
        {
            throw new AuthenticationException(
                $"the server's certificate ({certificate.Subject}) is not one that sslrootcert ({RootFile}) vouches for: "
                    + string.Join(", ", chain.ChainStatus.Select(status => status.StatusInformation.Trim()))
            );
        }

        if (ChecksName && !certificate.MatchesHostname(host))
        {
            throw new AuthenticationException(
                $"the server's certificate ({certificate.Subject}) is not for the host {host}, as sslmode verify-full demands"
            );
        }

        if (
            RevocationLists.Load(RevocationFile, RevocationDirectory) is { } lists
            && lists.Objection([.. chain.ChainElements.Select(element => element.Certificate)]) is { } objection
        )
        {
            throw new AuthenticationException(objection);
        }

        return true;
    }

    private static X509Certificate2Collection Authorities(string file)
    {
        var authorities = new X509Certificate2Collection();
        try
        {
            authorities.ImportFromPemFile(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new AuthenticationException($"sslrootcert ({file}) cannot be read: {e.Message}", e);
        }

        return authorities.Count > 0
            ? authorities
            : throw new AuthenticationException($"sslrootcert ({file}) holds no certificate in PEM form");
    }
}
