using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using HaAgent.Model.Doctor;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Net;

namespace HaAgent.Doctor;

/// <summary>Finds the certificate files in the local configuration, and when those in use expire.</summary>
internal static class CertificateFiles
{
    public const string ServerSetting = "ssl_cert_file";

    public static IEnumerable<(string Setting, string Path)> Find(JsonNode? node, string setting = "") =>
        node switch
        {
            JsonObject map => map.SelectMany(pair => Find(pair.Value, $"{setting}.{pair.Key}".TrimStart('.'))),
            JsonArray items => items.SelectMany(item => Find(item, setting)),
            _ when IsCertificate(setting) && ValueParsers.GetText(node) is { Length: > 0 } path and not "system" =>
            [
                (setting, path),
            ],
            _ => [],
        };

    public static CertificateFile Read((string Setting, string Path) file)
    {
        try
        {
            var (inUse, problem) = FindInUse(file.Setting, file.Path);
            var certificates = inUse ?? PemFiles.ReadCertificates(new(file.Setting, file.Path));
            var expiries = certificates.Select(certificate => certificate.NotAfter.ToUniversalTime()).ToList();

            // A chain needs all of its certificates, but a CA file often keeps a replaced CA beside the current one.
            return new CertificateFile(
                file.Setting,
                file.Path,
                IsAuthority(file.Setting) ? expiries.Max() : expiries.Min(),
                problem
            );
        }
        catch (ConfigurationException)
        {
            return new CertificateFile(file.Setting, file.Path, Expiry: null);
        }
    }

    /// <summary>Replaces the expiry of <c>ssl_cert_file</c> if PostgreSQL presents an older certificate.</summary>
    public static CertificateFile WithServedExpiry(CertificateFile file, DateTimeOffset? served) =>
        file.Setting == ServerSetting && served < file.Expiry
            ? file with
            {
                Expiry = served,
                Problem = "PostgreSQL has not loaded the renewed ssl_cert_file",
            }
            : file;

    private static (X509Certificate2Collection? InUse, string? Problem) FindInUse(string setting, string path)
    {
        if (IsAuthority(setting))
        {
            return CredentialFiles.Shared.Inspect<X509Certificate2Collection>(path);
        }

        var (pair, problem) = CredentialFiles.Shared.Inspect<CertificateWithKey>(path);
        return (pair is null ? null : [pair.Certificate, .. pair.Intermediates], problem);
    }

    private static bool IsCertificate(string setting) =>
        setting.Split('.') is [not ("tags" or "bootstrap"), .., var key]
        && (key is "certfile" or "cert" or "sslcert" || IsAuthority(setting));

    private static bool IsAuthority(string setting) =>
        setting.Split('.')[^1] is "cafile" or "cacert" or "sslrootcert" or "ssl_ca_file";
}
