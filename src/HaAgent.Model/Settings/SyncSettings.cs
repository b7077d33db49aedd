using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Model.Settings;

/// <summary>The values of <c>synchronous_mode</c> in the dynamic configuration.</summary>
public enum SyncMode
{
    /// <summary>
    /// The agent does not manage <c>synchronous_standby_names</c>. The operator's own value, if any, applies.
    /// </summary>
    Off,

    /// <summary>Every listed standby must confirm each commit.</summary>
    On,

    /// <summary>
    /// Each commit must be confirmed by a quorum: any <c>synchronous_node_count</c> standbys from the list.
    /// </summary>
    Quorum,
}

/// <summary>The synchronous replication settings.</summary>
/// <param name="IsStrict">Whether commits block if no standby is available (<c>synchronous_mode_strict</c>).</param>
/// <param name="NodeCount">How many standbys must confirm each commit; at least 1.</param>
/// <param name="MaximumLag">
/// How far a standby may lag behind the most advanced standby and still be chosen as synchronous; null for no limit.
/// </param>
public sealed record SyncSettings(SyncMode Mode, bool IsStrict, int NodeCount, ByteCount? MaximumLag)
{
    /// <summary>
    /// The time within which all backends and WAL senders are assumed to process a configuration reload. Until this
    /// time has passed, a commit might complete under the old <c>synchronous_standby_names</c>.
    /// </summary>
    public static readonly TimeSpan ReloadPropagationDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>The key of <see cref="ManagesStandbySlots"/> in the dynamic configuration.</summary>
    public const string ManageSlotsKey = "manage_synchronized_standby_slots";

    public static readonly SyncSettings Off = new(SyncMode.Off, IsStrict: false, NodeCount: 1, MaximumLag: null);

    /// <summary>Whether <c>synchronized_standby_slots</c> should list the slots of the synchronous standbys.</summary>
    public bool ManagesStandbySlots { get; init; }

    public bool IsOn => Mode != SyncMode.Off;

    /// <summary>
    /// Reads the settings from the dynamic configuration. The mode is always off in a standby cluster.
    /// </summary>
    public static SyncSettings Read(JsonObject document)
    {
        ArgumentNullException.ThrowIfNull(document);
        return new SyncSettings(
            StandbyCluster.FindSection(document) is not null
                ? SyncMode.Off
                : ReadMode(document["synchronous_mode"]) ?? SyncMode.Off,
            ValueParsers.ParseBool(document["synchronous_mode_strict"]) ?? false,
            (int)Math.Clamp(ValueParsers.ParseInteger(document["synchronous_node_count"]) ?? 1, 1, int.MaxValue),
            ValueParsers.ParseInteger(document["maximum_lag_on_syncnode"]) is > 0 and var bytes
                ? new ByteCount(bytes)
                : null
        )
        {
            ManagesStandbySlots = ValueParsers.ParseBool(document[ManageSlotsKey]) ?? false,
        };
    }

    /// <summary>Parses a boolean or <c>quorum</c>, ignoring case. Returns null for anything else.</summary>
    public static SyncMode? ReadMode(JsonNode? mode) =>
        ValueParsers.ParseBool(mode) switch
        {
            true => SyncMode.On,
            false => SyncMode.Off,
            null => string.Equals(ValueParsers.GetText(mode), "quorum", StringComparison.OrdinalIgnoreCase)
                ? SyncMode.Quorum
                : null,
        };
}
