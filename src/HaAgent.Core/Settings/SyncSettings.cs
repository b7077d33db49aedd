using System.Text.Json.Nodes;
using HaAgent.Core.Model;

namespace HaAgent.Core.Settings;

/// <summary><c>synchronous_mode</c> of the dynamic configuration.</summary>
public enum SyncMode
{
    /// <summary>A commit waits for no standby, or for those that the operator's own <c>synchronous_standby_names</c> lists.</summary>
    Off,

    /// <summary>Each listed standby confirms each commit.</summary>
    On,

    /// <summary>So many of the listed standbys confirm each commit, whichever answer first.</summary>
    Quorum,
}

/// <summary>What the operator wants of synchronous replication.</summary>
/// <param name="IsStrict">Without a standby no commit ends.</param>
/// <param name="NodeCount">How many standbys are to have each commit; at least 1.</param>
/// <param name="MaximumLag">A standby that is further behind the best one is not chosen; null: no limit.</param>
public sealed record SyncSettings(SyncMode Mode, bool IsStrict, int NodeCount, ByteCount? MaximumLag)
{
    public static readonly SyncSettings Off = new(SyncMode.Off, IsStrict: false, NodeCount: 1, MaximumLag: null);

    public bool IsOn => Mode != SyncMode.Off;

    /// <param name="document">The dynamic configuration.</param>
    public static SyncSettings Read(JsonObject document)
    {
        ArgumentNullException.ThrowIfNull(document);
        return new(
            StandbyCluster.In(document) is not null
                ? SyncMode.Off
                : ReadMode(document["synchronous_mode"]) ?? SyncMode.Off,
            ValueParsers.Bool(document["synchronous_mode_strict"]) ?? false,
            (int)Math.Clamp(ValueParsers.Integer(document["synchronous_node_count"]) ?? 1, 1, int.MaxValue),
            ValueParsers.Integer(document["maximum_lag_on_syncnode"]) is > 0 and var bytes ? new ByteCount(bytes) : null
        );
    }

    /// <summary>Any form of the bool parser, or <c>quorum</c> in any case; null for anything else.</summary>
    public static SyncMode? ReadMode(JsonNode? mode) =>
        ValueParsers.Bool(mode) switch
        {
            true => SyncMode.On,
            false => SyncMode.Off,
            null => string.Equals(ValueParsers.Text(mode), "quorum", StringComparison.OrdinalIgnoreCase)
                ? SyncMode.Quorum
                : null,
        };
}
