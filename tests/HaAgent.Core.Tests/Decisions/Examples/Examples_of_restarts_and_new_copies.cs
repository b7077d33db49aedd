using HaAgent.Core.Leadership;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>A restart or a new copy was asked for and admitted.</summary>
internal static class Examples_of_restarts_and_new_copies
{
    public static readonly Example[] All =
    [
        Of<Decision.EndSchedule>(
            ReasonId.ScheduledRestartDropped,
            "A restart was scheduled for a time that is long over",
            Scheduled(Given.Replica(), secondsAgo: 60)
        ),
        Of<Decision.EndSchedule>(
            ReasonId.ScheduledRestartDue,
            "The time of a scheduled restart has come",
            Scheduled(Given.Primary(), secondsAgo: 1)
        ),
        Of<Decision.Wait>(
            ReasonId.AwaitsSyncRelease,
            "A restart of a synchronous standby was admitted: the primary is to choose another first",
            Restarting(Given.Replica().Synchronous(quorum: 0, "b"), asPrimary: false, stopped: false)
                .State(s => s.With(new() { LeavingSince = Given.Now }))
        ),
        Of<JobSpec.StopForRestart>(
            ReasonId.RestartBegins,
            "A restart of the leader was admitted",
            Restarting(Given.Primary(), asPrimary: true, stopped: false)
        ),
        Of<JobSpec.StartPrimary>(
            ReasonId.RestartStarts,
            "Under pause the leader was stopped for a restart",
            Restarting(DownUnderPause(TimeSpan.Zero), asPrimary: true).Polled()
        ),
        Of<JobSpec.StartPrimary>(
            ReasonId.RestartStarts,
            "Under pause the leader was stopped for a restart, and no guard runs: a pause needs none",
            Restarting(DownUnderPause(TimeSpan.Zero), asPrimary: true)
                .Polled()
                .Guard(g => g with { MissingSince = Given.Now - TimeSpan.FromMinutes(1) })
        ),
        Of<Decision.Wait>(
            ReasonId.TooLateToBegin,
            "Under pause the leader was stopped for a restart, and its lease is about to end",
            Restarting(DownUnderPause(TimeSpan.FromSeconds(27)), asPrimary: true)
                .State(s => s.With(new() { StoreRequest = StoreRequest.None }))
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.RestartStarts,
            "Under pause a replica was stopped for a restart",
            Restarting(Given.Stopped().Paused(), asPrimary: false)
        ),
        Of<JobSpec.Stop>(
            ReasonId.ReinitBegins,
            "A new copy of a running replica was asked for",
            Copying(Given.Replica())
        ),
        Of<JobSpec.Discard>(
            ReasonId.ReinitDiscards,
            "A new copy was asked for and the server is stopped",
            Copying(Given.Stopped())
        ),
        Of<Decision.Wait>(
            ReasonId.ReinitAwaitsLeader,
            "A new copy was asked for, and a has the key and is no primary yet",
            Copying(Given.Stopped())
                .Store(c => c with { Members = [.. c.Members.Select(m => m with { Role = "replica" })] })
        ),
        Of<JobSpec.BaseBackup>(
            ReasonId.CloneFromLeader,
            "A new copy was asked for and the directory is empty, under pause",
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
