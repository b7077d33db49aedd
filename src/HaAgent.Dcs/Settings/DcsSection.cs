using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Net;

namespace HaAgent.Dcs.Settings;

/// <summary>The section of the configuration that describes the DCS, such as <c>etcd3</c> or <c>consul</c>.</summary>
internal sealed class DcsSection(JsonObject content, string sectionName)
{
    private static readonly string[] TlsFileSettings = ["cacert", "cert", "key"];

    /// <summary>Returns a scalar setting as text; null if it is missing or empty.</summary>
    public string? GetText(string name) => ValueParsers.GetText(content[name]) is { Length: > 0 } text ? text : null;

    /// <summary>Returns the file that a setting names; null if the setting is missing or empty.</summary>
    public SettingFile? GetFile(string name) => SettingFile.IfSet($"{sectionName}.{name}", GetText(name));

    /// <summary>Creates an error that shows the name and the value of a setting.</summary>
    public ConfigurationException CreateError(string name, string remedy) =>
        new($"{sectionName}.{name}", GetText(name), remedy);

    /// <summary>Returns the name of the first certificate or key setting that is set, or null.</summary>
    public string? FindTlsFileSetting() => Array.Find(TlsFileSettings, name => GetText(name) is not null);

    /// <summary>Reads an HTTP or HTTPS URL. The error omits the value, because a URL can contain a password.</summary>
    public Uri ReadUrl(string name, int defaultPort)
    {
        if (!Uri.TryCreate(GetText(name), UriKind.Absolute, out var url) || !IsHttpUrl(url))
        {
            throw new ConfigurationException(
                $"{sectionName}.{name}",
                value: null,
                $"is not a URL such as http://host:{defaultPort} or https://host:{defaultPort}."
            );
        }

        // Uri reports a missing port as 80 or 443, which the URL could also specify explicitly. So look for the port in
        // the original text.
        var authority = url.OriginalString.Split("://", 2)[1].Split('/', '?', '#')[0].Split('@')[^1];
        var hasPort = authority.LastIndexOf(':') > authority.LastIndexOf(']');
        return hasPort ? url : new UriBuilder(url) { Port = defaultPort }.Uri;
    }

    /// <summary>Parses <c>host</c> or <c>host:port</c>, which is the value or an item of a setting.</summary>
    public (string Host, int Port) ParseHost(string name, string text, int defaultPort) =>
        ValueParsers.ParseHostAndPort(text, defaultPort) is ({ Length: > 0 } host, var port)
        && Uri.CheckHostName(host) != UriHostNameType.Unknown
            ? (host, port)
            : throw new ConfigurationException(
                $"{sectionName}.{name}",
                text,
                "must be host or host:port, with an IPv6 address in brackets."
            );

    private static bool IsHttpUrl(Uri url) =>
        url.Scheme is "http" or "https"
        && url.Host.Length > 0
        && url.OriginalString.Contains("://", StringComparison.Ordinal); // Uri would also accept "http:\\host".
}
