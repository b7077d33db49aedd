using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Core.Model;

namespace HaAgent.Core.Settings;

/// <summary><c>standby_cluster</c>: the whole cluster follows a primary outside of it, and no server of it takes writes.</summary>
/// <param name="Address">Of the remote primary, <c>host:port</c>, or several with commas between them; empty: WAL comes from an archive alone.</param>
/// <param name="Slot"><c>primary_slot_name</c>: the replication slot there; null: none is used.</param>
public sealed record StandbyCluster(string Address, string? Slot)
{
    private const string DefaultPort = "5432";

    /// <param name="document">The dynamic configuration.</param>
    /// <returns>The section, if it says where the WAL comes from; else it does not count.</returns>
    public static JsonObject? In(JsonObject document)
    {
        ArgumentNullException.ThrowIfNull(document);
        return
            document["standby_cluster"] is JsonObject section
            && (Truthy.Is(section["host"]) || Truthy.Is(section["port"]) || Truthy.Is(section["restore_command"]))
            ? section
            : null;
    }

    /// <param name="document">The dynamic configuration.</param>
    /// <returns>Null: this is a cluster with a primary of its own.</returns>
    public static StandbyCluster? Read(JsonObject document) =>
        In(document) is { } section ? new(AddressIn(section), SlotIn(section)) : null;

    /// <summary>Patroni converts the value as it converts a member's name: <c>DC-2</c> means <c>dc_2</c>.</summary>
    private static string? SlotIn(JsonObject section) =>
        section["primary_slot_name"] is var name && Truthy.Is(name) && ValueParsers.Text(name) is { } text
            ? new NodeName(text).SlotName()
            : null;

    /// <summary>One port counts for all hosts. Without a host the remote primary is on this one.</summary>
    private static string AddressIn(JsonObject section)
    {
        var (hosts, ports) = (Words(section["host"]), Words(section["port"]));
        if (hosts.IsEmpty && ports.IsEmpty)
        {
            return "";
        }

        return string.Join(
            ',',
            (hosts.IsEmpty ? ["localhost"] : hosts).Select(
                (host, i) =>
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"{Bracketed(host)}:{(ports.IsEmpty ? DefaultPort : ports[Math.Min(i, ports.Length - 1)])}"
                    )
            )
        );
    }

    private static string Bracketed(string host) =>
        host.Contains(':', StringComparison.Ordinal) && host[0] != '[' ? $"[{host}]" : host;

    private static ImmutableArray<string> Words(JsonNode? node) =>
        Truthy.Is(node)
            ?
            [
                .. (ValueParsers.Text(node) ?? "").Split(
                    ',',
                    StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries
                ),
            ]
            : [];
}
