using System.Collections.Immutable;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Settings;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Consul.Options;

/// <summary>
/// Reads the <c>consul</c> section into <see cref="ConsulOptions"/>. Each error names the invalid setting.
/// </summary>
internal sealed partial class ConsulOptionsReader(JsonObject section)
{
    private const string DefaultHost = "127.0.0.1";
    private const int DefaultPort = 8500;
    private const string DefaultCheckInterval = "5s";

    private readonly DcsSection _settings = new(section, ConsulOptions.SectionName);

    public ConsulOptions Read(string scope, DcsKeys keys, NodeName self)
    {
        var address = _settings.GetText("url") is null ? ReadHost() : ReadUrl();
        return new ConsulOptions
        {
            Address = address,
            Scope = scope,
            Keys = keys,
            Self = self,
            Tls = ReadTls(address),
            Token = ReadToken(),
            Datacenter = ReadDatacenter(),
            Consistency = ReadConsistency(),
            Service = ReadService(),
        };
    }

    private string? ReadScheme() =>
        _settings.GetText("scheme") switch
        {
            (null or "http" or "https") and var scheme => scheme,
            _ => throw _settings.CreateError("scheme", "must be http or https."),
        };

    private Uri ReadUrl()
    {
        var url = _settings.ReadUrl("url", DefaultPort);
        if (url.UserInfo.Length > 0 || url.Query.Length > 0)
        {
            throw CreateErrorWithoutValue("url", "must not contain credentials or a query. Set consul.token instead.");
        }

        if (ReadScheme() == Uri.UriSchemeHttps && url.Scheme == Uri.UriSchemeHttp)
        {
            throw _settings.CreateError(
                "scheme",
                "contradicts the URL, which begins with http://. Change the URL to https://."
            );
        }

        return new UriBuilder(url.Scheme, url.Host, url.Port).Uri;
    }

    private Uri ReadHost()
    {
        var (host, port) = _settings.ParseHost("host", _settings.GetText("host") ?? DefaultHost, DefaultPort);
        return new UriBuilder(ReadScheme() ?? Uri.UriSchemeHttp, host, ReadPort() ?? port).Uri;
    }

    private int? ReadPort()
    {
        if (_settings.GetText("port") is not { } text)
        {
            return null;
        }

        return ValueParsers.ParseInteger(text) is > 0 and <= ushort.MaxValue and var port
            ? (int)port
            : throw _settings.CreateError("port", "must be an integer from 1 to 65535.");
    }

    private DcsTls? ReadTls(Uri address)
    {
        var shouldVerify = ReadBoolean("verify") ?? true;
        if (address.Scheme == Uri.UriSchemeHttp)
        {
            // Otherwise an operator who configured TLS would send the token in plaintext without noticing.
            return ReadScheme() is null && _settings.FindTlsFileSetting() is { } name
                ? throw _settings.CreateError(
                    name,
                    "has no effect without TLS. Set scheme: https (or an https:// URL), or remove it."
                )
                : null;
        }

        return new DcsTls(_settings, shouldVerify);
    }

    private ConsulToken? ReadToken()
    {
        if (_settings.GetText("token")?.Trim() is not { Length: > 0 } secret)
        {
            return null;
        }

        return secret.AsSpan().ContainsAnyExceptInRange('!', '~')
            ? throw CreateErrorWithoutValue("token", "must be the SecretID of a token: printable ASCII without spaces.")
            : new ConsulToken(secret);
    }

    private string? ReadDatacenter() =>
        _settings.GetText("dc") switch
        {
            null => null,
            // Consul converts its own datacenter name to lower case, but compares the name in a request as it is.
            var name when DatacenterName().IsMatch(name) => name.ToLowerInvariant(),
            _ => throw _settings.CreateError("dc", "must be the name of a Consul datacenter, such as dc1."),
        };

    private ConsulConsistency ReadConsistency() =>
        _settings.GetText("consistency")?.ToLowerInvariant() switch
        {
            null or "default" => ConsulConsistency.Default,
            "consistent" => ConsulConsistency.Consistent,
            "stale" => ConsulConsistency.Stale,
            _ => throw _settings.CreateError("consistency", "must be default, consistent or stale."),
        };

    private ConsulServiceOptions? ReadService() =>
        ReadBoolean("register_service") == true
            ? new ConsulServiceOptions(ReadServiceTags(), ReadCheckInterval(), ReadCheckTlsServerName())
            : null;

    // A configured role tag would make its DNS name resolve to this member in every role. DNS names are not
    // case-sensitive, and Consul compares tags in the same way.
    private ImmutableArray<string> ReadServiceTags() =>
        [
            .. ValueParsers
                .ParseList(section["service_tags"])
                .Where(tag => !ConsulServiceOptions.RoleTags.Contains(tag, StringComparer.OrdinalIgnoreCase))
                .Distinct()
                .Order(StringComparer.Ordinal),
        ];

    private string ReadCheckInterval()
    {
        var interval = _settings.GetText("service_check_interval") ?? DefaultCheckInterval;
        return Duration().IsMatch(interval) && interval.AsSpan().ContainsAnyInRange('1', '9')
            ? interval
            : throw _settings.CreateError(
                "service_check_interval",
                "must be a positive duration with a unit (ms, s, m or h), such as 5s."
            );
    }

    private string? ReadCheckTlsServerName()
    {
        var name = _settings.GetText("service_check_tls_server_name");
        return name is null || Uri.CheckHostName(name) != UriHostNameType.Unknown
            ? name
            : throw _settings.CreateError("service_check_tls_server_name", "must be a host name.");
    }

    private bool? ReadBoolean(string name) =>
        _settings.GetText(name) is { } text
            ? ValueParsers.ParseBool(text) ?? throw _settings.CreateError(name, "must be true or false.")
            : null;

    private static ConfigurationException CreateErrorWithoutValue(string name, string remedy) =>
        new($"{ConsulOptions.SectionName}.{name}", value: null, remedy);

    [GeneratedRegex(@"\A[A-Za-z0-9_.-]+\z")]
    private static partial Regex DatacenterName();

    [GeneratedRegex(@"\A([0-9]{1,6}(\.[0-9]+)?(ms|s|m|h))+\z", RegexOptions.ExplicitCapture)]
    private static partial Regex Duration();
}
