using HaAgent.Core.Leadership;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>PostgreSQL is stopped, or up and not to be asked yet.</summary>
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

    /// <summary>A leader whose recovery after a crash has taken all of primary_start_timeout.</summary>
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
            "The leader's server did not start: the key is given up",
            CrashedLeader().State(s => s.With(new() { StartFailed = new(Given.Now, true, "no space left") }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.StartFailedAsLeader,
            "The key was won over a replica's data, and the server did not even start read-only",
            Given
                .Stopped()
                .LeadBy("b")
                .WithLease(TimeSpan.Zero)
                .State(s => s.With(new() { StartFailed = new(Given.Now, false, "no space left") }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.PrePromoteCalledOff,
            "The server died while the pre_promote script was asked: another is to have the key",
            Given
                .Stopped()
                .LeadBy("b")
                .WithLease(TimeSpan.Zero)
                .State(s => s.With(new() { Promotion = PromotionStep.CalledOff }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.PromoteFailed,
            "PostgreSQL ended while it was promoted: the key is given up for another to try, and a replica is started after it",
            Given
                .Stopped()
                .LeadBy("b")
                .WithLease(TimeSpan.Zero)
                .State(s => s.With(new() { Promotion = PromotionStep.Failed }))
        ),
        Of<Decision.AskPeers>(
            ReasonId.CrashYield,
            "The leader's server crashed and primary_start_timeout is 0: the others are asked",
            CrashedLeaderToldToYield()
        ),
        Of<Decision.Wait>(
            ReasonId.CrashYield,
            "The leader's server crashed, it is to yield, and the others' answers are awaited",
            CrashedLeaderToldToYield().State(s => s.With(new() { AskingSince = Given.Now }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.CrashYield,
            "The leader's server crashed, it is to yield, and somebody can take over",
            CrashedLeaderToldToYield().Says("b", Given.Here.Value).SaysNothing("c")
        ),
        Of<Decision.Wait>(
            ReasonId.TooLateToBegin,
            "The leader's server crashed, and its lease has no time left for a start: it waits for the renewal",
            CrashedLeader()
                .WithLease(TimeSpan.FromSeconds(25))
                .State(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromSeconds(1) }))
        ),
        Of<JobSpec.StartPrimary>(
            ReasonId.CrashRestart,
            "The leader's server crashed: it starts again as primary within its lease",
            CrashedLeader().Polled()
        ),
        Of<JobSpec.StartPrimary>(
            ReasonId.CrashRestart,
            "The leader's server crashed, it is to yield, and nobody can take over: it starts again",
            CrashedLeaderToldToYield().SaysNothing("b").SaysNothing("c")
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.StartAsReadOnly,
            "The key is held over a replica's data: the server starts read-only first, and is promoted later",
            Given.Stopped().LeadBy("b").WithLease(TimeSpan.Zero)
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.StartAfterSilence,
            "Fenced while the store was silent: the server serves reads again",
            Given.Stopped("a").StoreSilent().State(s => s.With(new() { FencedInSilence = true }))
        ),
        Of<Decision.Wait>(
            ReasonId.StoreSilent,
            "The server is down and the store silent: nobody knows whom to follow", // S6
            Given.Stopped().StoreSilent()
        ),
        Of<Decision.Wait>(
            ReasonId.StoreSilent,
            "An old primary crashed, its lease is over and the store is silent: it does not start as primary", // S3
            Given.Stopped("a").Directory(Crashed).StoreSilent()
        ),
        Of<Decision.Wait>(
            ReasonId.RewindAwaitsCheckpoint,
            "A diverged server waits for the new leader's checkpoint before it is rewound",
            WithRewind(RewindState.Needed)
                .Store(c => c with { Members = [Given.Member("a", "primary") with { CheckpointAfterPromote = false }] })
        ),
        Of<JobSpec.Rewind>(
            ReasonId.RewindNeeded,
            "A diverged server is rewound from the running primary",
            WithRewind(RewindState.Needed)
        ),
        Of<JobSpec.Discard>(
            ReasonId.RewindFailedDiscard,
            "pg_rewind failed and the operator allowed to make such a replica anew",
            WithRewind(RewindState.Failed).Settings(s => s with { RemoveDataDirectoryOnRewindFailure = true })
        ),
        Of<JobSpec.Discard>(
            ReasonId.DivergedDiscard,
            "A diverged server may not be rewound and the operator allowed to make it anew",
            Given
                .Stopped()
                .Settings(s => s with { RemoveDataDirectoryOnDivergedTimelines = true })
                .State(s => s.With(new() { Rewind = RewindState.Needed }))
        ),
        Of<Decision.Wait>(
            ReasonId.RewindNeeded,
            "A diverged server waits for its leader to run as primary", // S5
            WithRewind(RewindState.Needed).Store(c => c with { Members = [Given.Member("a", "replica")] })
        ),
        Of<JobSpec.Rewind>(
            ReasonId.RewindNeeded,
            "An old primary that crashed meets a newer timeline: it is rewound before it serves anything",
            WithRewind(RewindState.CheckDue)
                .Directory(Crashed)
                .Store(c => c with { Members = [Given.Member("a", "primary") with { Timeline = new(2) }] })
        ),
        Of<JobSpec.Compare>(
            ReasonId.RewindCheckDue,
            "An old primary that stopped cleanly is compared with the leader before it follows",
            WithRewind(RewindState.CheckDue).Directory(Crashed with { State = ControlState.ShutDown })
        ),
        Of<JobSpec.Compare>(
            ReasonId.RewindCheckDue,
            "An old primary crashed on a timeline with the number of the leader's: the two are compared before it starts",
            Given
                .Stopped()
                .Directory(Crashed)
                .Settings(s => s with { RemoveDataDirectoryOnDivergedTimelines = true })
                .State(s => s.With(new() { Rewind = RewindState.CheckDue }))
        ),
        Of<Decision.Wait>(
            ReasonId.RewindCheckDue,
            "An old primary waits a moment for a leader that is just being promoted",
            WithRewind(RewindState.CheckDue).Store(c => c with { Members = [Given.Member("a", "replica")] })
        ),
        Of<Decision.Wait>(
            ReasonId.StartFailedBackOff,
            "The last start failed a moment ago: the next waits a cycle",
            Given.Stopped().State(s => s.With(new() { StartFailed = new(Given.Now, false, "port in use") }))
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.StartAsReplica,
            "The server is down and another leads: it starts as its replica",
            Given.Stopped()
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.StartAsReplica,
            "An old primary crashed and nobody leads: it starts as a replica, from which it may race for the key", // S3
            Given.Stopped("a").Directory(Crashed).NobodyLeads()
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.StartAsReplica,
            "An old primary crashed and another leads: where it may be neither rewound nor made anew, it starts without a comparison",
            Given.Stopped().Directory(Crashed).State(s => s.With(new() { Rewind = RewindState.CheckDue }))
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.StartAsReplica,
            "A diverged server may be neither rewound nor made anew: it starts and serves reads", // S5
            Given.Stopped().State(s => s.With(new() { Rewind = RewindState.Needed }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.LeaderStartsAsStandby,
            "The leader key was put here by hand, and the server still starts up as a standby: the key is given back",
            Given
                .Replica()
                .LeadBy("b")
                .WithLease(TimeSpan.Zero)
                .StartingUp()
                .State(s => s.With(new() { LocalRole = LocalRole.Replica }))
        ),
        Of<Decision.AskPeers>(
            ReasonId.StartTimedOut,
            "The leader's recovery takes longer than primary_start_timeout: the others are asked",
            StartingTooLong()
        ),
        Of<Decision.Wait>(
            ReasonId.StartTimedOut,
            "The leader's recovery takes too long and the others' answers are awaited",
            StartingTooLong().State(s => s.With(new() { AskingSince = Given.Now }))
        ),
        Of<Decision.Fence>(
            ReasonId.StartTimedOut,
            "The leader's recovery takes too long and somebody can take over",
            StartingTooLong().Says("b", Given.Here.Value).SaysNothing("c")
        ),
        Of<Decision.Wait>(
            ReasonId.StartTimedOutNobodyElse,
            "The leader's recovery takes too long and nobody else can take over: it goes on",
            StartingTooLong().SaysNothing("b").SaysNothing("c")
        ),
        Of<Decision.Wait>(
            ReasonId.StartingAsPrimary,
            "The leader's server recovers from a crash within primary_start_timeout",
            Given
                .Primary()
                .StartingUp()
                .State(s => s.With(new() { StartingSince = Given.Now - TimeSpan.FromSeconds(299) }))
        ),
        Of<JobSpec.Compare>(
            ReasonId.RewindCheckDue,
            "A replica takes no connections for long: perhaps it lacks WAL that its leader never had",
            Diverging(RewindState.CheckDue)
        ),
        Of<JobSpec.Stop>(
            ReasonId.RewindNeeded,
            "A replica that does not come up has left the leader's history: it stops to be rewound",
            Diverging(RewindState.Needed)
        ),
        Of<JobSpec.Stop>(
            ReasonId.RewindFailedDiscard,
            "A replica that does not come up could not be rewound and may be made anew: it stops for it",
            Diverging(RewindState.Failed).Settings(s => s with { RemoveDataDirectoryOnRewindFailure = true })
        ),
        Of<Decision.Wait>(
            ReasonId.StartingAsReplica,
            "A replica starts and takes no connections yet",
            Given.Replica().StartingUp()
        ),
        Of<Decision.Wait>(
            ReasonId.PauseReplica,
            "Under pause a replica starts and takes no connections yet",
            Given.Replica().Paused().StartingUp()
        ),
        Of<Decision.Wait>(
            ReasonId.StateNotKnown,
            "A replica's server runs and does not answer: it is neither well nor dead", // S6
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
