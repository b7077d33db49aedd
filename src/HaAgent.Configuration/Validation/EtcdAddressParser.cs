using System.Text.Json.Nodes;
using HaAgent.Core.Formats;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Validation;

/// <summary>
/// Parses the addresses in an etcd section for the startup checks. The etcd client parses the section separately.
/// </summary>
internal static class EtcdAddressParser
{
    private const int DefaultPort = 2379;

    /// <summary>Returns the hosts and ports in one setting of an etcd section.</summary>
    /// <param name="path">The dotted path of the setting, for error messages.</param>
    /// <param name="key">The name of the setting: <c>url</c>, <c>proxy</c>, <c>host</c> or <c>hosts</c>.</param>
    /// <exception cref="ConfigurationException">An address is invalid.</exception>
    public static List<(string Host, int Port)> Parse(JsonObject section, string path, string key)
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
                throw new ConfigurationException(path, value: null, "expected a URL such as http://10.0.0.1:2379.");
            }

            return [(uri.Host.Trim('[', ']'), uri.IsDefaultPort ? DefaultPort : uri.Port)];
        }

        var port = ValueParsers.ParseInteger(section["port"]) is { } given and > 0 and <= 65535
            ? (int)given
            : DefaultPort;
        var hosts = key == "host" ? [ValueParsers.GetText(section[key]) ?? ""] : ValueParsers.ParseList(section[key]);
        if (hosts.Count == 0)
        {
            throw new ConfigurationException(
                path,
                TextualForm.Format(section[key]),
                "contains no address. Specify a list such as [10.0.0.1:2379]."
            );
        }

        return [.. hosts.Select(text => ParseHost(text, port, path))];
    }

    private static (string Host, int Port) ParseHost(string text, int defaultPort, string path) =>
        ValueParsers.ParseHostAndPort(text, defaultPort) is { Host.Length: > 0 } address
        && !address.Host.Contains('@', StringComparison.Ordinal)
            ? address
            : throw new ConfigurationException(path, text, "expected <HOST>:<PORT> with a port from 1 to 65535.");
}
