using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Core.Formats;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;

namespace HaAgent.Dcs.Etcd.Options;

/// <summary>
/// Reads the <c>etcd3</c> section into <see cref="EtcdOptions"/>. Each error names the invalid setting.
/// </summary>
internal sealed class EtcdOptionsReader(JsonObject section, string sectionName)
{
    private const int DefaultPort = 2379;

    private static readonly string[] DiscoverySettings = ["srv", "discovery_srv", "srv_domain"];
    private static readonly string[] TlsFileSettings = ["cacert", "cert", "key"];

    public EtcdOptions Read(DcsKeys keys, NodeName self)
    {
        var endpoints = ReadEndpoints();
        var firstEndpoint = endpoints[0];
        // With SRV discovery, the DNS records determine later whether TLS is used, so always create the TLS options.
        var mayUseTls = firstEndpoint.Scheme is "https" or EtcdOptions.SrvScheme;
        var (urlUser, urlPassword) = ParseCredentials(firstEndpoint);
        var username = GetText("username") ?? urlUser;
        var password = GetText("password") ?? urlPassword;
        if (username is not null && password is null)
        {
            throw new ConfigurationException(
                $"{sectionName}.password",
                value: null,
                "is required when username is set."
            );
        }

        if (password is not null && username is null)
        {
            throw new ConfigurationException(
                $"{sectionName}.username",
                value: null,
                "is required when password is set."
            );
        }

        RejectUnusedTlsSettings(firstEndpoint);
        return new EtcdOptions
        {
            Endpoints = [.. endpoints.Select(WithoutCredentials)],
            DiscoverMembers = GetText("proxy") is null && !(ValueParsers.ParseBool(section["use_proxies"]) ?? false),
            SrvSuffix = GetText("srv_suffix"),
            SectionName = sectionName,
            RequiresTls =
                firstEndpoint.Scheme == Uri.UriSchemeHttps
                || ReadProtocol() == Uri.UriSchemeHttps
                || FindTlsFileSetting() is not null,
            Keys = keys,
            Self = self,
            User = username is null ? null : new EtcdUser(username, password!),
            Tls = mayUseTls
                ? Http2Handlers.CreateTlsOptions(
                    EtcdCertificates.LoadCaCertificates(this, "cacert"),
                    EtcdCertificates.LoadClientCertificate(this),
                    EtcdCertificates.LoadClientChain(this)
                )
                : null,
        };
    }

    internal string? GetText(string name) => ValueParsers.GetText(section[name]) is { Length: > 0 } text ? text : null;

    internal ConfigurationException CreateError(string name, string remedy) =>
        new($"{sectionName}.{name}", GetText(name), remedy);

    private string ReadProtocol() =>
        GetText("protocol") switch
        {
            null => Uri.UriSchemeHttp,
            ("http" or "https") and var protocol => protocol,
            _ => throw CreateError("protocol", "must be http or https."),
        };

    /// <summary>Returns the name of the first certificate or key setting that is set, or null.</summary>
    private string? FindTlsFileSetting() => Array.Find(TlsFileSettings, name => GetText(name) is not null);

    /// <summary>
    /// Rejects TLS settings if the endpoint is plain HTTP. Otherwise an operator who configured TLS would get a
    /// plaintext connection without noticing.
    /// </summary>
    private void RejectUnusedTlsSettings(Uri endpoint)
    {
        if (endpoint.Scheme != Uri.UriSchemeHttp)
        {
            return;
        }

        if (ReadProtocol() == Uri.UriSchemeHttps)
        {
            throw CreateError(
                "protocol",
                "contradicts the URL, which begins with http://. Change the URL to https://."
            );
        }

        if (FindTlsFileSetting() is { } name)
        {
            throw CreateError(
                name,
                "has no effect without TLS. Set protocol: https (or an https:// URL), or remove it."
            );
        }
    }

    private ImmutableArray<Uri> ReadEndpoints()
    {
        // The order of precedence is the same as in Patroni: proxy, url, hosts, host.
        if (GetText("proxy") is not null)
        {
            return [ReadUrl("proxy")];
        }

        if (GetText("url") is not null)
        {
            return [ReadUrl("url")];
        }

        if (section["hosts"] is not null)
        {
            var hosts = ValueParsers.ParseList(section["hosts"]);
            return hosts.Count > 0
                ? [.. hosts.Select(host => ParseHost("hosts", host))]
                : throw CreateError("hosts", "is empty. Specify host:port entries as a list or separated by commas.");
        }

        if (GetText("host") is { } singleHost)
        {
            return [ParseHost("host", singleHost)];
        }

        foreach (var name in DiscoverySettings)
        {
            if (GetText(name) is { } domain)
            {
                return Uri.CheckHostName(domain) == UriHostNameType.Dns
                    ? [new UriBuilder(EtcdOptions.SrvScheme, domain.TrimEnd('.')).Uri]
                    : throw CreateError(name, "is not a domain name such as example.org.");
            }
        }

        throw new ConfigurationException(
            sectionName,
            value: null,
            "contains no etcd address. Set one of host, hosts, url, proxy or srv."
        );
    }

    private Uri ReadUrl(string name)
    {
        if (!Uri.TryCreate(GetText(name), UriKind.Absolute, out var url) || !IsHttpUrl(url))
        {
            throw new ConfigurationException(
                $"{sectionName}.{name}",
                value: null,
                "is not a URL such as http://host:2379 or https://host:2379."
            );
        }

        // The port defaults to 2379, but Uri reports a missing port as 80 or 443, which the URL could also specify
        // explicitly. So look for the port in the original text.
        var authority = url.OriginalString.Split("://", 2)[1].Split('/', '?', '#')[0].Split('@')[^1];
        var hasPort = authority.LastIndexOf(':') > authority.LastIndexOf(']');
        return hasPort ? url : new UriBuilder(url) { Port = DefaultPort }.Uri;
    }

    private static bool IsHttpUrl(Uri url) =>
        url.Scheme is "http" or "https"
        && url.Host.Length > 0
        && url.OriginalString.Contains("://", StringComparison.Ordinal); // Uri would also accept "http:\\host".

    private Uri ParseHost(string name, string text)
    {
        var protocol = ReadProtocol();
        var defaultPort = ValueParsers.ParseInteger(section["port"]) is > 0 and <= 65535 and var configuredPort
            ? configuredPort
            : DefaultPort;
        if (
            ValueParsers.ParseHostAndPort(text, (int)defaultPort) is not var (host, port)
            || host.Length == 0
            || Uri.CheckHostName(host) == UriHostNameType.Unknown
        )
        {
            throw new ConfigurationException(
                $"{sectionName}.{name}",
                text,
                "must be host or host:port, with an IPv6 address in brackets."
            );
        }

        return new UriBuilder(protocol, host, port).Uri;
    }

    private static (string? User, string? Password) ParseCredentials(Uri url)
    {
        var parts = url.UserInfo.Split(':', 2);
        if (parts[0].Length == 0)
        {
            return (null, null);
        }

        return (Uri.UnescapeDataString(parts[0]), parts.Length > 1 ? Uri.UnescapeDataString(parts[1]) : null);
    }

    private static Uri WithoutCredentials(Uri url) => new UriBuilder(url.Scheme, url.Host, url.Port).Uri;
}
