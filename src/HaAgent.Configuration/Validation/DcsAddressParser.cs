using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Validation;

/// <summary>
/// Parses the addresses in a DCS section for the startup checks. The DCS client parses the section separately.
/// </summary>
internal static class DcsAddressParser
{
    /// <summary>Returns the host names in one setting of a DCS section.</summary>
    /// <param name="path">The dotted path of the setting, for error messages.</param>
    /// <param name="key">The name of the setting: <c>url</c>, <c>proxy</c>, <c>host</c> or <c>hosts</c>.</param>
    /// <exception cref="ConfigurationException">An address is invalid.</exception>
    public static List<string> ParseHosts(JsonObject section, string path, string key)
    {
        if (key is "url" or "proxy")
        {
            var url = ValueParsers.GetText(section[key]);
            if (
                !Uri.TryCreate(url, UriKind.Absolute, out var uri)
                || uri.Scheme is not ("http" or "https")
                || uri.Host.Length == 0
            )
            {
                var example = path == "consul.url" ? "http://127.0.0.1:8500" : "http://10.0.0.1:2379";
                throw new ConfigurationException(path, value: null, $"expected a URL such as {example}.");
            }

            return [uri.Host.Trim('[', ']')];
        }

        var hosts = key == "host" ? [ValueParsers.GetText(section[key]) ?? ""] : ValueParsers.ParseList(section[key]);
        if (hosts.Count == 0)
        {
            throw new ConfigurationException(
                path,
                TextualForm.Format(section[key]),
                "contains no address. Specify a list such as [10.0.0.1:2379]."
            );
        }

        return [.. hosts.Select(text => ParseHost(text, path))];
    }

    private static string ParseHost(string text, string path) =>
        ValueParsers.ParseHostAndPort(text, defaultPort: 0) is { Host.Length: > 0 } address
        && !address.Host.Contains('@', StringComparison.Ordinal)
            ? address.Host
            : throw new ConfigurationException(path, text, "expected <HOST>:<PORT> with a port from 1 to 65535.");
}
