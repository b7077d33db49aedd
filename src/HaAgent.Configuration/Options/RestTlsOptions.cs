using System.Text.Json.Nodes;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>What the REST API asks of its clients.</summary>
public enum ClientVerification
{
    /// <summary>Nothing.</summary>
    None,

    /// <summary>A certificate for requests that change something; who shows one must show a valid one.</summary>
    Optional,

    /// <summary>A valid certificate, or there is no connection.</summary>
    Required,
}

/// <summary>The TLS settings of the <c>restapi</c> section. Whether they can be used shows when their files are read.</summary>
/// <param name="CertificateFile">
/// PEM: the certificate, then its intermediates; the key too when <paramref name="KeyFile"/> is null. Null: there is none, yet clients are to
/// show theirs, which plain HTTP would never ask for.
/// </param>
/// <param name="AuthorityFile">PEM: who signs the clients' certificates; null: nobody does.</param>
/// <param name="Ciphers">A list as OpenSSL takes it; null: the platform's own choice.</param>
public sealed record RestTlsOptions(
    string? CertificateFile,
    string? KeyFile,
    string? KeyFilePassword,
    string? AuthorityFile,
    string? Ciphers,
    ClientVerification VerifyClient
)
{
    /// <param name="section">The <c>restapi</c> section.</param>
    /// <returns>Null: plain HTTP.</returns>
    /// <exception cref="ConfigurationException">A malformed value, or a private key without a certificate.</exception>
    internal static RestTlsOptions? Read(JsonObject section)
    {
        var options = new RestTlsOptions(
            Given(section, "certfile"),
            Given(section, "keyfile"),
            Given(section, "keyfile_password"),
            Given(section, "cafile"),
            Given(section, "ciphers"),
            Verification(section)
        );
        if (options.CertificateFile is not null || options.VerifyClient != ClientVerification.None)
        {
            return options;
        }

        // cafile alone is valid: clients use it to verify the other members.
        if ((options.KeyFile ?? options.KeyFilePassword ?? options.Ciphers) is not null)
        {
            throw new ConfigurationException(
                "restapi.certfile",
                null,
                "is not set, so the API would use plain HTTP. Set it, or remove the other TLS settings."
            );
        }

        return null;
    }

    /// <summary>Never the password: records print themselves into logs.</summary>
    public override string ToString() => $"{CertificateFile}, verify_client {VerifyClient}";

    private static ClientVerification Verification(JsonObject section)
    {
        if (!section.TryGetPropertyValue("verify_client", out var node))
        {
            return ClientVerification.None;
        }

        return ValueParsers.Text(node)?.ToLowerInvariant() switch
        {
            "none" => ClientVerification.None,
            "optional" => ClientVerification.Optional,
            "required" => ClientVerification.Required,
            _ => throw new ConfigurationException(
                "restapi.verify_client",
                ValueParsers.Text(node),
                "expected none, optional or required."
            ),
        };
    }

    private static string? Given(JsonObject section, string key)
    {
        if (section[key] is JsonObject or JsonArray)
        {
            throw new ConfigurationException($"restapi.{key}", null, "expected a text.");
        }

        return ValueParsers.Text(section[key]) is { Length: > 0 } text ? text : null;
    }
}
