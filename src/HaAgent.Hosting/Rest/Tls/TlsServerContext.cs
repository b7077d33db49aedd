using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Tls;
using HaAgent.Model.Settings;
using HaAgent.Platform.Http;
using HaAgent.Platform.Network;

namespace HaAgent.Hosting.Rest.Tls;

/// <summary>An immutable snapshot of the REST API's certificate and of its rules for client certificates.</summary>
internal sealed class TlsServerContext
{
    private readonly RestTlsOptions _settings;
    private readonly string _certificateThumbprints;
    private readonly string _authorityThumbprints;

    private TlsServerContext(RestTlsOptions settings)
    {
        var (serverCertificate, authorities) = ServerTls.Read(settings);
        _settings = settings;
        _certificateThumbprints = string.Join(
            ' ',
            [serverCertificate.Certificate.Thumbprint, .. GetThumbprints(serverCertificate.Intermediates)]
        );
        _authorityThumbprints = string.Join(' ', GetThumbprints(authorities));
        VerifiesClients = settings.VerifyClient != ClientVerification.None;
        Key = KeyFingerprint.Of(serverCertificate.Certificate);
        SerialNumber = serverCertificate.Certificate.SerialNumber;
        NotAfter = serverCertificate.Certificate.NotAfter.ToUniversalTime();
        Ciphers = settings.Ciphers is null ? null : CipherNames.TryCreatePolicy(settings.Ciphers);
        HandshakeOptions = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = serverCertificate.Context,
            CipherSuitesPolicy = Ciphers,
        };
        if (VerifiesClients)
        {
            RequestClientCertificate(authorities, isRequired: settings.VerifyClient == ClientVerification.Required);
        }
    }

    public SslServerAuthenticationOptions HandshakeOptions { get; }

    /// <summary>Whether state-changing requests require a client certificate.</summary>
    public bool VerifiesClients { get; }

    /// <summary>The <see cref="KeyFingerprint"/> of the certificate.</summary>
    public string Key { get; }

    public string SerialNumber { get; }

    public DateTimeOffset NotAfter { get; }

    /// <summary>
    /// The allowed ciphers. Null means the default ciphers, either because none are configured or because the
    /// configured list is not supported.
    /// </summary>
    public CipherSuitesPolicy? Ciphers { get; }

    /// <summary>Whether the settings and all certificates are equal.</summary>
    public bool IsSameAs(TlsServerContext other) =>
        _settings == other._settings
        && _certificateThumbprints == other._certificateThumbprints
        && HasSameAuthorities(other);

    /// <summary>Whether both contexts trust the same CAs for client certificates.</summary>
    public bool HasSameAuthorities(TlsServerContext other) => _authorityThumbprints == other._authorityThumbprints;

    /// <summary>Reads the certificate files.</summary>
    /// <exception cref="ConfigurationException">A file is unusable, or the settings contradict each other.</exception>
    public static TlsServerContext Load(RestTlsOptions settings) => new(settings);

    /// <summary>Configures the handshake to request a client certificate and to validate it.</summary>
    /// <remarks>
    /// Only the configured CAs are trusted. Trusting the system CAs would admit any client with a publicly issued
    /// certificate.
    /// </remarks>
    private void RequestClientCertificate(X509Certificate2Collection authorities, bool isRequired)
    {
        // Despite its name, this property only requests a certificate. The callback decides whether the certificate is
        // mandatory.
        HandshakeOptions.ClientCertificateRequired = true;
        HandshakeOptions.AllowTlsResume = false; // A resumed session would reuse the result of an earlier validation.
        HandshakeOptions.CertificateChainPolicy = PemFiles.CreateChainPolicy(authorities);
        HandshakeOptions.RemoteCertificateValidationCallback = (connection, certificate, chain, errors) =>
        {
            var isAccepted = certificate is null
                ? !isRequired
                : (errors & SslPolicyErrors.RemoteCertificateChainErrors) == 0;
            if (!isAccepted && connection is TlsConnection client)
            {
                client.RejectionReason = PeerTlsException.DescribeRejection(certificate, chain);
            }

            return isAccepted;
        };
    }

    private static IEnumerable<string> GetThumbprints(X509Certificate2Collection certificates) =>
        certificates.Select(certificate => certificate.Thumbprint);
}
