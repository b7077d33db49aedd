using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.RuleExample;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>
/// Rule examples for the shutdown of the agent and for the handover. In a handover, the old primary has shut down, and
/// its agent releases the lock once a candidate confirms that it has all WAL.
/// </summary>
internal static class ShutdownAndHandoverExamples
{
    private static readonly Lsn FinalLsn = new(0x5000100);
    private static readonly TimeSpan ConfirmationTimeout = TimeSpan.FromSeconds(5);

    private static readonly RuleExample[] ShutdownExamples =
    [
        Expect<Decision.Exit>(
            ReasonId.ShutdownInPause,
            "The agent is exiting during a pause",
            Exiting(Given.Primary().Paused())
        ),
        Expect<JobSpec.StopForHandover>(
            ReasonId.ShutdownStoppingPrimary,
            "The leader's agent is exiting",
            Exiting(Given.Primary())
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.ShutdownReleasingLock,
            "The agent is exiting after acquiring the lock and before the promotion",
            Exiting(
                Given
                    .Replica()
                    .WithLeader("b")
                    .WithLease(TimeSpan.Zero)
                    .WithState(s => s.With(new() { LocalRole = LocalRole.Replica }))
            )
        ),
        Expect<JobSpec.Stop>(ReasonId.ShutdownStoppingServer, "A replica's agent is exiting", Exiting(Given.Replica())),
        Expect<Decision.Wait>(
            ReasonId.WaitingForSyncRelease,
            "A synchronous standby's agent is exiting",
            Exiting(Given.Replica().WithSyncStandbys(quorum: 0, "b"))
                .WithState(s => s.With(new() { StopPlannedSince = Given.Now }))
        ),
        Expect<JobSpec.Stop>(
            ReasonId.ShutdownStoppingServer,
            "A synchronous standby's agent is exiting, and the primary has not reacted for two cycles",
            Exiting(Given.Replica().WithSyncStandbys(quorum: 0, "b"))
                .WithState(s => s.With(new() { StopPlannedSince = Given.Now - TimeSpan.FromSeconds(20) }))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.ShutdownReleasingLock,
            "The agent is exiting and holds the lock with a stopped server",
            Exiting(Given.Stopped().WithLeader("b").WithLease(TimeSpan.Zero))
        ),
        Expect<Decision.DeleteInitializeKey>(
            ReasonId.BootstrapAbandoned,
            "The agent is exiting during a bootstrap",
            Exiting(
                Given
                    .EmptyDirectory()
                    .WithoutLeader()
                    .WithCluster(c => c with { Initialize = "" })
                    .WithState(s =>
                        s.With(new() { Procedure = new Bootstrap().WithStep(BootstrapStep.CreatingDataDirectory) })
                    )
            )
        ),
        Expect<Decision.Wait>(
            ReasonId.WaitingForServerExit,
            "The agent is exiting, the lock is lost, and the postmaster has not exited yet",
            Exiting(WithHandover(Given.Primary()).WithAuthority(new WriteAuthority.None()))
        ),
        Expect<Decision.Exit>(
            ReasonId.ShutdownComplete,
            "The agent is exiting, and PostgreSQL is stopped",
            Exiting(Given.Stopped())
        ),
    ];

    /// <summary>
    /// Examples in which the handover is abandoned and the old primary is to be started again. They have no variant
    /// with an exiting agent.
    /// </summary>
    private static readonly RuleExample[] ResumeExamples =
    [
        Expect<Decision.Wait>(
            ReasonId.LeaseTooShortToStart,
            "The shutdown for a switchover was not clean, and the lease is about to expire",
            Given
                .Stopped("a")
                .WithLease(TimeSpan.FromSeconds(25))
                .WithState(s =>
                    s.With(
                        new()
                        {
                            Procedure = new Switchover(default, ForShutdown: false).WithStep(SwitchoverStep.StopFailed),
                            RenewAt = Given.Now + ConfirmationTimeout,
                        }
                    )
                )
        ),
        Expect<JobSpec.StartPrimary>(
            ReasonId.HandoverStopFailed,
            "The shutdown for a switchover was not clean",
            Given
                .Stopped("a")
                .WithLease(TimeSpan.Zero)
                .WithAllPeersPolled()
                .WithState(s =>
                    s.With(
                        new()
                        {
                            Procedure = new Switchover(default, ForShutdown: false).WithStep(SwitchoverStep.StopFailed),
                        }
                    )
                )
        ),
        Expect<JobSpec.StartPrimary>(
            ReasonId.HandoverCanceledByPause,
            "The cluster is paused during a switchover without a candidate",
            WithHandover(Given.Stopped("a").Paused())
                .WithPeer("b", FinalLsn.Value)
                .WithAllPeersPolled()
                .WithDirectory(Given.Stopped().Build().Directory()! with { WalEnd = new(new(1), FinalLsn) })
                .WithState(s => s.With(new() { Procedure = (Switchover)s.Procedure! with { Candidate = default } }))
        ),
    ];

    /// <summary>
    /// Examples without a confirmation. Only a response from the candidate <c>b</c>, on the old primary's timeline,
    /// counts as one.
    /// </summary>
    private static readonly RuleExample[] ConfirmationExamples =
    [
        Expect<Decision.PollPeers>(
            ReasonId.HandoverPollingCandidates,
            "A member other than the candidate has all WAL",
            WithHandover(Given.Stopped("a")).WithPeer("c", FinalLsn.Value)
        ),
        Expect<Decision.PollPeers>(
            ReasonId.HandoverPollingCandidates,
            "The old primary is stopped, and its disk is briefly unreadable",
            WithHandover(Given.Stopped("a")).WithDirectory(new DataDirectory.Unreadable("Input/output error"))
        ),
        Expect<Decision.Wait>(
            ReasonId.HandoverAwaitsCandidate,
            "The candidate has a higher LSN on another timeline",
            WithHandover(Given.Stopped("a")).WithPeer("b", FinalLsn.Value + 1000, timeline: 2)
        ),
        Expect<Decision.Wait>(
            ReasonId.LeaseTooShortToStart,
            "During a pause, no candidate confirmed in time, and the lease is about to expire",
            WithHandover(Given.Stopped("a").Paused(), downFor: ConfirmationTimeout)
                .WithUnreachablePeer("b")
                .WithLease(TimeSpan.FromSeconds(25))
                .WithState(s => s.With(new() { RenewAt = Given.Now + ConfirmationTimeout }))
        ),
    ];

    private static readonly RuleExample[] HandoverExamples =
    [
        Expect<JobSpec.Stop>(
            ReasonId.WaitingForServerExit,
            "The lock has been released, and the archiver keeps the postmaster running",
            WithHandover(Given.Primary().WithLeader("b"), released: true).WithAuthority(new WriteAuthority.None())
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.HandoverUnconfirmedAtShutdown,
            "The handover is for a shutdown, and no candidate confirmed in time",
            WithHandover(Given.Stopped("a"), downFor: ConfirmationTimeout, forShutdown: true).WithUnreachablePeer("b")
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.HandoverConfirmed,
            "The candidate has all WAL",
            WithHandover(Given.Stopped("a")).WithPeer("b", FinalLsn.Value)
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.WatchdogUnusable,
            "No candidate confirmed in time, and the required watchdog is unusable",
            WithHandover(Given.Stopped("a"), downFor: ConfirmationTimeout).WithUnreachablePeer("b").WithoutWatchdog()
        ),
        Expect<Decision.Wait>(
            ReasonId.WriteGatePollingMembers,
            "No candidate confirmed in time, and the members are being polled before the start",
            WithHandover(Given.Stopped("a"), downFor: ConfirmationTimeout)
                .WithUnreachablePeer("b")
                .WithState(s => s.With(new() { PollingSince = Given.Now }))
        ),
        Expect<Decision.Wait>(
            ReasonId.GuardStarting,
            "No candidate confirmed in time, and the lease guard is being restarted",
            WithHandover(Given.Stopped("a"), downFor: ConfirmationTimeout)
                .WithUnreachablePeer("b")
                .WithGuard(g => g with { MissingSince = Given.Now })
        ),
        Expect<Decision.Wait>(
            ReasonId.LeaseTooShortToStart,
            "No candidate confirmed in time, and the lease is about to expire",
            WithHandover(Given.Stopped("a"), downFor: ConfirmationTimeout)
                .WithUnreachablePeer("b")
                .WithLease(TimeSpan.FromSeconds(25))
                .WithState(s => s.With(new() { RenewAt = Given.Now + ConfirmationTimeout }))
        ),
        Expect<JobSpec.Stop>(
            ReasonId.HandoverStoppingImmediately,
            "No candidate confirmed in time, and the postmaster has not exited yet",
            WithHandover(Given.Primary(), downFor: ConfirmationTimeout).WithUnreachablePeer("b")
        ),
        Expect<JobSpec.StartPrimary>(
            ReasonId.HandoverTimedOut,
            "No candidate confirmed in time, and this node still holds the lock",
            WithHandover(Given.Stopped("a"), downFor: ConfirmationTimeout).WithUnreachablePeer("b").WithAllPeersPolled()
        ),
        Expect<Decision.PollPeers>(
            ReasonId.HandoverPollingCandidates,
            "The old primary is stopped, and the candidate has not been polled",
            WithHandover(Given.Stopped("a"))
        ),
        Expect<Decision.Wait>(
            ReasonId.HandoverAwaitsCandidate,
            "The candidate lacks the last byte",
            WithHandover(Given.Stopped("a")).WithPeer("b", FinalLsn.Value - 1)
        ),
    ];

    /// <summary>Examples in which the agent is asked to exit and must first complete the handover.</summary>
    private static readonly RuleExample[] HandoverAtShutdownExamples =
    [
        .. HandoverExamples
            .Where(example =>
                example.Reason
                    is ReasonId.WaitingForServerExit
                        or ReasonId.HandoverUnconfirmedAtShutdown
                        or ReasonId.HandoverConfirmed
                        or ReasonId.HandoverPollingCandidates
                        or ReasonId.HandoverAwaitsCandidate
            )
            .Select(example =>
                example with
                {
                    Situation = "The agent is exiting. " + example.Situation,
                    View = example.View with { State = example.View.State.With(new() { IsShutdownRequested = true }) },
                }
            ),
        Expect<Decision.ReleaseLock>(
            ReasonId.HandoverUnconfirmedAtShutdown,
            "The agent is exiting during a switchover that no candidate confirmed in time",
            Exiting(WithHandover(Given.Stopped("a"), downFor: ConfirmationTimeout).WithUnreachablePeer("b"))
        ),
        Expect<JobSpec.Stop>(
            ReasonId.WaitingForServerExit,
            "The agent is exiting, no candidate confirmed in time, and the replicas are still receiving WAL",
            Exiting(
                    WithHandover(Given.Primary(), downFor: ConfirmationTimeout, forShutdown: true)
                        .WithUnreachablePeer("b")
                )
                .WithState(s =>
                    s.With(new() { Procedure = ((Switchover)s.Procedure!).WithStreamingMembers([new("b")]) })
                )
        ),
        Expect<JobSpec.StartPrimary>(
            ReasonId.HandoverTimedOut,
            "During a pause, the agent is exiting in a switchover that no candidate confirmed in time",
            Exiting(
                WithHandover(Given.Stopped("a").Paused(), downFor: ConfirmationTimeout)
                    .WithUnreachablePeer("b")
                    .WithAllPeersPolled()
            )
        ),
    ];

    private static readonly RuleExample[] ArchiverExamples =
    [
        Expect<Decision.ReleaseLock>(
            ReasonId.HandoverUnconfirmedAtShutdown,
            "The agent is waiting for the archiver, and no replica was streaming",
            WaitingForArchiver()
                .WithState(s => s.With(new() { Procedure = ((Switchover)s.Procedure!).WithStreamingMembers([]) }))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.HandoverConfirmed,
            "The agent is waiting for the archiver, and the candidate has all WAL",
            WaitingForArchiver().WithPeer("b", FinalLsn.Value)
        ),
        Expect<Decision.PollPeers>(
            ReasonId.HandoverPollingCandidates,
            "The agent is waiting for the archiver, and the candidate has not been polled",
            WaitingForArchiver()
        ),
        Expect<Decision.Wait>(
            ReasonId.HandoverAwaitsCandidate,
            "The agent is waiting for the archiver, and the candidate lacks the last byte",
            WaitingForArchiver().WithPeer("b", FinalLsn.Value - 1)
        ),
    ];

    public static readonly RuleExample[] All =
    [
        .. ShutdownExamples,
        .. ResumeExamples,
        .. HandoverExamples,
        .. ConfirmationExamples,
        .. HandoverAtShutdownExamples,
        .. ArchiverExamples,
    ];

    private static Given WaitingForArchiver() =>
        Exiting(WithHandover(Given.Primary(), downFor: ConfirmationTimeout + ConfirmationTimeout, forShutdown: true))
            .WithState(s => s.With(new() { Procedure = ((Switchover)s.Procedure!).WithStreamingMembers([new("b")]) }))
            .WithJob(new JobSpec.Stop("shutdown", IsCheckpointComplete: true));

    private static Given Exiting(Given given) => given.WithState(s => s.With(new() { IsShutdownRequested = true }));

    /// <summary>
    /// Adds a switchover to <c>b</c> in which the old primary has already shut down. Also adds a lease that has just
    /// been renewed.
    /// </summary>
    private static Given WithHandover(
        Given given,
        TimeSpan downFor = default,
        bool released = false,
        bool forShutdown = false
    ) =>
        given
            .WithLease(TimeSpan.Zero)
            .WithState(s =>
                s.With(
                    new()
                    {
                        Procedure = Given.StoppedSwitchover(
                            new("b"),
                            FinalLsn,
                            new(1),
                            Given.Now - downFor,
                            released,
                            forShutdown,
                            []
                        ),
                    }
                )
            );
}
