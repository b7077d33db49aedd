using System.Security.Cryptography.X509Certificates;
using HaAgent.Configuration.Options;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Tls;

/// <summary>What the REST API shows of itself, and whose signature it accepts on a client's certificate.</summary>
/// <param name="Authorities">Empty: nobody's.</param>
public sealed record ServerTls(KeyedCertificate Own, X509Certificate2Collection Authorities)
{
    /// <summary>Reads the files, at the start as after a reload.</summary>
    /// <exception cref="ConfigurationException">A file that cannot be used, or settings that would let in everybody, or nobody.</exception>
    public static ServerTls Read(RestTlsOptions settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        if (settings.CertificateFile is not { } certificate)
        {
            throw new ConfigurationException(
                "restapi.verify_client",
                Text(settings.VerifyClient),
                "client certificates need TLS. Set restapi.certfile, or remove it and use restapi.authentication or allowlist."
            );
        }

        if (settings is { VerifyClient: ClientVerification.Optional, AuthorityFile: null })
        {
            throw new ConfigurationException(
                "restapi.cafile",
                null,
                "is not set, but restapi.verify_client is optional: no client could change anything. Name the file "
                    + "with the certificate of the authority that signs the clients' certificates."
            );
        }

        if (settings is { VerifyClient: ClientVerification.Required, AuthorityFile: null })
        {
            throw new ConfigurationException(
                "restapi.cafile",
                null,
                "is not set, but restapi.verify_client is required: no client could connect. Name the file with the certificate "
                    + "of the authority that signs the clients' certificates."
            );
        }

        return new(
            PemFiles.WithKey("restapi", certificate, settings.KeyFile, settings.KeyFilePassword),
            settings.AuthorityFile is { } authority ? PemFiles.Certificates("restapi.cafile", authority) : []
        );
    }

    private static string Text(ClientVerification verification) =>
        verification == ClientVerification.Required ? "required" : "optional";
}
