using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Node;

/// <summary>
/// A synchronous standby that is to stop first says so to its leader, by the tag <c>nosync</c>, and waits until commits wait for others. Else all clients
/// would stand still until the leader has missed it.
/// </summary>
internal static class SyncRelease
{
    /// <summary>Until when it waits at the latest; null: it need not, or has waited long enough.</summary>
    public static Instant? Until(NodeView v) =>
        v.State.LeavingSince is { } since
        && since + (2 * v.Settings.LoopWait) is var latest
        && v.At < latest
        && v.Settings.Sync.IsOn
        && v.IsReplica()
        && v.LeaderIsAnother()
        && !v.StoreIsSilent()
        && v.Cluster is { Sync: { IsActive: true } sync } cluster
        && sync.Leader != v.Self
        && SyncElection.IsNamed(sync, v.Self)
        && (!v.Settings.Sync.IsStrict || v.State.Operation is { ReplacesData: true } || HasSubstitute(v, cluster))
            ? latest
            : null;

    /// <summary>
    /// The tags that this node publishes while it is about to stop, or must leave <c>/sync</c> to be verified.
    /// </summary>
    public static HaSettings Announced(HaSettings settings, NodeState state) =>
        (state.LeavingSince is not null || state.Data.Record.IsUnverified)
        && settings.Sync.IsOn
        && !settings.Tags.NoSync
            ? settings with
            {
                Tags = settings.Tags.WithNoSync(),
            }
            : settings;

    private static bool HasSubstitute(NodeView v, ClusterState cluster) =>
        cluster.Members.Any(member =>
            member.Name != v.Self && member.Name != v.LeaderName() && member is { IsRunning: true, Tags.NoSync: false }
        );
}
