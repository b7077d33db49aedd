using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Tls;

namespace HaAgent.Rest.Tls;

/// <summary>An immutable snapshot of the REST API's certificate and of its rules for client certificates.</summary>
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
        Handshake = new SslServerAuthenticationOptions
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

    /// <summary>Whether state-changing requests require a client certificate.</summary>
    public bool VerifiesClients { get; }

    public string Serial { get; }

    public DateTimeOffset NotAfter { get; }

    /// <summary>
    /// Null uses the default ciphers, either because none are configured or because the list is not supported.
    /// </summary>
    public CipherSuitesPolicy? Ciphers { get; }

    /// <summary>Whether the settings and all certificates are equal.</summary>
    public bool IsSameAs(TlsIdentity other) =>
        _settings == other._settings && _files == other._files && TrustsLike(other);

    /// <summary>Whether both accept the same client certificates.</summary>
    public bool TrustsLike(TlsIdentity other) => _authorities == other._authorities;

    /// <summary>Reads the certificate files.</summary>
    /// <exception cref="ConfigurationException">A file is unusable, or the settings contradict each other.</exception>
    public static TlsIdentity Load(RestTlsOptions settings)
    {
        var (own, authorities) = ServerTls.Read(settings);
        return new TlsIdentity(settings, own, authorities);
    }

    /// <remarks>
    /// Only the configured CAs are trusted. Trusting the system CAs would admit any client with a publicly issued
    /// certificate. Downloads are disabled, so that a client certificate cannot make this host contact the URLs in it.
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
        // This only requests a certificate. The callback decides whether it is mandatory.
        handshake.ClientCertificateRequired = true;
        handshake.AllowTlsResume = false; // A resumed session would reuse the result of an earlier validation.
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
