using HaAgent.Core.State.Dcs;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Core.Node;

/// <summary>Detects that the DCS has been restored to an older state, and when its keys have been repaired.</summary>
public sealed partial record NodeState
{
    /// <summary>
    /// Returns whether the snapshot's <c>/config</c> was brought back by a DCS rollback and is older than the
    /// configuration in use.
    /// </summary>
    /// <remarks>The HA loop calls this method before it applies the snapshot to the state.</remarks>
    internal bool IsConfigRolledBack(ClusterState cluster, HaSettings settings, NodeName self, Instant at) =>
        (DetectRollback(cluster, settings, self, at) ?? Dcs.Rollback)?.StaleConfigVersion == cluster.ConfigVersion;

    private NodeState TrackDcsRollback(NodeView view)
    {
        if (view.Cluster is not { } cluster)
        {
            return this;
        }

        if (DetectRollback(cluster, view.Settings, view.Self, view.At) is not { } rollback)
        {
            return this with { Dcs = Dcs.WithSnapshot(cluster, IsRollbackOver(view, cluster) ? null : Dcs.Rollback) };
        }

        var leadership = Leadership.WithOrigin(LockOrigin.Inherited);
        if (view.MayBeWritable() && !Server.IsBeingFenced)
        {
            leadership = leadership.WithDcsRollback(view.At);
        }
        else if (view.Settings.Standby is not null && rollback.WasLeader)
        {
            leadership = leadership.WithReclaimDeadline(view.At + view.Settings.Ttl);
        }

        // The member key may have been restored to an older value on the same lease, so it must be written again.
        return this with
        {
            Dcs = Dcs.WithSnapshot(cluster, rollback),
            Leadership = leadership,
            Replication = Replication.WithDcsRollback(),
            Housekeeping = Housekeeping.WithMemberKeyOutdated(),
        };
    }

    /// <summary>
    /// Compares the snapshot with the previous one or, after the agent's start, with the node record. Returns null if
    /// the snapshot shows no new rollback.
    /// </summary>
    private DcsRollback? DetectRollback(ClusterState cluster, HaSettings settings, NodeName self, Instant at)
    {
        // A major upgrade starts again at timeline 1, and the rollback of a restore returns to a lower timeline.
        var generation = cluster.Operations.State.Hold?.Generation ?? cluster.Operations.State.Generation?.Number;
        var isOfLaterGeneration = generation is not null && generation > Data.Record.Generation;
        var isOfOtherData = isOfLaterGeneration || cluster.Operations.State.IsRevoked(Data.Record.Generation);
        var timeline = isOfOtherData ? Timeline.Unknown : Data.Record.RememberedTimeline;

        // An agent starts with the configuration that it saved last. In a standby cluster, an older one must not
        // replace that, because it may be from before the demotion.
        var configInUse = settings.Standby is null ? DcsVersion.Absent : Data.Record.StandbyConfigVersion;
        var rollback = Dcs.Last is { } last
            ? DcsRollback.Detect(last, cluster, at)
            : DcsRollback.DetectAtStartup(Data.Record.Dcs, timeline, configInUse, cluster, at);
        if (rollback is null)
        {
            return null;
        }

        // One restore can be detected in two successive snapshots, so keep the findings of the earlier detection.
        var earlier = Dcs.Rollback;
        var highestTimeline = Timeline.Max(Data.Record.RememberedTimeline, Dcs.Last?.HighestTimeline ?? default);
        return rollback with
        {
            WasLeader = earlier?.WasLeader ?? Dcs.LastWithLeader?.LeaderName == self,
            HighestTimeline = earlier?.HighestTimeline ?? highestTimeline,
            WasAgentDown = rollback.WasAgentDown || earlier?.WasAgentDown == true,
            HasLostMajority = rollback.HasLostMajority || earlier?.HasLostMajority == true,
            HasRegainedMajority = rollback.HasRegainedMajority || earlier?.HasRegainedMajority == true,
            StaleConfigVersion = rollback.StaleConfigVersion ?? earlier?.StaleConfigVersion,
            StaleFailoverVersion = rollback.StaleFailoverVersion ?? earlier?.StaleFailoverVersion,
        };
    }

    /// <summary>
    /// Returns whether a leader is known to run after the rollback, and has repaired the cluster's keys.
    /// </summary>
    private bool IsRollbackOver(NodeView view, ClusterState cluster)
    {
        var rollback = Dcs.Rollback;
        var key = cluster.Leader;
        var leader = cluster.LeaderMember;
        if (rollback is null || key is null || leader is null)
        {
            return false;
        }

        if (view.IsDcsFromBeforeUpgrade())
        {
            return false;
        }

        if (key.Name == view.Self)
        {
            var hasReclaimedLock = Leadership.Origin == LockOrigin.Incumbent && Leadership.ReclaimUntil is null;
            return hasReclaimedLock && rollback.IsRepairedIn(cluster);
        }

        // A key that was restored from a backup looks like a live key. So trust the leader key and the leader's member
        // key only after one of them has been rewritten, or after a restored lease would have expired.
        var isLive =
            (key.Version, leader.KeyVersion) != rollback.LeaderVersions
            || view.At >= rollback.NoticedAt + (2 * view.LeaseExpiry);
        var hasLeaderRole = leader.Role is PostgresRole.Primary or PostgresRole.StandbyLeader;
        var isLeading = leader.LeaseId == key.LeaseId && leader.IsRunning && hasLeaderRole;
        return isLive && isLeading && !leader.ReportsDcsRollback;
    }
}
