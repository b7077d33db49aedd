using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Tls;

namespace HaAgent.Rest.Tls;

/// <summary>The certificate of the REST API, and what it demands of clients, as read from the files at one moment.</summary>
internal sealed class TlsIdentity
{
    private readonly RestTlsOptions _settings;
    private readonly string _files;
    private readonly string _authorities;

    private TlsIdentity(RestTlsOptions settings, KeyedCertificate own, X509Certificate2Collection authorities)
    {
        _settings = settings;
        _files = string.Join(' ', [own.Certificate.Thumbprint, .. Prints(own.Intermediates)]);
        _authorities = string.Join(' ', Prints(authorities));
        VerifiesClients = settings.VerifyClient != ClientVerification.None;
        Serial = own.Certificate.SerialNumber;
        NotAfter = own.Certificate.NotAfter.ToUniversalTime();
        Ciphers = settings.Ciphers is null ? null : CipherNames.Policy(settings.Ciphers);
        Handshake = new()
        {
            ServerCertificateContext = SslStreamCertificateContext.Create(
                own.Certificate,
                own.Intermediates,
                offline: true
            ),
            CipherSuitesPolicy = Ciphers,
        };
        if (VerifiesClients)
        {
            AskForCertificate(Handshake, authorities, isRequired: settings.VerifyClient == ClientVerification.Required);
        }
    }

    public SslServerAuthenticationOptions Handshake { get; }

    /// <summary>Who may change something must have shown a certificate.</summary>
    public bool VerifiesClients { get; }

    public string Serial { get; }

    public DateTimeOffset NotAfter { get; }

    /// <summary>Null: the platform's own choice, also when the list was not understood.</summary>
    public CipherSuitesPolicy? Ciphers { get; }

    /// <summary>Nothing differs, neither in the settings nor in the files.</summary>
    public bool IsSameAs(TlsIdentity other) =>
        _settings == other._settings && _files == other._files && TrustsLike(other);

    /// <summary>A client's certificate that one accepted, the other would accept.</summary>
    public bool TrustsLike(TlsIdentity other) => _authorities == other._authorities;

    /// <exception cref="ConfigurationException">A file that cannot be used, or settings that contradict each other.</exception>
    public static TlsIdentity Load(RestTlsOptions settings)
    {
        var (own, authorities) = ServerTls.Read(settings);
        return new(settings, own, authorities);
    }

    /// <remarks>
    /// Only the configured CAs are trusted, never the system's. Otherwise everybody with a certificate from a public CA would be accepted.
    /// Nothing is downloaded to check a certificate, because a client's certificate must not make this host call the addresses in it.
    /// </remarks>
    private static void AskForCertificate(
        SslServerAuthenticationOptions handshake,
        X509Certificate2Collection authorities,
        bool isRequired
    )
    {
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        trust.CustomTrustStore.AddRange(authorities);
        trust.ExtraStore.AddRange(authorities);
        handshake.ClientCertificateRequired = true; // asked for; the callback decides whether one must come
        handshake.AllowTlsResume = false; // a resumed session would keep the result of an older check
        handshake.CertificateChainPolicy = trust;
        handshake.RemoteCertificateValidationCallback = (connection, certificate, chain, errors) =>
        {
            var accepted = certificate is null
                ? !isRequired
                : (errors & SslPolicyErrors.RemoteCertificateChainErrors) == 0;
            if (!accepted && connection is ClientStream client)
            {
                client.Refusal = TlsFault.Of(certificate, chain);
            }

            return accepted;
        };
    }

    private static IEnumerable<string> Prints(X509Certificate2Collection certificates) =>
        certificates.Select(certificate => certificate.Thumbprint);
}
