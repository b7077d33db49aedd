using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Settings;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Etcd.Options;

/// <summary>
/// Reads the <c>etcd3</c> section into <see cref="EtcdOptions"/>. Each error names the invalid setting.
/// </summary>
internal sealed class EtcdOptionsReader(JsonObject section, string sectionName)
{
    private const int DefaultPort = 2379;

    private static readonly string[] DiscoverySettings = ["srv", "discovery_srv", "srv_domain"];

    private readonly DcsSection _settings = new(section, sectionName);

    public EtcdOptions Read(DcsKeys keys, NodeName self)
    {
        var endpoints = ReadEndpoints();
        var firstEndpoint = endpoints[0];
        // With SRV discovery, the DNS records determine later whether TLS is used, so always create the TLS options.
        var mayUseTls = firstEndpoint.Scheme is "https" or EtcdOptions.SrvScheme;
        var (urlUser, urlPassword) = ParseCredentials(firstEndpoint);
        var username = _settings.GetText("username") ?? urlUser;
        var password = _settings.GetText("password") ?? urlPassword;
        if (username is not null && password is null)
        {
            throw new ConfigurationException(
                $"{sectionName}.password",
                value: null,
                "is required when username is set."
            );
        }

        RejectUnusedTlsSettings(firstEndpoint);
        return new EtcdOptions
        {
            Endpoints = [.. endpoints.Select(WithoutCredentials)],
            DiscoverMembers =
                _settings.GetText("proxy") is null && !(ValueParsers.ParseBool(section["use_proxies"]) ?? false),
            SrvSuffix = _settings.GetText("srv_suffix"),
            SectionName = sectionName,
            RequiresTls =
                firstEndpoint.Scheme == Uri.UriSchemeHttps
                || ReadProtocol() == Uri.UriSchemeHttps
                || (mayUseTls && _settings.FindTlsFileSetting() is not null),
            Keys = keys,
            Self = self,
            User = username is null ? null : new EtcdUser(username, password!),
            Tls = mayUseTls ? new DcsTls(_settings) : null,
        };
    }

    private string ReadProtocol() =>
        _settings.GetText("protocol") switch
        {
            null => Uri.UriSchemeHttp,
            ("http" or "https") and var protocol => protocol,
            _ => throw _settings.CreateError("protocol", "must be http or https."),
        };

    /// <summary>
    /// Rejects TLS settings if the endpoint is plain HTTP. Otherwise an operator who configured TLS would get a
    /// plaintext connection without noticing. <c>protocol: http</c> shows that this is intended.
    /// </summary>
    private void RejectUnusedTlsSettings(Uri endpoint)
    {
        if (endpoint.Scheme != Uri.UriSchemeHttp)
        {
            return;
        }

        if (ReadProtocol() == Uri.UriSchemeHttps)
        {
            throw _settings.CreateError(
                "protocol",
                "contradicts the URL, which begins with http://. Change the URL to https://."
            );
        }

        if (_settings.GetText("protocol") is null && _settings.FindTlsFileSetting() is { } name)
        {
            throw _settings.CreateError(
                name,
                "has no effect without TLS. Set protocol: https (or an https:// URL), or remove it."
            );
        }
    }

    private ImmutableArray<Uri> ReadEndpoints()
    {
        // The order of precedence is the same as in Patroni: proxy, url, hosts, host.
        if (_settings.GetText("proxy") is not null)
        {
            return [_settings.ReadUrl("proxy", DefaultPort)];
        }

        if (_settings.GetText("url") is not null)
        {
            return [_settings.ReadUrl("url", DefaultPort)];
        }

        if (section["hosts"] is not null)
        {
            var hosts = ValueParsers.ParseList(section["hosts"]);
            return hosts.Count > 0
                ? [.. hosts.Select(host => ParseHost("hosts", host))]
                : throw _settings.CreateError(
                    "hosts",
                    "is empty. Specify host:port entries as a list or separated by commas."
                );
        }

        if (_settings.GetText("host") is { } singleHost)
        {
            return [ParseHost("host", singleHost)];
        }

        foreach (var name in DiscoverySettings)
        {
            if (_settings.GetText(name) is { } domain)
            {
                return Uri.CheckHostName(domain) == UriHostNameType.Dns
                    ? [new UriBuilder(EtcdOptions.SrvScheme, domain.TrimEnd('.')).Uri]
                    : throw _settings.CreateError(name, "is not a domain name such as example.org.");
            }
        }

        throw new ConfigurationException(
            sectionName,
            value: null,
            "contains no etcd address. Set one of host, hosts, url, proxy or srv."
        );
    }

    private Uri ParseHost(string name, string text)
    {
        var protocol = ReadProtocol();
        var defaultPort = ValueParsers.ParseInteger(section["port"]) is > 0 and <= 65535 and var configuredPort
            ? configuredPort
            : DefaultPort;
        var (host, port) = _settings.ParseHost(name, text, (int)defaultPort);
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
