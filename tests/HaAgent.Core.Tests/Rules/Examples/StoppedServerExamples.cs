using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Promotion;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.RuleExample;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Rule examples for a server that is stopped, starting up, or not responding.</summary>
internal static class StoppedServerExamples
{
    private static readonly DataDirectory.Initialized Crashed = new(
        Given.SystemId,
        ControlState.InProduction,
        new(new(1), Given.DefaultLsn),
        HasStandbySignal: false,
        HasBackupLabel: false,
        IsUnfinished: false
    )
    {
        WalEnd = new(new(1), Given.DefaultLsn),
    };

    private static Given CrashedLeader() => Given.Stopped("a").WithDirectory(Crashed).WithLease(TimeSpan.Zero);

    private static Given CrashedLeaderWithZeroTimeout() =>
        CrashedLeader().WithSettings(s => s with { PrimaryStartTimeout = TimeSpan.Zero });

    private static Given StoppedReplica(RewindState state) =>
        Given
            .Stopped()
            .WithSettings(s => s with { UsePgRewind = true })
            .WithState(s => s.With(new() { Rewind = state }));

    /// <summary>Builds a leader whose crash recovery has reached <c>primary_start_timeout</c>.</summary>
    private static Given StartingTooLong() =>
        Given
            .Primary()
            .StartingUp()
            .WithSettings(s => s with { PrimaryStartTimeout = TimeSpan.FromSeconds(300) })
            .WithState(s => s.With(new() { StartingSince = Given.Now - TimeSpan.FromSeconds(300) }));

    public static readonly RuleExample[] All =
    [
        Expect<Decision.ReleaseLock>(
            ReasonId.StartFailedAsLeader,
            "The leader's server has failed to start",
            CrashedLeader().WithState(s => s.With(new() { LastStartFailure = new(Given.Now, "no space left") }))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.StartFailedAsLeader,
            "The lock holder's standby has failed to start",
            Given
                .Stopped()
                .WithLeader("b")
                .WithLease(TimeSpan.Zero)
                .WithState(s => s.With(new() { LastStartFailure = new(Given.Now, "no space left") }))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.PrePromoteCanceled,
            "The server died while the pre_promote script was running",
            Given
                .Stopped()
                .WithLeader("b")
                .WithLease(TimeSpan.Zero)
                .WithState(s => s.With(new() { Promotion = PromotionStep.Canceled }))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.PromotionFailed,
            "The server exited during its promotion",
            Given
                .Stopped()
                .WithLeader("b")
                .WithLease(TimeSpan.Zero)
                .WithState(s => s.With(new() { Promotion = PromotionStep.Failed }))
        ),
        Expect<Decision.PollPeers>(
            ReasonId.FailoverAfterCrash,
            "The primary has crashed, primary_start_timeout is 0, and the candidates have not been polled",
            CrashedLeaderWithZeroTimeout()
        ),
        Expect<Decision.Wait>(
            ReasonId.FailoverAfterCrash,
            "The primary has crashed, primary_start_timeout is 0, and a poll is in progress",
            CrashedLeaderWithZeroTimeout().WithState(s => s.With(new() { PollingSince = Given.Now }))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.FailoverAfterCrash,
            "The primary has crashed, primary_start_timeout is 0, and a candidate can take over",
            CrashedLeaderWithZeroTimeout().WithPeer("b", Given.DefaultLsn.Value).WithUnreachablePeer("c")
        ),
        Expect<JobSpec.StartPrimary>(
            ReasonId.RestartAfterCrash,
            "primary_start_timeout is 0, but in strict mode the only candidate could not commit without this server",
            CrashedLeaderWithZeroTimeout()
                .WithSyncStandbys(0, "b")
                .WithSettings(s => s with { Sync = s.Sync with { IsStrict = true } })
                .WithCluster(c => c with { Members = c.Members.RemoveAt(2) })
                .WithPeer("b", Given.DefaultLsn.Value)
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.FailoverAfterCrash,
            "primary_start_timeout is 0, and in strict mode a third member can be the candidate's synchronous standby",
            CrashedLeaderWithZeroTimeout()
                .WithSyncStandbys(0, "b")
                .WithSettings(s => s with { Sync = s.Sync with { IsStrict = true } })
                .WithPeer("b", Given.DefaultLsn.Value)
                .WithPeer("c", Given.DefaultLsn.Value)
        ),
        Expect<Decision.Wait>(
            ReasonId.LeaseTooShortToStart,
            "The primary has crashed, and the lease is too short for a start",
            CrashedLeader()
                .WithLease(TimeSpan.FromSeconds(25))
                .WithState(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromSeconds(1) }))
        ),
        Expect<JobSpec.StartPrimary>(
            ReasonId.RestartAfterCrash,
            "The primary has crashed, and the lease is valid",
            CrashedLeader().WithAllPeersPolled()
        ),
        Expect<JobSpec.StartPrimary>(
            ReasonId.RestartAfterCrash,
            "The primary has crashed, the lease is valid, and a later version has written the node record",
            CrashedLeader().WithAllPeersPolled().WithNewerFile()
        ),
        Expect<JobSpec.StartPrimary>(
            ReasonId.RestartAfterCrash,
            "The primary has crashed, primary_start_timeout is 0, and no candidate can take over",
            CrashedLeaderWithZeroTimeout().WithUnreachablePeer("b").WithUnreachablePeer("c")
        ),
        Expect<JobSpec.StartReplica>(
            ReasonId.StartAsReadOnly,
            "The lock holder's server is a stopped standby",
            Given.Stopped().WithLeader("b").WithLease(TimeSpan.Zero)
        ),
        Expect<JobSpec.StartReplica>(
            ReasonId.StartDuringDcsOutage,
            "The primary was fenced during a DCS outage that still lasts",
            Given.Stopped("a").WithDcsUnavailable().WithState(s => s.With(new() { WasFencedDuringDcsOutage = true }))
        ),
        Expect<Decision.Wait>(
            ReasonId.DcsUnavailable,
            "The fenced primary has a failover slot that waits for the standbys",
            Given
                .Stopped("a")
                .WithDcsUnavailable()
                .WithState(s => s.With(new() { WasFencedDuringDcsOutage = true }))
                .WithState(s => s with { Server = s.Server with { HasWaitingFailoverSlot = true } })
        ),
        Expect<Decision.Wait>(
            ReasonId.DcsUnavailable,
            "A replica is stopped, and the DCS is unavailable", // Invariant S6
            Given.Stopped().WithDcsUnavailable()
        ),
        Expect<Decision.Wait>(
            ReasonId.DcsUnavailable,
            "A former primary has crashed, its lease has expired, and the DCS is unavailable", // Invariant S3
            Given.Stopped("a").WithDirectory(Crashed).WithDcsUnavailable()
        ),
        Expect<Decision.Wait>(
            ReasonId.RewindAwaitsCheckpoint,
            "A server has diverged, and the new leader has not completed its checkpoint",
            StoppedReplica(RewindState.Needed)
                .WithCluster(c =>
                    c with
                    {
                        Members =
                        [
                            Given.CreateMember("a", PostgresRole.Primary) with
                            {
                                CheckpointAfterPromote = false,
                            },
                        ],
                    }
                )
        ),
        Expect<JobSpec.Rewind>(
            ReasonId.RewindNeeded,
            "A server has diverged, and the leader is a running primary",
            StoppedReplica(RewindState.Needed)
        ),
        Expect<JobSpec.Discard>(
            ReasonId.RemoveAfterFailedRewind,
            "pg_rewind has failed, and the settings allow removing the data directory",
            StoppedReplica(RewindState.Failed).WithSettings(s => s with { RemoveDataDirectoryOnRewindFailure = true })
        ),
        Expect<JobSpec.Discard>(
            ReasonId.RemoveAfterDivergence,
            "A server has diverged, and the settings allow only removing the data directory",
            Given
                .Stopped()
                .WithSettings(s => s with { RemoveDataDirectoryOnDivergedTimelines = true })
                .WithState(s => s.With(new() { Rewind = RewindState.Needed }))
        ),
        Expect<Decision.Wait>(
            ReasonId.RewindNeeded,
            "A server has diverged, and the leader is not a primary yet", // Invariant S5
            StoppedReplica(RewindState.Needed)
                .WithCluster(c => c with { Members = [Given.CreateMember("a", PostgresRole.Replica)] })
        ),
        Expect<JobSpec.Rewind>(
            ReasonId.RewindNeeded,
            "A former primary has crashed, and the leader is on a newer timeline",
            StoppedReplica(RewindState.CheckDue)
                .WithDirectory(Crashed)
                .WithCluster(c =>
                    c with
                    {
                        Members = [Given.CreateMember("a", PostgresRole.Primary) with { Timeline = new(2) }],
                    }
                )
        ),
        Expect<JobSpec.CheckDivergence>(
            ReasonId.CheckingDivergence,
            "A backup of a former primary was restored, and the leader is on a newer timeline",
            StoppedReplica(RewindState.CheckDue)
                .WithDirectory(Crashed with { HasBackupLabel = true })
                .WithCluster(c =>
                    c with
                    {
                        Members = [Given.CreateMember("a", PostgresRole.Primary) with { Timeline = new(2) }],
                    }
                )
        ),
        Expect<JobSpec.CheckDivergence>(
            ReasonId.CheckingDivergence,
            "A former primary has shut down cleanly, and its divergence check is due",
            StoppedReplica(RewindState.CheckDue).WithDirectory(Crashed with { State = ControlState.ShutDown })
        ),
        Expect<JobSpec.CheckDivergence>(
            ReasonId.CheckingDivergence,
            "A former primary has crashed on a timeline with the same ID as the leader's",
            Given
                .Stopped()
                .WithDirectory(Crashed)
                .WithSettings(s => s with { RemoveDataDirectoryOnDivergedTimelines = true })
                .WithState(s => s.With(new() { Rewind = RewindState.CheckDue }))
        ),
        Expect<Decision.Wait>(
            ReasonId.CheckingDivergence,
            "A divergence check is due, and the leader is still being promoted",
            StoppedReplica(RewindState.CheckDue)
                .WithCluster(c => c with { Members = [Given.CreateMember("a", PostgresRole.Replica)] })
        ),
        Expect<Decision.Wait>(
            ReasonId.StartFailedBackoff,
            "The last start has just failed",
            Given.Stopped().WithState(s => s.With(new() { LastStartFailure = new(Given.Now, "port in use") }))
        ),
        Expect<JobSpec.StartReplica>(
            ReasonId.StartAsReplica,
            "A replica is stopped, and another member leads",
            Given.Stopped()
        ),
        Expect<JobSpec.StartReplica>(
            ReasonId.StartAsReplica,
            "A former primary has crashed, and there is no leader", // Invariant S3
            Given.Stopped("a").WithDirectory(Crashed).WithoutLeader()
        ),
        Expect<JobSpec.StartReplica>(
            ReasonId.StartAsReplica,
            "A former primary has crashed, another member leads, and the settings allow no repair",
            Given.Stopped().WithDirectory(Crashed).WithState(s => s.With(new() { Rewind = RewindState.CheckDue }))
        ),
        Expect<JobSpec.StartReplica>(
            ReasonId.StartAsReplica,
            "A server has diverged, and the settings allow no repair", // Invariant S5
            Given.Stopped().WithState(s => s.With(new() { Rewind = RewindState.Needed }))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.LeaderStillStartingAsStandby,
            "The leader key was written by hand while the server is starting up as a standby",
            Given
                .Replica()
                .WithLeader("b")
                .WithLease(TimeSpan.Zero)
                .StartingUp()
                .WithState(s => s.With(new() { LocalRole = LocalRole.Replica }))
        ),
        Expect<Decision.PollPeers>(
            ReasonId.StartTimedOut,
            "The leader's recovery has timed out, and the candidates have not been polled",
            StartingTooLong()
        ),
        Expect<Decision.Wait>(
            ReasonId.StartTimedOut,
            "The leader's recovery has timed out, and a poll is in progress",
            StartingTooLong().WithState(s => s.With(new() { PollingSince = Given.Now }))
        ),
        Expect<Decision.Fence>(
            ReasonId.StartTimedOut,
            "The leader's recovery has timed out, and a candidate can take over",
            StartingTooLong().WithPeer("b", Given.DefaultLsn.Value).WithUnreachablePeer("c")
        ),
        Expect<Decision.Wait>(
            ReasonId.StartTimedOutWithoutCandidate,
            "The leader's recovery has timed out, and no candidate can take over",
            StartingTooLong().WithUnreachablePeer("b").WithUnreachablePeer("c")
        ),
        Expect<Decision.Wait>(
            ReasonId.StartingAsPrimary,
            "The leader's recovery is within primary_start_timeout",
            Given
                .Primary()
                .StartingUp()
                .WithState(s => s.With(new() { StartingSince = Given.Now - TimeSpan.FromSeconds(299) }))
        ),
        Expect<JobSpec.CheckDivergence>(
            ReasonId.CheckingDivergence,
            "A replica is still starting up, and its divergence check is due",
            StartingReplica(RewindState.CheckDue)
        ),
        Expect<JobSpec.Stop>(
            ReasonId.RewindNeeded,
            "A replica that is starting up has diverged",
            StartingReplica(RewindState.Needed)
        ),
        Expect<JobSpec.Stop>(
            ReasonId.RemoveAfterFailedRewind,
            "pg_rewind has failed for a replica that is starting up, and the settings allow removing its data",
            StartingReplica(RewindState.Failed).WithSettings(s => s with { RemoveDataDirectoryOnRewindFailure = true })
        ),
        Expect<Decision.Wait>(ReasonId.StartingAsReplica, "A replica is starting up", Given.Replica().StartingUp()),
        Expect<Decision.Wait>(
            ReasonId.PauseReplica,
            "During a pause, a replica is starting up",
            Given.Replica().Paused().StartingUp()
        ),
        Expect<Decision.Wait>(
            ReasonId.ServerNotResponding,
            "A replica is running but does not respond", // Invariant S6
            Given.Replica().NotResponding()
        ),
    ];

    private static Given StartingReplica(RewindState state) =>
        Given
            .Replica()
            .StartingUp()
            .WithSettings(s => s with { UsePgRewind = true })
            .WithState(s => s.With(new() { Rewind = state }));
}
