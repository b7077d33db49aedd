using HaAgent.Core.Leadership;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>Rule examples for restarts and reinitializations that have been admitted.</summary>
internal static class Examples_of_restarts_and_new_copies
{
    public static readonly Example[] All =
    [
        Of<Decision.EndSchedule>(
            ReasonId.ScheduledRestartDropped,
            "A scheduled restart is overdue",
            Scheduled(Given.Replica(), secondsAgo: 60)
        ),
        Of<Decision.EndSchedule>(
            ReasonId.ScheduledRestartDue,
            "A scheduled restart is due",
            Scheduled(Given.Primary(), secondsAgo: 1)
        ),
        Of<Decision.Wait>(
            ReasonId.AwaitsSyncRelease,
            "A restart of a synchronous standby has been admitted",
            Restarting(Given.Replica().Synchronous(quorum: 0, "b"), asPrimary: false, stopped: false)
                .State(s => s.With(new() { LeavingSince = Given.Now }))
        ),
        Of<JobSpec.StopForRestart>(
            ReasonId.RestartBegins,
            "A restart of the leader has been admitted",
            Restarting(Given.Primary(), asPrimary: true, stopped: false)
        ),
        Of<JobSpec.StartPrimary>(
            ReasonId.RestartStarts,
            "During a pause, the leader has been stopped for a restart",
            Restarting(DownUnderPause(TimeSpan.Zero), asPrimary: true).Polled()
        ),
        Of<JobSpec.StartPrimary>(
            ReasonId.RestartStarts,
            "During a pause, the leader has been stopped for a restart, and no lease guard is running",
            Restarting(DownUnderPause(TimeSpan.Zero), asPrimary: true)
                .Polled()
                .Guard(g => g with { MissingSince = Given.Now - TimeSpan.FromMinutes(1) })
        ),
        Of<Decision.Wait>(
            ReasonId.TooLateToBegin,
            "During a pause, the leader has been stopped for a restart, and its lease is about to expire",
            Restarting(DownUnderPause(TimeSpan.FromSeconds(27)), asPrimary: true)
                .State(s => s.With(new() { StoreRequest = StoreRequest.None }))
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.RestartStarts,
            "During a pause, a replica has been stopped for a restart",
            Restarting(Given.Stopped().Paused(), asPrimary: false)
        ),
        Of<JobSpec.Stop>(
            ReasonId.ReinitBegins,
            "A reinitialization has been admitted, and the replica is running",
            Copying(Given.Replica())
        ),
        Of<JobSpec.Discard>(
            ReasonId.ReinitDiscards,
            "A reinitialization has been admitted, and the replica is stopped",
            Copying(Given.Stopped())
        ),
        Of<Decision.Wait>(
            ReasonId.ReinitAwaitsLeader,
            "A reinitialization has been admitted, and the leader is not a primary yet",
            Copying(Given.Stopped())
                .Store(c => c with { Members = [.. c.Members.Select(m => m with { Role = "replica" })] })
        ),
        Of<JobSpec.BaseBackup>(
            ReasonId.CloneFromLeader,
            "During a pause, a reinitialization has removed the data directory",
            Copying(Given.EmptyDirectory().Paused())
        ),
    ];

    private static Given Scheduled(Given given, double secondsAgo) =>
        given.State(s =>
            s.With(
                new() { ScheduledRestart = new(Given.Today - TimeSpan.FromSeconds(secondsAgo), default, null, "{}") }
            )
        );

    private static Given Restarting(Given given, bool asPrimary, bool stopped = true) =>
        given.State(s => s.With(new() { Operation = new Restart(1, asPrimary, null).Stopped(stopped) }));

    private static Given DownUnderPause(TimeSpan renewedAgo) =>
        Given.Stopped("a").Paused().WithLease(renewedAgo).State(s => s.With(new() { RenewAt = Model.Instant.Never }));

    private static Given Copying(Given given) =>
        given.State(s => s.With(new() { Operation = new Reinitialization(FromLeader: false) }));
}
