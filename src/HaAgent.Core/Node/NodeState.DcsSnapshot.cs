using HaAgent.Core.State.Promotion;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Core.Node;

/// <summary>Updates what the node knows about the leader and the other members from a snapshot of the DCS.</summary>
public sealed partial record NodeState
{
    private NodeState TrackDcsChanges(NodeView view) =>
        view.Cluster is { } cluster ? this with { Dcs = Dcs.WithChangeTimes(cluster, view.At) } : this;

    private NodeState ApplyDcsSnapshot(NodeView view)
    {
        if (view.Dcs is not DcsReading.Available reading)
        {
            return this;
        }

        var cluster = reading.Cluster;

        var joined = cluster.HasValidInitialize || view.HasLease() ? Dcs.WithJoined() : Dcs;
        var state = this with
        {
            Dcs = joined.WithPause(cluster, view.IsPaused()),
            Failsafe = Failsafe.WithSnapshot(
                cluster,
                view.Self,
                view.Settings.IsFailsafeConfigured,
                reading.AsOf,
                wasLockReleased: Dcs.WasLockReleased(cluster)
            ),
        };
        if (cluster.Leader is null)
        {
            var dcsState = state.Dcs.WithoutLeader(cluster, view.At, reading.VanishedLease);
            return state with { Dcs = dcsState, Peers = dcsState.Loss == Dcs.Loss ? Peers : Peers.WithoutReadings() };
        }

        state = state with
        {
            Dcs = state.Dcs.WithLeader(cluster),
            Peers = Peers.WithLeaderSeen(),
            Leadership = HasAnotherMemberLed(view) ? Leadership.WithSuccessor() : Leadership,
        };
        var leaderTimeline = cluster.LeaderMember?.Timeline ?? Timeline.Unknown;
        var localTimeline = view.Timeline();
        var canCompare = leaderTimeline.IsKnown && (localTimeline.IsKnown || IsStartupOverdue(view));
        if (cluster.LeaderName == view.Self || !canCompare)
        {
            return state;
        }

        var isLeaderPrimary = cluster.LeaderMember is { HasPrimaryRole: true };
        return state with
        {
            Divergence = Divergence.WithLeaderTimeline(
                cluster.LeaderName,
                leaderTimeline,
                localTimeline,
                isLeaderPrimary
            ),
        };
    }

    /// <summary>
    /// Returns whether another member has had its chance to lead. After a failed promotion, that member must also have
    /// succeeded: two members that cannot be promoted would otherwise keep a third one from acquiring the lock.
    /// </summary>
    private bool HasAnotherMemberLed(NodeView view) =>
        view.IsLeaderRunningPrimary() || (view.HasOtherLeader() && PromotionProgress.FailureCount == 0);

    /// <summary>
    /// Returns whether a standby has rejected connections for longer than <c>loop_wait</c> plus <c>retry_timeout</c>.
    /// </summary>
    /// <remarks>
    /// Such a standby may be waiting for WAL that its leader never had, so it needs a divergence check. The check needs
    /// only the control file from the standby, and is harmless if the standby just has a lot of WAL to replay.
    /// </remarks>
    private static bool IsStartupOverdue(NodeView view) =>
        view.IsStartingStandby()
        && view.State.Server.RejectingSince is { } since
        && view.At >= since + view.Settings.LoopWait + view.Settings.RetryTimeout;

    /// <summary>Only an initialize key that existed at the start can be that of the previous agent.</summary>
    private NodeState RecordFirstInitializeVersion(NodeView view)
    {
        if (InitializeVersionAtStart is not null)
        {
            return this;
        }

        return this with
        {
            InitializeVersionAtStart = view.Cluster?.InitializeVersion,
        };
    }

    private NodeState TrackMembership(NodeView view)
    {
        var isRegistered = view.Cluster?.FindMember(view.Self) is not null;
        var shortTiming = Dcs.ShortTiming.Update(view.Cluster, view.Settings, view.Self, view.At);
        return this with { Dcs = Dcs.WithObservation(isRegistered, shortTiming, view.At) };
    }
}
