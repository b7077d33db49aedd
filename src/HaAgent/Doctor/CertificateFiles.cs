using System.Text.Json.Nodes;
using HaAgent.Configuration.Tls;
using HaAgent.Core.Doctor;
using HaAgent.Core.Formats;
using HaAgent.Core.Settings;

namespace HaAgent.Doctor;

/// <summary>Finds the certificate files in the local configuration, and reads when they expire.</summary>
internal static class CertificateFiles
{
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
            var expiries = new List<DateTimeOffset>();
            foreach (var certificate in PemFiles.LoadCertificates(file.Setting, file.Path))
            {
                expiries.Add(certificate.NotAfter.ToUniversalTime());
                certificate.Dispose();
            }

            // A chain needs all of its certificates, but a CA file often keeps a replaced CA beside the current one.
            return new CertificateFile(
                file.Setting,
                file.Path,
                IsAuthority(file.Setting) ? expiries.Max() : expiries.Min()
            );
        }
        catch (ConfigurationException)
        {
            return new CertificateFile(file.Setting, file.Path, Expiry: null);
        }
    }

    private static bool IsCertificate(string setting) =>
        setting.Split('.') is [not ("tags" or "bootstrap"), .., var key]
        && (key is "certfile" or "cert" or "sslcert" || IsAuthority(setting));

    private static bool IsAuthority(string setting) =>
        setting.Split('.')[^1] is "cafile" or "cacert" or "sslrootcert" or "ssl_ca_file";
}
