using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>The <c>haagent.web</c> section. The page takes its TLS and access rules from <c>restapi</c>.</summary>
public sealed record WebOptions
{
    public const string ListenSetting = "haagent.web.listen";

    private const string SectionName = "haagent.web";

    /// <summary>The address of the page; null if the page is off. An empty host or <c>*</c> means all.</summary>
    public (string Host, int Port)? Listen { get; init; }

    /// <summary>Whether the page offers no actions, even if the REST API requires authentication.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>Further host names of the page, separated by commas so that the options compare by value.</summary>
    public string AllowedHosts { get; init; } = "";

    /// <summary>Returns whether <c>listen</c> or <c>allowed_hosts</c> has the host name.</summary>
    public bool AllowsHost(string host) =>
        AllowedHosts.Split(',').Append(Listen?.Host).Contains(host, StringComparer.OrdinalIgnoreCase);

    /// <summary>Reads the section from the whole configuration.</summary>
    /// <exception cref="ConfigurationException">A setting is invalid.</exception>
    public static WebOptions Read(JsonObject root)
    {
        var node = (root["haagent"] as JsonObject)?["web"];
        if (node is null)
        {
            return new();
        }

        if (node is not JsonObject section)
        {
            throw new ConfigurationException(SectionName, value: null, "must be a map with the key listen.");
        }

        return new WebOptions
        {
            Listen = section["listen"] is { } listen ? ReadAddress(listen, root) : null,
            IsReadOnly = RestAccessReader.ReadBoolean(section, SectionName, "read_only") ?? false,
            AllowedHosts = section["allowed_hosts"] is { } hosts ? ReadHosts(hosts) : "",
        };
    }

    private static (string Host, int Port) ReadAddress(JsonNode listen, JsonObject root)
    {
        var text = listen is JsonValue ? ValueParsers.GetText(listen) : null;
        if (ValueParsers.ParseHostAndPort(text, defaultPort: null) is not { Port: > 0 } address)
        {
            throw new ConfigurationException(
                ListenSetting,
                text,
                "expected <HOST>:<PORT> with a port from 1 to 65535, such as 127.0.0.1:8080."
            );
        }

        // The page starts before PostgreSQL, so it would take that port and keep the server from starting.
        foreach (var (other, defaultPort) in new (string, int?)[] { ("restapi", null), ("postgresql", 5432) })
        {
            var otherListen = ValueParsers.GetText((root[other] as JsonObject)?["listen"]);
            if (ValueParsers.ParseHostAndPort(otherListen, defaultPort)?.Port == address.Port)
            {
                throw new ConfigurationException(ListenSetting, text, $"has the port of {other}.listen. Use another.");
            }
        }

        return address;
    }

    private static string ReadHosts(JsonNode node)
    {
        var hosts = ValueParsers.ParseList(node);
        return node is not JsonObject && hosts.All(host => Uri.CheckHostName(host) != UriHostNameType.Unknown)
            ? string.Join(',', hosts)
            : throw new ConfigurationException(
                $"{SectionName}.allowed_hosts",
                TextualForm.Format(node),
                "must be a list of host names without a scheme, a port or a wildcard."
            );
    }
}
