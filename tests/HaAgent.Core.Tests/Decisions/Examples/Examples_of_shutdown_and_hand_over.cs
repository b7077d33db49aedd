using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>Rule examples for the shutdown of the agent and for the handover after the primary has stopped.</summary>
internal static class Examples_of_shutdown_and_hand_over
{
    private static readonly Lsn Final = new(0x5000100);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private static readonly Example[] Ending =
    [
        Of<Decision.Exit>(ReasonId.EndPaused, "The agent is exiting during a pause", Told(Given.Primary().Paused())),
        Of<JobSpec.StopForHandOver>(ReasonId.EndStopPrimary, "The leader's agent is exiting", Told(Given.Primary())),
        Of<Decision.ReleaseLease>(
            ReasonId.EndRelease,
            "The agent is exiting after acquiring the lock and before the promotion",
            Told(
                Given
                    .Replica()
                    .LeadBy("b")
                    .WithLease(TimeSpan.Zero)
                    .State(s => s.With(new() { LocalRole = LocalRole.Replica }))
            )
        ),
        Of<JobSpec.Stop>(ReasonId.EndStopReplica, "A replica's agent is exiting", Told(Given.Replica())),
        Of<Decision.Wait>(
            ReasonId.AwaitsSyncRelease,
            "A synchronous standby's agent is exiting",
            Told(Given.Replica().Synchronous(quorum: 0, "b")).State(s => s.With(new() { LeavingSince = Given.Now }))
        ),
        Of<JobSpec.Stop>(
            ReasonId.EndStopReplica,
            "A synchronous standby's agent is exiting, and the primary has not reacted for two cycles",
            Told(Given.Replica().Synchronous(quorum: 0, "b"))
                .State(s => s.With(new() { LeavingSince = Given.Now - TimeSpan.FromSeconds(20) }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.EndRelease,
            "The agent is exiting and holds the lock with a stopped server",
            Told(Given.Stopped().LeadBy("b").WithLease(TimeSpan.Zero))
        ),
        Of<Decision.DeleteInitialize>(
            ReasonId.ClaimVoid,
            "The agent is exiting during a bootstrap",
            Told(
                Given
                    .EmptyDirectory()
                    .NobodyLeads()
                    .Store(c => c with { Initialize = "" })
                    .State(s => s.With(new() { Operation = new Bootstrap().At(BootstrapStep.Making) }))
            )
        ),
        Of<Decision.Wait>(
            ReasonId.HandOverAwaitExit,
            "The agent is exiting, the lock is lost, and the postmaster has not exited yet",
            Told(HandingOver(Given.Primary()).WithAuthority(new NodeAuthority.None()))
        ),
        Of<Decision.Exit>(ReasonId.End, "The agent is exiting, and PostgreSQL is stopped", Told(Given.Stopped())),
    ];

    /// <summary>The old primary starts again. That does not happen while the agent is exiting.</summary>
    private static readonly Example[] Broken =
    [
        Of<Decision.Wait>(
            ReasonId.TooLateToBegin,
            "The shutdown for a switchover was not clean, and the lease is about to expire",
            Given
                .Stopped("a")
                .WithLease(TimeSpan.FromSeconds(25))
                .State(s =>
                    s.With(
                        new()
                        {
                            Operation = new Switchover(default, ForShutdown: false).At(SwitchoverStep.Broken),
                            RenewAt = Given.Now + Patience,
                        }
                    )
                )
        ),
        Of<JobSpec.StartPrimary>(
            ReasonId.HandOverBroken,
            "The shutdown for a switchover was not clean",
            Given
                .Stopped("a")
                .WithLease(TimeSpan.Zero)
                .Polled()
                .State(s =>
                    s.With(new() { Operation = new Switchover(default, ForShutdown: false).At(SwitchoverStep.Broken) })
                )
        ),
        Of<JobSpec.StartPrimary>(
            ReasonId.HandOverCalledOff,
            "The cluster is paused during a switchover without a candidate",
            HandingOver(Given.Stopped("a").Paused())
                .Says("b", Final.Value)
                .Polled()
                .Directory(Given.Stopped().Build().Directory()! with { WalEnd = new(new(1), Final) })
                .State(s => s.With(new() { Operation = (Switchover)s.Operation! with { Candidate = default } }))
        ),
    ];

    /// <summary>Only a valid response of the candidate b counts as a confirmation.</summary>
    private static readonly Example[] Answers =
    [
        Of<Decision.AskPeers>(
            ReasonId.HandOverAsk,
            "A member other than the candidate has all WAL",
            HandingOver(Given.Stopped("a")).Says("c", Final.Value)
        ),
        Of<Decision.AskPeers>(
            ReasonId.HandOverAsk,
            "The old primary is stopped, and its disk is briefly unreadable",
            HandingOver(Given.Stopped("a")).Directory(new DataDirectory.Unreadable("Input/output error"))
        ),
        Of<Decision.Wait>(
            ReasonId.HandOverWaiting,
            "The candidate has a higher LSN on another timeline",
            HandingOver(Given.Stopped("a")).Says("b", Final.Value + 1000, timeline: 2)
        ),
        Of<Decision.Wait>(
            ReasonId.TooLateToBegin,
            "During a pause, no candidate confirmed in time, and the lease is about to expire",
            HandingOver(Given.Stopped("a").Paused(), downFor: Patience)
                .SaysNothing("b")
                .WithLease(TimeSpan.FromSeconds(25))
                .State(s => s.With(new() { RenewAt = Given.Now + Patience }))
        ),
    ];

    private static readonly Example[] HandOver =
    [
        Of<JobSpec.Stop>(
            ReasonId.HandOverAwaitExit,
            "The lock has been released, and the archiver keeps the postmaster running",
            HandingOver(Given.Primary().LeadBy("b"), released: true).WithAuthority(new NodeAuthority.None())
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.HandOverForShutdown,
            "The handover is for a shutdown, and no candidate confirmed in time",
            HandingOver(Given.Stopped("a"), downFor: Patience, forShutdown: true).SaysNothing("b")
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.HandOverConfirmed,
            "The candidate has all WAL",
            HandingOver(Given.Stopped("a")).Says("b", Final.Value)
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.NoGuard,
            "No candidate confirmed in time, and the lease guard cannot be started",
            HandingOver(Given.Stopped("a"), downFor: Patience)
                .SaysNothing("b")
                .Guard(g => g with { MissingSince = Given.Now - TimeSpan.FromSeconds(20) })
        ),
        Of<Decision.Wait>(
            ReasonId.NoGuard,
            "No candidate confirmed in time, and the lease guard is being restarted",
            HandingOver(Given.Stopped("a"), downFor: Patience)
                .SaysNothing("b")
                .Guard(g => g with { MissingSince = Given.Now })
        ),
        Of<Decision.Wait>(
            ReasonId.TooLateToBegin,
            "No candidate confirmed in time, and the lease is about to expire",
            HandingOver(Given.Stopped("a"), downFor: Patience)
                .SaysNothing("b")
                .WithLease(TimeSpan.FromSeconds(25))
                .State(s => s.With(new() { RenewAt = Given.Now + Patience }))
        ),
        Of<JobSpec.Stop>(
            ReasonId.HandOverEndAtOnce,
            "No candidate confirmed in time, and the postmaster has not exited yet",
            HandingOver(Given.Primary(), downFor: Patience).SaysNothing("b")
        ),
        Of<JobSpec.StartPrimary>(
            ReasonId.HandOverNobody,
            "No candidate confirmed in time, and this node still holds the lock",
            HandingOver(Given.Stopped("a"), downFor: Patience).SaysNothing("b").Polled()
        ),
        Of<Decision.AskPeers>(
            ReasonId.HandOverAsk,
            "The old primary is stopped, and the candidate has not been polled",
            HandingOver(Given.Stopped("a"))
        ),
        Of<Decision.Wait>(
            ReasonId.HandOverWaiting,
            "The candidate lacks the last byte",
            HandingOver(Given.Stopped("a")).Says("b", Final.Value - 1)
        ),
    ];

    /// <summary>A handover in progress is completed before the agent exits.</summary>
    private static readonly Example[] HandOverWhileEnding =
    [
        .. HandOver
            .Where(example =>
                example.Reason
                    is ReasonId.HandOverAwaitExit
                        or ReasonId.HandOverForShutdown
                        or ReasonId.HandOverConfirmed
                        or ReasonId.HandOverAsk
                        or ReasonId.HandOverWaiting
            )
            .Select(example =>
                example with
                {
                    Situation = "The agent is exiting. " + example.Situation,
                    View = example.View with { State = example.View.State.With(new() { ShutdownRequested = true }) },
                }
            ),
        Of<Decision.ReleaseLease>(
            ReasonId.HandOverForShutdown,
            "The agent is exiting during a switchover that no candidate confirmed in time",
            Told(HandingOver(Given.Stopped("a"), downFor: Patience).SaysNothing("b"))
        ),
        Of<JobSpec.Stop>(
            ReasonId.HandOverAwaitExit,
            "The agent is exiting, no candidate confirmed in time, and the replicas are still receiving WAL",
            Told(HandingOver(Given.Primary(), downFor: Patience, forShutdown: true).SaysNothing("b"))
                .State(s => s.With(new() { Operation = ((Switchover)s.Operation!).StreamedTo([new("b")]) }))
        ),
        Of<JobSpec.StartPrimary>(
            ReasonId.HandOverNobody,
            "During a pause, the agent is exiting in a switchover that no candidate confirmed in time",
            Told(HandingOver(Given.Stopped("a").Paused(), downFor: Patience).SaysNothing("b").Polled())
        ),
    ];

    private static readonly Example[] HandOverBesideAJob =
    [
        Of<Decision.ReleaseLease>(
            ReasonId.HandOverForShutdown,
            "The agent is waiting for the archiver, and no replica was streaming",
            Lingering().State(s => s.With(new() { Operation = ((Switchover)s.Operation!).StreamedTo([]) }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.HandOverConfirmed,
            "The agent is waiting for the archiver, and the candidate has all WAL",
            Lingering().Says("b", Final.Value)
        ),
        Of<Decision.AskPeers>(
            ReasonId.HandOverAsk,
            "The agent is waiting for the archiver, and the candidate has not been polled",
            Lingering()
        ),
        Of<Decision.Wait>(
            ReasonId.HandOverWaiting,
            "The agent is waiting for the archiver, and the candidate lacks the last byte",
            Lingering().Says("b", Final.Value - 1)
        ),
    ];

    public static readonly Example[] All =
    [
        .. Ending,
        .. Broken,
        .. HandOver,
        .. Answers,
        .. HandOverWhileEnding,
        .. HandOverBesideAJob,
    ];

    private static Given Lingering() =>
        Told(HandingOver(Given.Primary(), downFor: Patience + Patience, forShutdown: true))
            .State(s => s.With(new() { Operation = ((Switchover)s.Operation!).StreamedTo([new("b")]) }))
            .Job(new JobSpec.Stop("shutdown", IsDown: true));

    private static Given Told(Given given) => given.State(s => s.With(new() { ShutdownRequested = true }));

    /// <summary>Adds a switchover to b whose primary has shut down, and a lease that has just been renewed.</summary>
    private static Given HandingOver(
        Given given,
        TimeSpan downFor = default,
        bool released = false,
        bool forShutdown = false
    ) =>
        given
            .WithLease(TimeSpan.Zero)
            .State(s =>
                s.With(
                    new()
                    {
                        Operation = Given.Down(new("b"), Final, new(1), Given.Now - downFor, released, forShutdown, []),
                    }
                )
            );
}
