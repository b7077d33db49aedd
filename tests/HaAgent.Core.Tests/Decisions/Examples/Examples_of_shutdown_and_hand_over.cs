using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>The agent was told to end, or an old primary is down for a hand-over.</summary>
internal static class Examples_of_shutdown_and_hand_over
{
    private static readonly Lsn Final = new(0x5000100);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private static readonly Example[] Ending =
    [
        Of<Decision.Exit>(
            ReasonId.EndPaused,
            "Told to end under pause: everything is left as it is",
            Told(Given.Primary().Paused())
        ),
        Of<JobSpec.StopForHandOver>(
            ReasonId.EndStopPrimary,
            "Told to end as leader: PostgreSQL stops so that another can take over with everything",
            Told(Given.Primary())
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.EndRelease,
            "Told to end right after the key was won, before the promotion: the key is given up first, the stop may take long",
            Told(
                Given
                    .Replica()
                    .LeadBy("b")
                    .WithLease(TimeSpan.Zero)
                    .State(s => s.With(new() { LocalRole = LocalRole.Replica }))
            )
        ),
        Of<JobSpec.Stop>(ReasonId.EndStopReplica, "Told to end as replica: PostgreSQL stops", Told(Given.Replica())),
        Of<Decision.Wait>(
            ReasonId.AwaitsSyncRelease,
            "Told to end as synchronous standby: the primary is to choose another first, or its clients would wait",
            Told(Given.Replica().Synchronous(quorum: 0, "b")).State(s => s.With(new() { LeavingSince = Given.Now }))
        ),
        Of<JobSpec.Stop>(
            ReasonId.EndStopReplica,
            "Told to end as synchronous standby, and the primary did not react for two cycles",
            Told(Given.Replica().Synchronous(quorum: 0, "b"))
                .State(s => s.With(new() { LeavingSince = Given.Now - TimeSpan.FromSeconds(20) }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.EndRelease,
            "Told to end right after the key was won over a server that is down: the key is given up",
            Told(Given.Stopped().LeadBy("b").WithLease(TimeSpan.Zero))
        ),
        Of<Decision.DeleteInitialize>(
            ReasonId.ClaimVoid,
            "Told to end during the bootstrap of the cluster: the claim is given back for others to try",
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
            "Told to end, the key lost, and the postmaster lingers: its end is waited for",
            Told(HandingOver(Given.Primary()).WithAuthority(new NodeAuthority.None()))
        ),
        Of<Decision.Exit>(ReasonId.End, "Told to end and all is down: the process ends", Told(Given.Stopped())),
    ];

    /// <summary>Only while the agent is not ending: then there is nothing to start again for.</summary>
    private static readonly Example[] Broken =
    [
        Of<Decision.Wait>(
            ReasonId.TooLateToBegin,
            "PostgreSQL hung in its stop for a switchover and was ended, and the lease is about to end: its renewal comes first",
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
            "PostgreSQL hung in its stop for a switchover and was ended: it starts again as primary",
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
            "The cluster is paused when the old primary is down and anybody was to take over: nobody would, so it starts again",
            HandingOver(Given.Stopped("a").Paused())
                .Says("b", Final.Value)
                .Polled()
                .Directory(Given.Stopped().Build().Directory()! with { WalEnd = new(new(1), Final) })
                .State(s => s.With(new() { Operation = (Switchover)s.Operation! with { Candidate = default } }))
        ),
    ];

    /// <summary>The candidate b is asked, and who else says something is not listened to.</summary>
    private static readonly Example[] Answers =
    [
        Of<Decision.AskPeers>(
            ReasonId.HandOverAsk,
            "Another member than the candidate says that it has everything: the candidate is asked all the same",
            HandingOver(Given.Stopped("a")).Says("c", Final.Value)
        ),
        Of<Decision.AskPeers>(
            ReasonId.HandOverAsk,
            "The old primary is down, and its disk does not answer for a moment: the hand-over goes on, for the final position is known",
            HandingOver(Given.Stopped("a")).Directory(new DataDirectory.Unreadable("Input/output error"))
        ),
        Of<Decision.Wait>(
            ReasonId.HandOverWaiting,
            "The candidate is further, but on another timeline: it does not get the key",
            HandingOver(Given.Stopped("a")).Says("b", Final.Value + 1000, timeline: 2)
        ),
        Of<Decision.Wait>(
            ReasonId.TooLateToBegin,
            "Under pause nobody confirmed in time, and the lease is about to end: its renewal comes first",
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
            "The key is given away and an archiver keeps the old primary's postmaster: it may go on while it gets on, but not hang for a minute",
            HandingOver(Given.Primary().LeadBy("b"), released: true).WithAuthority(new NodeAuthority.None())
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.HandOverForShutdown,
            "The agent is ending and nobody confirmed in time: the key is given up all the same",
            HandingOver(Given.Stopped("a"), downFor: Patience, forShutdown: true).SaysNothing("b")
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.HandOverConfirmed,
            "The candidate says that it has everything",
            HandingOver(Given.Stopped("a")).Says("b", Final.Value)
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.NoGuard,
            "Nobody confirmed in time, and no guard could be started for the old primary: the key goes to who is furthest",
            HandingOver(Given.Stopped("a"), downFor: Patience)
                .SaysNothing("b")
                .Guard(g => g with { MissingSince = Given.Now - TimeSpan.FromSeconds(20) })
        ),
        Of<Decision.Wait>(
            ReasonId.NoGuard,
            "Nobody confirmed in time, and the old primary's guard is just being replaced: it starts after that",
            HandingOver(Given.Stopped("a"), downFor: Patience)
                .SaysNothing("b")
                .Guard(g => g with { MissingSince = Given.Now })
        ),
        Of<Decision.Wait>(
            ReasonId.TooLateToBegin,
            "Nobody confirmed in time, and the lease is about to end: its renewal comes first",
            HandingOver(Given.Stopped("a"), downFor: Patience)
                .SaysNothing("b")
                .WithLease(TimeSpan.FromSeconds(25))
                .State(s => s.With(new() { RenewAt = Given.Now + Patience }))
        ),
        Of<JobSpec.Stop>(
            ReasonId.HandOverEndAtOnce,
            "Nobody confirmed in time and the postmaster lingers: it is ended before it is started again",
            HandingOver(Given.Primary(), downFor: Patience).SaysNothing("b")
        ),
        Of<JobSpec.StartPrimary>(
            ReasonId.HandOverNobody,
            "Nobody confirmed in time: the old primary starts again under the key it still holds",
            HandingOver(Given.Stopped("a"), downFor: Patience).SaysNothing("b").Polled()
        ),
        Of<Decision.AskPeers>(
            ReasonId.HandOverAsk,
            "The old primary is down: the candidate is asked whether it has everything",
            HandingOver(Given.Stopped("a"))
        ),
        Of<Decision.Wait>(
            ReasonId.HandOverWaiting,
            "The candidate lacks the last byte: it is given a moment",
            HandingOver(Given.Stopped("a")).Says("b", Final.Value - 1)
        ),
    ];

    /// <summary>A hand-over that is under way is brought to its end before the agent ends.</summary>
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
                    Situation = "Told to end. " + example.Situation,
                    View = example.View with { State = example.View.State.With(new() { ShutdownRequested = true }) },
                }
            ),
        Of<Decision.ReleaseLease>(
            ReasonId.HandOverForShutdown,
            "Told to end in the middle of a switchover that nobody confirmed in time: the key is given up, and PostgreSQL stays down",
            Told(HandingOver(Given.Stopped("a"), downFor: Patience).SaysNothing("b"))
        ),
        Of<JobSpec.Stop>(
            ReasonId.HandOverAwaitExit,
            "Told to end, nobody confirmed in time, and the replicas still receive what they lack: PostgreSQL may go on with that",
            Told(HandingOver(Given.Primary(), downFor: Patience, forShutdown: true).SaysNothing("b"))
                .State(s => s.With(new() { Operation = ((Switchover)s.Operation!).StreamedTo([new("b")]) }))
        ),
        Of<JobSpec.StartPrimary>(
            ReasonId.HandOverNobody,
            "Told to end under pause, in the middle of a switchover that nobody confirmed in time: PostgreSQL runs as primary again before the agent ends",
            Told(HandingOver(Given.Stopped("a").Paused(), downFor: Patience).SaysNothing("b").Polled())
        ),
    ];

    private static readonly Example[] HandOverBesideAJob =
    [
        Of<Decision.ReleaseLease>(
            ReasonId.HandOverForShutdown,
            "Told to end, and an archiver works off its backlog: no replica was connected that could receive what it lacks, so nobody is waited for",
            Lingering().State(s => s.With(new() { Operation = ((Switchover)s.Operation!).StreamedTo([]) }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.HandOverConfirmed,
            "Told to end, and an archiver works off its backlog: a candidate that has everything after all gets the key at once",
            Lingering().Says("b", Final.Value)
        ),
        Of<Decision.AskPeers>(
            ReasonId.HandOverAsk,
            "Told to end, and an archiver works off its backlog: the candidate is asked on whether it has everything",
            Lingering()
        ),
        Of<Decision.Wait>(
            ReasonId.HandOverWaiting,
            "Told to end, and an archiver works off its backlog: the candidate still lacks the last byte",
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

    /// <summary>Down for the candidate b, with the lease as it is confirmed at this moment.</summary>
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
