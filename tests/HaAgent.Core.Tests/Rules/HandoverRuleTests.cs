using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules;

public class HandoverRuleTests
{
    private static readonly Lsn FinalLsn = new(0x5000100);

    [Fact]
    public void PublishesFinalLsn_WhenReleasingLock() =>
        Assert.Equal(
            FinalLsn,
            WithHandover(Given.Stopped("a"))
                .WithPeer("b", FinalLsn.Value)
                .AssertDecision<Decision.ReleaseLock>(ReasonId.HandoverConfirmed)
                .FinalPosition
        );

    /// <summary>
    /// A candidate that is not streaming may report the wrong timeline. If its LSN is beyond the end of the old
    /// primary's WAL, it must be on another timeline and cannot confirm the handover.
    /// </summary>
    [Theory]
    [InlineData(120, ReasonId.HandoverConfirmed)]
    [InlineData(121, ReasonId.HandoverAwaitsCandidate)]
    public void RejectsCandidate_WhenItsLsnIsBeyondEndOfLocalWal(ulong extraBytes, ReasonId reason) =>
        Assert.Equal(
            reason,
            Decider
                .Decide(
                    WithHandover(Given.Stopped("a"))
                        .WithState(s =>
                            s.With(
                                new()
                                {
                                    Procedure = (Switchover)s.Procedure! with
                                    {
                                        ShutdownCheckpointEnd = new Lsn(FinalLsn.Value + 120),
                                    },
                                }
                            )
                        )
                        .WithPeer("b", FinalLsn.Value + extraBytes)
                )
                .Decision.Reason.Id
        );

    /// <summary>
    /// A replica that was streaming may still receive the remaining WAL, so the agent waits. The wait is limited,
    /// because a hung archiver would otherwise keep the agent running and the lock held.
    /// </summary>
    [Fact]
    public void WaitsOneMinuteForStreamingReplica_WhenAgentExits()
    {
        Assert.True(
            Exiting(59, new NodeName("b"))
                .AssertStartsJob<JobSpec.Stop>(ReasonId.WaitingForServerExit)
                .IsCheckpointComplete
        );
        Exiting(60, new NodeName("b")).AssertDecision<Decision.ReleaseLock>(ReasonId.HandoverUnconfirmedAtShutdown);
        Exiting(5).AssertDecision<Decision.ReleaseLock>(ReasonId.HandoverUnconfirmedAtShutdown);
    }

    [Fact]
    public void ReleasesAtOnce_WhenAgentExitsAndAllOtherAgentsHaveStopped() =>
        WithStoppedAgent(Exiting(0.1), PeerFailure.Refused)
            .AssertDecision<Decision.ReleaseLock>(ReasonId.HandoverUnconfirmedAtShutdown);

    [Theory]
    [InlineData(PeerFailure.TimedOut)]
    [InlineData(PeerFailure.NoPosition)]
    [InlineData(PeerFailure.TlsFailed)]
    public void WaitsForConfirmation_WhenAgentExitsAndAnotherAgentMayRun(PeerFailure failure) =>
        WithStoppedAgent(Exiting(0.1), failure).AssertDecision<Decision.Wait>(ReasonId.HandoverAwaitsCandidate);

    [Fact]
    public void WaitsForStreamingServer_WhoseAgentHasStopped() =>
        WithStoppedAgent(Exiting(0.1, new NodeName("b")), PeerFailure.Refused)
            .AssertDecision<Decision.Wait>(ReasonId.HandoverAwaitsCandidate);

    private static Given WithStoppedAgent(Given given, PeerFailure otherMember) =>
        given.WithUnreachablePeer("b", PeerFailure.Refused).WithUnreachablePeer("c", otherMember);

    private static Given Exiting(double seconds, params NodeName[] streamed) =>
        Given
            .Primary("a")
            .WithUnreachablePeer("b")
            .WithState(s =>
                s.With(
                    new()
                    {
                        Procedure = Given.StoppedSwitchover(
                            new("b"),
                            FinalLsn,
                            new(1),
                            Given.Now - TimeSpan.FromSeconds(seconds),
                            released: false,
                            forShutdown: true,
                            [.. streamed]
                        ),
                        IsShutdownRequested = true,
                    }
                )
            );

    /// <summary>The postmaster can outlive the shutdown checkpoint, for example because of a slow archiver.</summary>
    [Fact]
    public void OnlyWaitsForExit_WhenPostmasterLingers() =>
        Assert.True(
            WithHandover(Given.Primary("a").WithLeader("b"), released: true)
                .WithAuthority(new WriteAuthority.None())
                .AssertStartsJob<JobSpec.Stop>(ReasonId.WaitingForServerExit)
                .IsCheckpointComplete
        );

    private static Given WithHandover(Given given, bool released = false) =>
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
                            Given.Now,
                            released,
                            forShutdown: false,
                            []
                        ),
                    }
                )
            );
}
