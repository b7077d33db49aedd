using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Core.Model;

namespace HaAgent.Core.Settings;

/// <summary>
/// The <c>standby_cluster</c> section: the cluster replicates from an external source and accepts no writes.
/// </summary>
/// <param name="Address">
/// The source as <c>host:port</c>, or a comma-separated list of them; empty if WAL comes only from an archive.
/// </param>
/// <param name="Slot">The replication slot on the source (<c>primary_slot_name</c>); null for none.</param>
public sealed record StandbyCluster(string Address, string? Slot)
{
    private const string DefaultPort = "5432";

    /// <summary>Finds the <c>standby_cluster</c> section.</summary>
    /// <param name="document">The dynamic configuration.</param>
    /// <returns>Null if the section is missing or names no WAL source.</returns>
    public static JsonObject? In(JsonObject document)
    {
        ArgumentNullException.ThrowIfNull(document);
        return
            document["standby_cluster"] is JsonObject section
            && (Truthy.Is(section["host"]) || Truthy.Is(section["port"]) || Truthy.Is(section["restore_command"]))
            ? section
            : null;
    }

    /// <summary>Reads the settings of a standby cluster.</summary>
    /// <param name="document">The dynamic configuration.</param>
    /// <returns>Null if the cluster has its own primary.</returns>
    public static StandbyCluster? Read(JsonObject document) =>
        In(document) is { } section ? new StandbyCluster(AddressIn(section), SlotIn(section)) : null;

    /// <summary>
    /// Reads the slot name. Patroni normalizes it like a member name, so <c>DC-2</c> becomes <c>dc_2</c>.
    /// </summary>
    private static string? SlotIn(JsonObject section) =>
        section["primary_slot_name"] is var name && Truthy.Is(name) && ValueParsers.Text(name) is { } text
            ? new NodeName(text).SlotName()
            : null;

    /// <summary>
    /// Reads the address. A single port applies to all hosts, and the default host is <c>localhost</c>.
    /// </summary>
    private static string AddressIn(JsonObject section)
    {
        var (hosts, ports) = (Words(section["host"]), Words(section["port"]));
        if (hosts.IsEmpty && ports.IsEmpty)
        {
            return "";
        }

        var allHosts = hosts.IsEmpty ? ["localhost"] : hosts;
        var allPorts = ports.IsEmpty ? [DefaultPort] : ports;
        var addresses = allHosts.Select((host, i) => $"{Bracketed(host)}:{allPorts[Math.Min(i, allPorts.Length - 1)]}");
        return string.Join(',', addresses);
    }

    private static string Bracketed(string host) =>
        host.Contains(':', StringComparison.Ordinal) && host[0] != '[' ? $"[{host}]" : host;

    private static ImmutableArray<string> Words(JsonNode? node)
    {
        var text = Truthy.Is(node) ? ValueParsers.Text(node) : null;
        return [.. (text ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)];
    }
}
