using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Model.Settings;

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
    /// <returns>The section, or null if it is missing or names no WAL source.</returns>
    public static JsonObject? FindSection(JsonObject document)
    {
        ArgumentNullException.ThrowIfNull(document);
        return
            document["standby_cluster"] is JsonObject section
            && (
                PythonTruth.IsTruthy(section["host"])
                || PythonTruth.IsTruthy(section["port"])
                || PythonTruth.IsTruthy(section["restore_command"])
            )
            ? section
            : null;
    }

    /// <summary>Reads the settings of a standby cluster.</summary>
    /// <param name="document">The dynamic configuration.</param>
    /// <returns>The settings, or null if the cluster is not a standby cluster.</returns>
    public static StandbyCluster? Read(JsonObject document) =>
        FindSection(document) is { } section ? new StandbyCluster(ReadAddress(section), ReadSlot(section)) : null;

    /// <summary>
    /// Reads the slot name. As in Patroni, the value is normalized like a member's slot name, so <c>DC-2</c> becomes
    /// <c>dc_2</c>.
    /// </summary>
    private static string? ReadSlot(JsonObject section) =>
        section["primary_slot_name"] is var name && PythonTruth.IsTruthy(name) && ValueParsers.GetText(name) is { } text
            ? new NodeName(text).ToSlotName()
            : null;

    /// <summary>
    /// Reads the source's address; empty if neither host nor port is set. A single port applies to all hosts. If only a
    /// port is set, the host is <c>localhost</c>.
    /// </summary>
    private static string ReadAddress(JsonObject section)
    {
        var (hosts, ports) = (ReadList(section["host"]), ReadList(section["port"]));
        if (hosts.IsEmpty && ports.IsEmpty)
        {
            return "";
        }

        var allHosts = hosts.IsEmpty ? ["localhost"] : hosts;
        var allPorts = ports.IsEmpty ? [DefaultPort] : ports;
        var addresses = allHosts.Select(
            (host, i) => $"{AddIpv6Brackets(host)}:{allPorts[Math.Min(i, allPorts.Length - 1)]}"
        );
        return string.Join(',', addresses);
    }

    private static string AddIpv6Brackets(string host) =>
        host.Contains(':', StringComparison.Ordinal) && host[0] != '[' ? $"[{host}]" : host;

    private static ImmutableArray<string> ReadList(JsonNode? node)
    {
        var text = PythonTruth.IsTruthy(node) ? ValueParsers.GetText(node) : null;
        return [.. (text ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)];
    }
}
