using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.RuleExample;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Rule examples for restarts and reinitializations that have been admitted.</summary>
internal static class RestartAndReinitExamples
{
    public static readonly RuleExample[] All =
    [
        Expect<Decision.ResolveScheduledRestart>(
            ReasonId.ScheduledRestartDropped,
            "A scheduled restart is overdue",
            WithScheduledRestart(Given.Replica(), secondsAgo: 60)
        ),
        Expect<Decision.ResolveScheduledRestart>(
            ReasonId.ScheduledRestartDue,
            "A scheduled restart is due",
            WithScheduledRestart(Given.Primary(), secondsAgo: 1)
        ),
        Expect<Decision.Wait>(
            ReasonId.WaitingForSyncRelease,
            "A restart of a synchronous standby has been admitted",
            Restarting(Given.Replica().WithSyncStandbys(quorum: 0, "b"), asPrimary: false, stopped: false)
                .WithState(s => s.With(new() { StopPlannedSince = Given.Now }))
        ),
        Expect<Decision.Wait>(
            ReasonId.WaitingForSyncRelease,
            "A standby that is to restart has left /sync, which lists no substitute yet",
            ReleasedStandby(ReplicationState.Streaming, secondsAgo: 1)
        ),
        Expect<JobSpec.StopForRestart>(
            ReasonId.RestartStopping,
            "A standby that is to restart has left /sync, and no other standby streams",
            ReleasedStandby(ReplicationState.None, secondsAgo: 1)
        ),
        Expect<JobSpec.StopForRestart>(
            ReasonId.RestartStopping,
            "A standby that is to restart has left /sync, and the leader has listed no substitute for two cycles",
            ReleasedStandby(ReplicationState.Streaming, secondsAgo: 20)
        ),
        Expect<JobSpec.StopForRestart>(
            ReasonId.RestartStopping,
            "A restart of the leader has been admitted",
            Restarting(Given.Primary(), asPrimary: true, stopped: false)
        ),
        Expect<JobSpec.StartPrimary>(
            ReasonId.RestartStarting,
            "During a pause, the leader has been stopped for a restart",
            Restarting(StoppedLeaderInPause(TimeSpan.Zero), asPrimary: true).WithAllPeersPolled()
        ),
        Expect<JobSpec.StartPrimary>(
            ReasonId.RestartStarting,
            "During a pause, the leader has been stopped for a restart, and no lease guard is running",
            Restarting(StoppedLeaderInPause(TimeSpan.Zero), asPrimary: true)
                .WithAllPeersPolled()
                .WithGuard(g => g with { MissingSince = Given.Now - TimeSpan.FromMinutes(1) })
        ),
        Expect<Decision.Wait>(
            ReasonId.LeaseTooShortToStart,
            "During a pause, the leader has been stopped for a restart, and its lease is about to expire",
            Restarting(StoppedLeaderInPause(TimeSpan.FromSeconds(27)), asPrimary: true)
                .WithState(s => s.With(new() { PendingDcsRequest = DcsRequest.None }))
        ),
        Expect<JobSpec.StartReplica>(
            ReasonId.RestartStarting,
            "During a pause, a replica has been stopped for a restart",
            Restarting(Given.Stopped().Paused(), asPrimary: false)
        ),
        Expect<JobSpec.Stop>(
            ReasonId.ReinitStopping,
            "A reinitialization has been admitted, and the replica is running",
            Reinitializing(Given.Replica())
        ),
        Expect<JobSpec.Discard>(
            ReasonId.ReinitRemovingData,
            "A reinitialization has been admitted, and the replica is stopped",
            Reinitializing(Given.Stopped())
        ),
        Expect<Decision.Wait>(
            ReasonId.ReinitAwaitsLeader,
            "A reinitialization has been admitted, and the leader is not a primary yet",
            Reinitializing(Given.Stopped())
                .WithCluster(c =>
                    c with
                    {
                        Members = [.. c.Members.Select(m => m with { Role = PostgresRole.Replica })],
                    }
                )
        ),
        Expect<JobSpec.BaseBackup>(
            ReasonId.CloneFromLeader,
            "During a pause, a reinitialization has removed the data directory",
            Reinitializing(Given.EmptyDirectory().Paused())
        ),
    ];

    private static Given WithScheduledRestart(Given given, double secondsAgo) =>
        given.WithState(s =>
            s.With(
                new() { ScheduledRestart = new(Given.Today - TimeSpan.FromSeconds(secondsAgo), default, null, "{}") }
            )
        );

    private static Given ReleasedStandby(ReplicationState others, int secondsAgo) =>
        Restarting(Given.Replica().WithSyncStandbys(quorum: 0), asPrimary: false, stopped: false)
            .WithCluster(c => c with { Members = [.. c.Members.Select(m => m with { ReplicationState = others })] })
            .WithState(s => s.With(new() { StopPlannedSince = Given.Now - TimeSpan.FromSeconds(secondsAgo) }));

    private static Given Restarting(Given given, bool asPrimary, bool stopped = true) =>
        given.WithState(s => s.With(new() { Procedure = new Restart(1, asPrimary, null).WithStopped(stopped) }));

    private static Given StoppedLeaderInPause(TimeSpan renewedAgo) =>
        Given.Stopped("a").Paused().WithLease(renewedAgo).WithState(s => s.With(new() { RenewAt = Instant.Never }));

    private static Given Reinitializing(Given given) =>
        given.WithState(s => s.With(new() { Procedure = new Reinitialization(FromLeader: false) }));
}
