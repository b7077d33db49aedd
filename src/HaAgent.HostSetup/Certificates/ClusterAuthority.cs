using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using HaAgent.HostSetup.Local;

namespace HaAgent.HostSetup.Certificates;

/// <summary>The cluster's CA, as stored in <c>ca.key</c>: its certificate, related certificates, and its key.</summary>
/// <remarks>
/// After a <c>rekey</c>, the related certificates are those by which each earlier CA has signed its successor, so that
/// clients with an earlier <c>ca.crt</c> keep working. Until <c>rekey --finish</c>, they also include the previous CA.
/// </remarks>
internal sealed class ClusterAuthority
{
    public static readonly TimeSpan CertificateLifetime = TimeSpan.FromDays(365);
    private const int LifetimeYears = 10;

    private readonly X509Certificate2 _own;
    private readonly X509Certificate2[] _related;

    private ClusterAuthority(X509Certificate2 own, IEnumerable<X509Certificate2> related) =>
        (_own, _related) = (own, [.. related]);

    public string Fingerprint => GetFingerprint(_own);

    public DateTimeOffset ExpiresAt => _own.NotAfter;

    public bool HasPredecessor => _related.Length > 0;

    /// <summary>Whether a <c>rekey</c> is unfinished on this host.</summary>
    public bool TrustsPrevious => _related.Any(IsSelfSigned);

    /// <summary>The content of <c>ca.crt</c>. This CA comes first.</summary>
    public string TrustedPem => ToPem([_own, .. _related.Where(IsSelfSigned)]);

    private IEnumerable<X509Certificate2> CrossCertificates => _related.Where(related => !IsSelfSigned(related));

    public static string GetFingerprint(X509Certificate2 certificate) =>
        certificate.GetCertHashString(HashAlgorithmName.SHA256);

    public static ClusterAuthority Create(string cluster, DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = CreateAuthorityRequest(CreateName($"{cluster} CA {HostState.CreateId()}"), new PublicKey(key));
        var generator = X509SignatureGenerator.CreateForECDsa(key);
        using var own = request.Create(
            request.SubjectName,
            generator,
            now.AddDays(-1),
            now.AddYears(LifetimeYears),
            CreateSerial()
        );
        return new(own.CopyWithPrivateKey(key), []);
    }

    /// <exception cref="SetupException">The file is missing or damaged.</exception>
    public static ClusterAuthority Load() =>
        File.Exists(HostFiles.Authority)
            ? Parse(File.ReadAllText(HostFiles.Authority))
            : throw new SetupException($"{HostFiles.Authority} is missing. Copy it from another host of the cluster.");

    /// <exception cref="SetupException">The text is damaged.</exception>
    public static ClusterAuthority Parse(string pem)
    {
        try
        {
            var certificates = new X509Certificate2Collection();
            certificates.ImportFromPem(pem);
            return new(X509Certificate2.CreateFromPem(pem, pem), certificates.Skip(1));
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new SetupException($"{HostFiles.Authority} is damaged. Copy it from another host of the cluster.");
        }
    }

    public string ToPem()
    {
        using var key = _own.GetECDsaPrivateKey()!; // Both ways to create an instance supply this key.
        return $"{ToPem([_own, .. _related])}{key.ExportPkcs8PrivateKeyPem()}\n";
    }

    /// <summary>Returns a new CA that this one has signed, and that still trusts this one.</summary>
    public ClusterAuthority CreateSuccessor(string cluster, DateTimeOffset now)
    {
        var next = Create(cluster, now)._own;
        var cross = Sign(CreateAuthorityRequest(next.SubjectName, next.PublicKey), ExpiresAt);
        return new(next, [cross, .. CrossCertificates, _own]);
    }

    public ClusterAuthority WithoutPrevious() => new(_own, CrossCertificates);

    /// <summary>Returns whether this CA was made from another one by an unfinished <c>rekey</c>.</summary>
    public bool Succeeds(ClusterAuthority previous) =>
        _related.Any(related => GetFingerprint(related) == previous.Fingerprint);

    public bool IsValidAt(DateTimeOffset time) => _own.NotBefore <= time && time < ExpiresAt;

    /// <summary>Returns the end of a certificate's validity, which cannot be after that of the CA.</summary>
    public DateTimeOffset Limit(DateTimeOffset expiresAt) => expiresAt < ExpiresAt ? expiresAt : ExpiresAt;

    public bool HasIssued(X509Certificate2 certificate) => certificate.Issuer == _own.Subject;

    /// <summary>Issues a certificate for clients and servers, and returns it with its chain and its key.</summary>
    /// <param name="names">The addresses and host names of a server.</param>
    public string Issue(string commonName, IEnumerable<string> names, DateTimeOffset expiresAt)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(CreateName(commonName), key, HashAlgorithmName.SHA256);
        var alternatives = new SubjectAlternativeNameBuilder();
        foreach (var name in names.Distinct())
        {
            if (name.AsSpan().ContainsAny('.', ':') && IPAddress.TryParse(name, out var address))
            {
                alternatives.AddIpAddress(address);
            }
            else
            {
                alternatives.AddDnsName(name);
            }
        }

        OidCollection serverAndClient = [new Oid("1.3.6.1.5.5.7.3.1"), new Oid("1.3.6.1.5.5.7.3.2")];
        request.CertificateExtensions.Add(alternatives.Build());
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForEndEntity(critical: true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true)
        );
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(serverAndClient, critical: false));
        using var certificate = Sign(request, expiresAt);
        return $"{ToPem([certificate, .. CrossCertificates])}{key.ExportPkcs8PrivateKeyPem()}\n";
    }

    /// <summary>
    /// The validity begins with that of the CA, so that a clock that is ahead cannot cause an outage.
    /// </summary>
    private X509Certificate2 Sign(CertificateRequest request, DateTimeOffset expiresAt)
    {
        using var key = _own.GetECDsaPrivateKey()!;
        request.CertificateExtensions.Add(
            X509AuthorityKeyIdentifierExtension.CreateFromCertificate(
                _own,
                includeKeyIdentifier: true,
                includeIssuerAndSerial: false
            )
        );
        return request.Create(
            _own.SubjectName,
            X509SignatureGenerator.CreateForECDsa(key),
            _own.NotBefore,
            Limit(expiresAt),
            CreateSerial()
        );
    }

    private static CertificateRequest CreateAuthorityRequest(X500DistinguishedName name, PublicKey key) =>
        new(name, key, HashAlgorithmName.SHA256)
        {
            CertificateExtensions =
            {
                X509BasicConstraintsExtension.CreateForCertificateAuthority(),
                new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true),
                new X509SubjectKeyIdentifierExtension(key, critical: false),
            },
        };

    private static X500DistinguishedName CreateName(string commonName)
    {
        var builder = new X500DistinguishedNameBuilder();
        builder.AddCommonName(commonName);
        return builder.Build();
    }

    private static byte[] CreateSerial() => RandomNumberGenerator.GetBytes(16);

    private static bool IsSelfSigned(X509Certificate2 certificate) => certificate.Issuer == certificate.Subject;

    private static string ToPem(IEnumerable<X509Certificate2> certificates) =>
        string.Concat(certificates.Select(certificate => certificate.ExportCertificatePem() + "\n"));
}
