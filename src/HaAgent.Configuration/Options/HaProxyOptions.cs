using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>The section <c>haagent.haproxy</c> of the local configuration; see docs/haproxy.md.</summary>
/// <param name="Sockets">The admin sockets to which the agent pushes. Empty disables the push.</param>
/// <param name="Backends">The backends of this cluster. Not empty if there are sockets.</param>
/// <param name="AgentCheckPort">The port on which the agent answers agent checks, or null.</param>
public sealed record HaProxyOptions(
    ImmutableArray<HaProxySocket> Sockets,
    ImmutableArray<HaProxyBackend> Backends,
    int? AgentCheckPort
)
{
    private const string Section = "haagent.haproxy";

    public static HaProxyOptions None { get; } = new([], [], AgentCheckPort: null);

    /// <param name="root">The whole configuration.</param>
    /// <exception cref="ConfigurationException">A setting is invalid.</exception>
    public static HaProxyOptions Read(JsonObject root)
    {
        var node = (root["haagent"] as JsonObject)?["haproxy"];
        if (node is null)
        {
            return None;
        }

        if (node is not JsonObject section)
        {
            throw CreateError(Section, node, "must be a section with sockets, backends or agent_check_port.");
        }

        var options = new HaProxyOptions(
            ReadSockets(section),
            ReadBackends(section),
            ReadAgentCheckPort(root, section)
        );
        return options is { Sockets.IsEmpty: false, Backends.IsEmpty: true }
            ? throw new ConfigurationException(
                $"{Section}.backends",
                value: null,
                "is required with sockets. Map each backend to its health check, as in {write: /primary, read: /replica}."
            )
            : options;
    }

    private static ImmutableArray<HaProxySocket> ReadSockets(JsonObject section)
    {
        IEnumerable<JsonNode?> items = section["sockets"] switch
        {
            null => [],
            JsonArray list => list,
            JsonValue text => ValueParsers.ParseList(text).Select(item => JsonValue.Create(item)),
            var other => [other],
        };
        return [.. items.Select(ParseSocket).Distinct()];
    }

    private static HaProxySocket ParseSocket(JsonNode? item) =>
        HaProxySocket.Parse(ValueParsers.GetText(item)) is { Host: not "" } socket
            ? socket
            : throw CreateError(
                $"{Section}.sockets",
                item,
                "must be HOST:PORT, [IPV6]:PORT, or an absolute path of at most 97 bytes."
            );

    private static ImmutableArray<HaProxyBackend> ReadBackends(JsonObject section) =>
        section["backends"] switch
        {
            null => [],
            JsonObject backends => [.. backends.Select(backend => ParseBackend(backend.Key, backend.Value))],
            var other => throw CreateError(
                $"{Section}.backends",
                other,
                "must map each backend to its health check, as in {write: /primary, read: /replica}."
            ),
        };

    private static HaProxyBackend ParseBackend(string name, JsonNode? check)
    {
        if (name.Length == 0 || HaProxyBackend.ToIdentifier(name) != name)
        {
            throw new ConfigurationException(
                $"{Section}.backends",
                name,
                "is not the name of a backend. HAProxy allows only letters, digits and the characters - _ . :"
            );
        }

        return HaProxyCheck.Parse(ValueParsers.GetText(check)) is { } parsed
            ? new HaProxyBackend(name, parsed)
            : throw CreateError(
                $"{Section}.backends.{name}",
                check,
                "must be the path of the backend's health check, such as /primary or /replica?lag=16MB."
            );
    }

    private static int? ReadAgentCheckPort(JsonObject root, JsonObject section)
    {
        const string Setting = $"{Section}.agent_check_port";
        if (section["agent_check_port"] is not { } node)
        {
            return null;
        }

        if (ValueParsers.ParseInteger(node) is not (>= 1 and <= ushort.MaxValue and var port))
        {
            throw CreateError(Setting, node, "must be a port from 1 to 65535.");
        }

        // The agent check would otherwise take the port before the REST API or PostgreSQL starts.
        return port == GetListenPort(root["restapi"], 8008) || port == GetListenPort(root["postgresql"], 5432)
            ? throw CreateError(Setting, node, "is the port of restapi.listen or postgresql.listen. Choose another.")
            : (int)port;
    }

    private static int? GetListenPort(JsonNode? section, int defaultPort) =>
        ValueParsers.ParseHostAndPort(ValueParsers.GetText((section as JsonObject)?["listen"]), defaultPort)?.Port;

    private static ConfigurationException CreateError(string setting, JsonNode? value, string remedy) =>
        new(setting, TextualForm.Format(value), remedy);
}
