using HaAgent.Core.Leadership;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>Rule examples for a server that is stopped, starting up, or not responding.</summary>
internal static class Examples_of_a_server_that_is_not_up
{
    private static readonly DataDirectory.Initialized Crashed = new(
        Given.SystemId,
        ControlState.InProduction,
        new(new(1), Given.Here),
        HasStandbySignal: false,
        HasBackupLabel: false,
        Unfinished: false
    )
    {
        WalEnd = new(new(1), Given.Here),
    };

    private static Given CrashedLeader() => Given.Stopped("a").Directory(Crashed).WithLease(TimeSpan.Zero);

    private static Given CrashedLeaderToldToYield() =>
        CrashedLeader().Settings(s => s with { PrimaryStartTimeout = TimeSpan.Zero });

    private static Given WithRewind(RewindState state) =>
        Given.Stopped().Settings(s => s with { UsePgRewind = true }).State(s => s.With(new() { Rewind = state }));

    /// <summary>A leader whose crash recovery has reached <c>primary_start_timeout</c>.</summary>
    private static Given StartingTooLong() =>
        Given
            .Primary()
            .StartingUp()
            .Settings(s => s with { PrimaryStartTimeout = TimeSpan.FromSeconds(300) })
            .State(s => s.With(new() { StartingSince = Given.Now - TimeSpan.FromSeconds(300) }));

    public static readonly Example[] All =
    [
        Of<Decision.ReleaseLease>(
            ReasonId.StartFailedAsLeader,
            "The leader's server has failed to start",
            CrashedLeader().State(s => s.With(new() { StartFailed = new(Given.Now, true, "no space left") }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.StartFailedAsLeader,
            "The lock holder's standby has failed to start",
            Given
                .Stopped()
                .LeadBy("b")
                .WithLease(TimeSpan.Zero)
                .State(s => s.With(new() { StartFailed = new(Given.Now, false, "no space left") }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.PrePromoteCalledOff,
            "The server died while the pre_promote script was running",
            Given
                .Stopped()
                .LeadBy("b")
                .WithLease(TimeSpan.Zero)
                .State(s => s.With(new() { Promotion = PromotionStep.CalledOff }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.PromoteFailed,
            "The server exited during its promotion",
            Given
                .Stopped()
                .LeadBy("b")
                .WithLease(TimeSpan.Zero)
                .State(s => s.With(new() { Promotion = PromotionStep.Failed }))
        ),
        Of<Decision.AskPeers>(
            ReasonId.CrashYield,
            "The primary has crashed, primary_start_timeout is 0, and the candidates have not been polled",
            CrashedLeaderToldToYield()
        ),
        Of<Decision.Wait>(
            ReasonId.CrashYield,
            "The primary has crashed, primary_start_timeout is 0, and a poll is in progress",
            CrashedLeaderToldToYield().State(s => s.With(new() { AskingSince = Given.Now }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.CrashYield,
            "The primary has crashed, primary_start_timeout is 0, and a candidate can take over",
            CrashedLeaderToldToYield().Says("b", Given.Here.Value).SaysNothing("c")
        ),
        Of<Decision.Wait>(
            ReasonId.TooLateToBegin,
            "The primary has crashed, and the lease is too short for a start",
            CrashedLeader()
                .WithLease(TimeSpan.FromSeconds(25))
                .State(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromSeconds(1) }))
        ),
        Of<JobSpec.StartPrimary>(
            ReasonId.CrashRestart,
            "The primary has crashed, and the lease is valid",
            CrashedLeader().Polled()
        ),
        Of<JobSpec.StartPrimary>(
            ReasonId.CrashRestart,
            "The primary has crashed, primary_start_timeout is 0, and no candidate can take over",
            CrashedLeaderToldToYield().SaysNothing("b").SaysNothing("c")
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.StartAsReadOnly,
            "The lock holder's server is a stopped standby",
            Given.Stopped().LeadBy("b").WithLease(TimeSpan.Zero)
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.StartAfterSilence,
            "The primary was fenced during a DCS outage that still lasts",
            Given.Stopped("a").StoreSilent().State(s => s.With(new() { FencedInSilence = true }))
        ),
        Of<Decision.Wait>(
            ReasonId.StoreSilent,
            "A replica is stopped, and the DCS is unavailable", // Invariant S6
            Given.Stopped().StoreSilent()
        ),
        Of<Decision.Wait>(
            ReasonId.StoreSilent,
            "A former primary has crashed, its lease has expired, and the DCS is unavailable", // Invariant S3
            Given.Stopped("a").Directory(Crashed).StoreSilent()
        ),
        Of<Decision.Wait>(
            ReasonId.RewindAwaitsCheckpoint,
            "A server has diverged, and the new leader has not completed its checkpoint",
            WithRewind(RewindState.Needed)
                .Store(c => c with { Members = [Given.Member("a", "primary") with { CheckpointAfterPromote = false }] })
        ),
        Of<JobSpec.Rewind>(
            ReasonId.RewindNeeded,
            "A server has diverged, and the leader is a running primary",
            WithRewind(RewindState.Needed)
        ),
        Of<JobSpec.Discard>(
            ReasonId.RewindFailedDiscard,
            "pg_rewind has failed, and the settings allow removing the data directory",
            WithRewind(RewindState.Failed).Settings(s => s with { RemoveDataDirectoryOnRewindFailure = true })
        ),
        Of<JobSpec.Discard>(
            ReasonId.DivergedDiscard,
            "A server has diverged, and the settings allow only removing the data directory",
            Given
                .Stopped()
                .Settings(s => s with { RemoveDataDirectoryOnDivergedTimelines = true })
                .State(s => s.With(new() { Rewind = RewindState.Needed }))
        ),
        Of<Decision.Wait>(
            ReasonId.RewindNeeded,
            "A server has diverged, and the leader is not a primary yet", // Invariant S5
            WithRewind(RewindState.Needed).Store(c => c with { Members = [Given.Member("a", "replica")] })
        ),
        Of<JobSpec.Rewind>(
            ReasonId.RewindNeeded,
            "A former primary has crashed, and the leader is on a newer timeline",
            WithRewind(RewindState.CheckDue)
                .Directory(Crashed)
                .Store(c => c with { Members = [Given.Member("a", "primary") with { Timeline = new(2) }] })
        ),
        Of<JobSpec.Compare>(
            ReasonId.RewindCheckDue,
            "A former primary has shut down cleanly, and its divergence check is due",
            WithRewind(RewindState.CheckDue).Directory(Crashed with { State = ControlState.ShutDown })
        ),
        Of<JobSpec.Compare>(
            ReasonId.RewindCheckDue,
            "A former primary has crashed on a timeline with the same ID as the leader's",
            Given
                .Stopped()
                .Directory(Crashed)
                .Settings(s => s with { RemoveDataDirectoryOnDivergedTimelines = true })
                .State(s => s.With(new() { Rewind = RewindState.CheckDue }))
        ),
        Of<Decision.Wait>(
            ReasonId.RewindCheckDue,
            "A divergence check is due, and the leader is still being promoted",
            WithRewind(RewindState.CheckDue).Store(c => c with { Members = [Given.Member("a", "replica")] })
        ),
        Of<Decision.Wait>(
            ReasonId.StartFailedBackOff,
            "The last start has just failed",
            Given.Stopped().State(s => s.With(new() { StartFailed = new(Given.Now, false, "port in use") }))
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.StartAsReplica,
            "A replica is stopped, and another member leads",
            Given.Stopped()
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.StartAsReplica,
            "A former primary has crashed, and there is no leader", // Invariant S3
            Given.Stopped("a").Directory(Crashed).NobodyLeads()
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.StartAsReplica,
            "A former primary has crashed, another member leads, and the settings allow no repair",
            Given.Stopped().Directory(Crashed).State(s => s.With(new() { Rewind = RewindState.CheckDue }))
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.StartAsReplica,
            "A server has diverged, and the settings allow no repair", // Invariant S5
            Given.Stopped().State(s => s.With(new() { Rewind = RewindState.Needed }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.LeaderStartsAsStandby,
            "The leader key was written by hand while the server is starting up as a standby",
            Given
                .Replica()
                .LeadBy("b")
                .WithLease(TimeSpan.Zero)
                .StartingUp()
                .State(s => s.With(new() { LocalRole = LocalRole.Replica }))
        ),
        Of<Decision.AskPeers>(
            ReasonId.StartTimedOut,
            "The leader's recovery has timed out, and the candidates have not been polled",
            StartingTooLong()
        ),
        Of<Decision.Wait>(
            ReasonId.StartTimedOut,
            "The leader's recovery has timed out, and a poll is in progress",
            StartingTooLong().State(s => s.With(new() { AskingSince = Given.Now }))
        ),
        Of<Decision.Fence>(
            ReasonId.StartTimedOut,
            "The leader's recovery has timed out, and a candidate can take over",
            StartingTooLong().Says("b", Given.Here.Value).SaysNothing("c")
        ),
        Of<Decision.Wait>(
            ReasonId.StartTimedOutNobodyElse,
            "The leader's recovery has timed out, and no candidate can take over",
            StartingTooLong().SaysNothing("b").SaysNothing("c")
        ),
        Of<Decision.Wait>(
            ReasonId.StartingAsPrimary,
            "The leader's recovery is within primary_start_timeout",
            Given
                .Primary()
                .StartingUp()
                .State(s => s.With(new() { StartingSince = Given.Now - TimeSpan.FromSeconds(299) }))
        ),
        Of<JobSpec.Compare>(
            ReasonId.RewindCheckDue,
            "A replica is still starting up, and its divergence check is due",
            Diverging(RewindState.CheckDue)
        ),
        Of<JobSpec.Stop>(
            ReasonId.RewindNeeded,
            "A replica that is starting up has diverged",
            Diverging(RewindState.Needed)
        ),
        Of<JobSpec.Stop>(
            ReasonId.RewindFailedDiscard,
            "pg_rewind has failed for a replica that is starting up, and the settings allow removing its data",
            Diverging(RewindState.Failed).Settings(s => s with { RemoveDataDirectoryOnRewindFailure = true })
        ),
        Of<Decision.Wait>(ReasonId.StartingAsReplica, "A replica is starting up", Given.Replica().StartingUp()),
        Of<Decision.Wait>(
            ReasonId.PauseReplica,
            "During a pause, a replica is starting up",
            Given.Replica().Paused().StartingUp()
        ),
        Of<Decision.Wait>(
            ReasonId.StateNotKnown,
            "A replica is running but does not respond", // Invariant S6
            Given.Replica().NotAnswering()
        ),
    ];

    private static Given Diverging(RewindState state) =>
        Given
            .Replica()
            .StartingUp()
            .Settings(s => s with { UsePgRewind = true })
            .State(s => s.With(new() { Rewind = state }));
}
