using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;

namespace HaAgent.Dcs.Etcd;

/// <summary>
/// Reads the <c>etcd3</c> section into <see cref="EtcdOptions"/>. Each error names the invalid setting.
/// </summary>
internal sealed class EtcdOptionsReader(JsonObject section, string sectionName)
{
    private const int DefaultPort = 2379;

    private static readonly string[] DiscoverySettings = ["srv", "discovery_srv", "srv_domain"];
    private static readonly string[] TlsFiles = ["cacert", "cert", "key"];

    public EtcdOptions Read(DcsKeys keys, NodeName self)
    {
        var endpoints = ReadEndpoints();
        var first = endpoints[0];
        // With SRV discovery, the records determine whether TLS is used.
        var secure = first.Scheme is "https" or EtcdOptions.SrvScheme;
        var (urlUser, urlPassword) = Credentials(first);
        var username = Text("username") ?? urlUser;
        var password = Text("password") ?? urlPassword;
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

        RefuseIgnoredTls(first);
        return new EtcdOptions
        {
            Endpoints = [.. endpoints.Select(WithoutCredentials)],
            DiscoverMembers = Text("proxy") is null && !(ValueParsers.Bool(section["use_proxies"]) ?? false),
            SrvSuffix = Text("srv_suffix"),
            SectionName = sectionName,
            WantsTls = first.Scheme == Uri.UriSchemeHttps || Protocol() == Uri.UriSchemeHttps || TlsFile() is not null,
            Keys = keys,
            Self = self,
            User = username is null ? null : new EtcdUser(username, password!),
            Tls = secure
                ? Http2Handlers.Tls(
                    EtcdCertificates.Authorities(this, "cacert"),
                    EtcdCertificates.Client(this),
                    EtcdCertificates.Chain(this)
                )
                : null,
        };
    }

    internal string? Text(string name) => ValueParsers.Text(section[name]) is { Length: > 0 } text ? text : null;

    internal ConfigurationException Bad(string name, string remedy) => new($"{sectionName}.{name}", Text(name), remedy);

    private string Protocol() =>
        Text("protocol") switch
        {
            null => Uri.UriSchemeHttp,
            ("http" or "https") and var protocol => protocol,
            _ => throw Bad("protocol", "must be http or https."),
        };

    /// <summary>Returns the name of the first certificate or key setting that is set, or null.</summary>
    private string? TlsFile() => Array.Find(TlsFiles, name => Text(name) is not null);

    /// <summary>
    /// Rejects TLS settings that the endpoint would ignore, so that they never result in a plaintext connection.
    /// </summary>
    private void RefuseIgnoredTls(Uri endpoint)
    {
        if (endpoint.Scheme != Uri.UriSchemeHttp)
        {
            return;
        }

        if (Protocol() == Uri.UriSchemeHttps)
        {
            throw Bad("protocol", "contradicts the URL, which begins with http://. Change the URL to https://.");
        }

        if (TlsFile() is { } name)
        {
            throw Bad(name, "has no effect without TLS. Set protocol: https (or an https:// URL), or remove it.");
        }
    }

    private ImmutableArray<Uri> ReadEndpoints()
    {
        // The order of precedence is the same as in Patroni: proxy, url, hosts, host.
        if (Text("proxy") is not null)
        {
            return [Url("proxy")];
        }

        if (Text("url") is not null)
        {
            return [Url("url")];
        }

        if (section["hosts"] is not null)
        {
            var hosts = ValueParsers.List(section["hosts"]);
            return hosts.Count > 0
                ? [.. hosts.Select(host => Host("hosts", host))]
                : throw Bad("hosts", "is empty. Specify host:port entries as a list or separated by commas.");
        }

        if (Text("host") is { } single)
        {
            return [Host("host", single)];
        }

        foreach (var name in DiscoverySettings)
        {
            if (Text(name) is { } domain)
            {
                return Uri.CheckHostName(domain) == UriHostNameType.Dns
                    ? [new UriBuilder(EtcdOptions.SrvScheme, domain.TrimEnd('.')).Uri]
                    : throw Bad(name, "is not a domain name such as example.org.");
            }
        }

        throw new ConfigurationException(
            sectionName,
            value: null,
            "contains no etcd address. Set one of host, hosts, url, proxy or srv."
        );
    }

    private Uri Url(string name)
    {
        if (!Uri.TryCreate(Text(name), UriKind.Absolute, out var url) || !IsHttpUrl(url))
        {
            throw new ConfigurationException(
                $"{sectionName}.{name}",
                value: null,
                "is not a URL such as http://host:2379 or https://host:2379."
            );
        }

        // Uri does not distinguish an explicit default port from a missing one, but only a missing port means 2379.
        var authority = url.OriginalString.Split("://", 2)[1].Split('/', '?', '#')[0].Split('@')[^1];
        var namesPort = authority.LastIndexOf(':') > authority.LastIndexOf(']');
        return namesPort ? url : new UriBuilder(url) { Port = DefaultPort }.Uri;
    }

    private static bool IsHttpUrl(Uri url) =>
        url.Scheme is "http" or "https"
        && url.Host.Length > 0
        && url.OriginalString.Contains("://", StringComparison.Ordinal); // Uri also accepts backslashes.

    private Uri Host(string name, string text)
    {
        var protocol = Protocol();
        var defaultPort = ValueParsers.Integer(section["port"]) is > 0 and <= 65535 and var given ? given : DefaultPort;
        if (
            ValueParsers.HostAndPort(text, (int)defaultPort) is not var (host, port)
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

    private static (string? User, string? Password) Credentials(Uri url)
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
