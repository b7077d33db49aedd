using System.Security.Cryptography.X509Certificates;
using HaAgent.Configuration.Options;
using HaAgent.Model.Settings;
using HaAgent.Platform.Network;

namespace HaAgent.Configuration.Tls;

/// <summary>The REST API's server certificate, and the CAs that it trusts for client certificates.</summary>
/// <param name="ClientCaCertificates">The trusted CAs. If empty, no client certificate is trusted.</param>
public sealed record ServerTls(CertificateWithKey ServerCertificate, X509Certificate2Collection ClientCaCertificates)
{
    /// <summary>Reads the certificate files.</summary>
    /// <exception cref="ConfigurationException">
    /// A file is unusable, or <c>verify_client</c> is set without a server certificate or a CA.
    /// </exception>
    public static ServerTls Read(RestTlsOptions settings)
    {
        if (settings.CertificateFile is not { } certificate)
        {
            throw new ConfigurationException(
                "restapi.verify_client",
                ToSettingValue(settings.VerifyClient),
                "client certificates need TLS. Set restapi.certfile, or remove verify_client and use restapi.authentication or allowlist."
            );
        }

        if (settings is { VerifyClient: ClientVerification.Optional, CaFile: null })
        {
            throw new ConfigurationException(
                "restapi.cafile",
                value: null,
                "is not set, but restapi.verify_client is optional: no client could change anything. Set cafile to the CA that signs the client certificates."
            );
        }

        if (settings is { VerifyClient: ClientVerification.Required, CaFile: null })
        {
            throw new ConfigurationException(
                "restapi.cafile",
                value: null,
                "is not set, but restapi.verify_client is required: no client could connect. Set cafile to the CA that signs the client certificates."
            );
        }

        return new(
            PemFiles.LoadCertificateWithKey(
                new("restapi.certfile", certificate),
                SettingFile.IfSet("restapi.keyfile", settings.KeyFile),
                ("restapi.keyfile_password", settings.KeyFilePassword)
            ),
            settings.CaFile is { } caFile ? PemFiles.LoadAuthorities(new("restapi.cafile", caFile)) : []
        );
    }

    private static string ToSettingValue(ClientVerification verification) =>
        verification == ClientVerification.Required ? "required" : "optional";
}
