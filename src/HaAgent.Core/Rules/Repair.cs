using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Rules;

/// <summary>Has the local history left the leader's, and what is to be done about it (S5)?</summary>
internal static class Repair
{
    private static readonly TimeSpan BetweenRefusals = TimeSpan.FromMinutes(1);

    public static readonly ImmutableArray<Rule> OfStoppedServer =
    [
        // The timeline of a crashed server is known only from its WAL files.
        Rule.Automatic("W02", v =>
            v.State.Lineage.State == RewindState.CheckDue && v.Directory() is { WalEnd: null }
                ? new Wait(ReasonId.GateReadsWal)
                : null
        ),
        // Until the new leader has checkpointed its control file speaks of the old timeline, and pg_rewind would find nothing to do.
        Rule.Automatic("W05", v =>
            MayRewind(v)
            && (v.State.Lineage.State == RewindState.Needed || MustRewindBlindly(v))
            && v.RunningPrimary() is { } leader
            && leader.Remote is null
            && v.Cluster?.LeaderMember is { CheckpointAfterPromote: false }
                ? new Wait(new(ReasonId.RewindAwaitsCheckpoint, new() { Node = leader.Name }))
                : null
        ),
        Rule.Automatic("W10", v =>
            MayRewind(v)
            && v.RunningPrimary() is { } leader
            && (v.State.Lineage.State == RewindState.Needed || MustRewindBlindly(v))
                ? Begin.Repair(v, new JobSpec.Rewind(leader), new(ReasonId.RewindNeeded, new() { Node = leader.Name }))
                : null
        ),
        Rule.Automatic("W20", v => v.RunningPrimary() is { } leader
                ? v.State.Lineage.State switch
                {
                    RewindState.Failed when MayDiscardAfterFailure(v) => Begin.Repair(
                        v,
                        new JobSpec.Discard(DiscardReason.RewindFailed, leader),
                        ReasonId.RewindFailedDiscard
                    ),
                    RewindState.Needed when MayDiscard(v) => Begin.Repair(
                        v,
                        new JobSpec.Discard(DiscardReason.DivergedTimelines, leader),
                        ReasonId.DivergedDiscard
                    ),
                    _ => null,
                }
                : null),
        // The leader may not be up yet, or the last try failed for a reason that may pass: a diverged server is not started meanwhile.
        Rule.Automatic("W40", v =>
            (v.LeaderIsAnother() || v.Remote() is { HasAddress: true })
            && (
                v.State.Lineage.State == RewindState.Failed
                    ? MayDiscardAfterFailure(v)
                    : v.State.Lineage.State == RewindState.Needed && MayRewindOrDiscard(v)
            )
                ? Begin.WaitForRepair(
                    v,
                    new(ReasonId.RewindNeeded, new() { Node = v.Remote()?.Name ?? v.LeaderName() })
                )
                : null
        ),
        Rule.Automatic("W50", v =>
            IsInDoubt(v) && v.RunningPrimary() is { } leader && (IsCleanlyStopped(v) || WasPrimaryOnLeadersTimeline(v))
                ? Compare(v, leader)
                : null
        ),
        // A leader that is being promoted will publish itself as primary within moments. Starting now would only have to be undone. Its
        // pre_promote script may take minutes, though, and clients that read want a replica. A former primary gets none of them yet.
        Rule.Automatic("W60", v =>
            v.State.Lineage.State == RewindState.CheckDue
            && MayRewindOrDiscard(v)
            && !v.BackingOff(v.State.Server.RepairFailedAt)
            && v.LeaderIsAnother()
            && v.RunningPrimary() is null
            && LeaderComesUp(v)
            && !(IsCleanlyStopped(v) && v.At >= Patience(v))
                ? new Wait(
                    new(ReasonId.RewindCheckDue, new() { Node = v.LeaderName() }),
                    IsCleanlyStopped(v) ? Patience(v) : null
                )
                : null
        ),
    ];

    public static readonly Rule CompareRunning = Rule.Automatic("W70", v =>
        IsInDoubt(v) && v.RunningPrimary() is { } leader && !HasFailedLately(v) ? Compare(v, leader) : null
    );

    /// <summary>For one that is starting up, too: what it needs to come up may be in nobody's WAL any more.</summary>
    public static readonly ImmutableArray<Rule> OfRunningReplica =
    [
        CompareRunning,
        Rule.Automatic("W80", v => v.RunningPrimary() is { } leader && !v.BackingOff(v.State.Server.RepairFailedAt)
                ? v.State.Lineage.State switch
                {
                    RewindState.Needed when MayRewindOrDiscard(v) => new StartJob(
                        new JobSpec.Stop($"running pg_rewind from {leader.Name}"),
                        new(ReasonId.RewindNeeded, new() { Node = leader.Name })
                    ),
                    RewindState.Failed when MayDiscardAfterFailure(v) => new StartJob(
                        new JobSpec.Stop("reinitializing due to diverged timelines"),
                        ReasonId.RewindFailedDiscard
                    ),
                    _ => null,
                }
                : null),
    ];

    /// <summary>
    /// A running replica whose leader's timeline has the number of its own does not connect before the two were compared: PostgreSQL asks for WAL
    /// from the beginning of a segment on, and would write the leader's over that by which a difference shows. A comparison that
    /// fails holds nobody up.
    /// </summary>
    public static bool MustCompareFirst(NodeView v) =>
        v.State.Lineage.State == RewindState.CheckDue
        && HasNumberOfLeader(v)
        && !v.Unlocked()
        && v.RunningPrimary() is not null
        && !v.Paused()
        && !HasFailedLately(v);

    /// <summary>The settings allow what would bring the local server back to the leader's history.</summary>
    public static bool IsAllowed(NodeView v) =>
        v.State.Lineage.State == RewindState.Failed ? MayDiscardAfterFailure(v) : MayRewindOrDiscard(v);

    /// <summary>What a failed rewind has left may be removed, and another node is the running primary (S5).</summary>
    public static bool MayDiscardNow(NodeView v) =>
        v.State.Lineage.State == RewindState.Failed
        && MayDiscardAfterFailure(v)
        && v.RunningPrimary() is not null
        && !v.BackingOff(v.State.Server.RepairFailedAt);

    private static Decision? Compare(NodeView v, Upstream leader) =>
        Begin.Repair(v, new JobSpec.Compare(leader), new(ReasonId.RewindCheckDue, new() { Node = leader.Name }));

    /// <summary>
    /// After a crash the local end of history is not known before recovery, and recovering as a replica would serve rows that may
    /// not have survived. pg_rewind recovers first by itself, and finds out itself whether there is anything to do.
    /// </summary>
    /// <remarks>
    /// After a rollback of the DCS, a higher timeline number does not prove that the leader's history is newer.
    /// </remarks>
    private static bool MustRewindBlindly(NodeView v) =>
        v.State.Lineage.State == RewindState.CheckDue
        && !IsCleanlyStopped(v)
        && !v.State.Store.HasRolledBack
        && v.Cluster?.LeaderMember?.Timeline > v.DirectoryTimeline()
        && !IsOlderCopy(v);

    /// <summary>
    /// The WAL ends before the cluster left this timeline. Crash recovery would append a checkpoint record that the
    /// leader's history lacks and that pg_rewind does not remove, so the server must recover as a standby.
    /// </summary>
    private static bool IsOlderCopy(NodeView v) =>
        v.State.Data.BehindAt is not null
        || (
            v.Directory()?.WalEnd is { } end
            && v.Cluster?.History is { } history
            && history.Any(line => line.ParentTimeline == end.Timeline && end.Lsn < line.SwitchPoint)
        );

    /// <remarks>
    /// Not while nobody leads: who might has no time for it. Where the settings allow no repair, the answer still decides whether the server gets readers. One that
    /// streams needs no comparison for that.
    /// </remarks>
    private static bool IsInDoubt(NodeView v) =>
        !v.Unlocked()
        && v.State.Lineage.State == RewindState.CheckDue
        && (
            MayRewindOrDiscard(v)
            || HasNumberOfLeader(v)
            || v.Sql() is { InRecovery: true, ReplicationState: not "streaming" }
        );

    private static bool IsCleanlyStopped(NodeView v) =>
        v.Directory()
            is { State: ControlState.ShutDown or ControlState.ShutDownInRecovery or ControlState.InArchiveRecovery };

    /// <summary>Two servers that were promoted from one history may have given their timelines the same number.</summary>
    private static bool WasPrimaryOnLeadersTimeline(NodeView v) =>
        v.Directory() is { HasStandbySignal: false } directory
        && directory.Checkpoint.Timeline == v.Cluster?.LeaderMember?.Timeline;

    /// <summary>PostgreSQL would stream though the histories differ. That must be known, also where nothing may be done about it.</summary>
    private static bool HasNumberOfLeader(NodeView v) =>
        (v.Sql()?.Timeline ?? v.Directory()?.Checkpoint.Timeline) is { Value: > 1 } own
        && own == v.Cluster?.LeaderMember?.Timeline;

    /// <summary>
    /// A replica that streams is most likely well, and each comparison that the leader refuses (a login, a missing right) is a line in two
    /// logs: it is tried again after a minute only.
    /// </summary>
    private static bool HasFailedLately(NodeView v) =>
        v.BackingOff(v.State.Server.RepairFailedAt)
        || (
            (v.Remote() is not null || v.Sql() is { ReplicationState: "streaming" })
            && v.State.Server.RepairFailedAt is { } at
            && v.At < at + BetweenRefusals
        );

    /// <summary>When a whole cluster is to follow another one, all its members have left that one's history: no setting means to remove them all.</summary>
    private static bool MayDiscard(NodeView v) =>
        v.Settings.RemoveDataDirectoryOnDivergedTimelines && v.Settings.Standby is null && !v.HasNewerHistory();

    private static bool MayRewind(NodeView v) => v.Settings.UsePgRewind && !v.HasNewerHistory();

    private static bool MayRewindOrDiscard(NodeView v) => MayRewind(v) || MayDiscard(v);

    private static bool MayDiscardAfterFailure(NodeView v) =>
        (v.Settings.RemoveDataDirectoryOnRewindFailure && !v.HasNewerHistory()) || MayDiscard(v);

    private static bool LeaderComesUp(NodeView v) =>
        v.Cluster?.LeaderMember is { ConnUrl: not null, Role: "replica" or "promoted" or "primary" };

    private static Instant Patience(NodeView v) =>
        (v.Postgres.Process is ServerProcess.None { Since: { } since } ? since : v.At)
        + v.Settings.LoopWait
        + v.Settings.RetryTimeout;
}
