using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules;

public class PrimaryRuleTests
{
    [Fact]
    public void AllowsCleanShutdownUntilGuardDeadline() // Invariant S2
    {
        var given = Given.Primary().WithLease(TimeSpan.FromSeconds(24)).WithDcsUnavailable();
        var fence = given.AssertDecision<Decision.Fence>(ReasonId.LeaseAboutToExpire);
        Assert.Equal(given.Build().Authority.GuardAt, fence.Deadline);
        Assert.True(fence.Deadline > Given.Now);
    }

    [Fact]
    public void FencesImmediately_WhenLeaseHasExpired() => // Invariant S2
        Assert.Equal(
            Given.Now,
            Given
                .Primary()
                .WithLease(TimeSpan.FromSeconds(30))
                .AssertDecision<Decision.Fence>(ReasonId.WriteAuthorityExpired)
                .Deadline
        );

    [Fact]
    public void MayRecreateLeaderKey_AfterAgentRestart() =>
        Assert.True(
            Given
                .Primary()
                .WithAuthority(new WriteAuthority.Provisional(Given.Now + TimeSpan.FromSeconds(5)))
                .WithState(s => s.With(new() { RenewAt = default }))
                .AssertDecision<Decision.RenewLease>(ReasonId.ConfirmingLock)
                .MayCreate
        );

    [Fact]
    public void RetriesFreeLock_WhenAttemptFailedDuringPause()
    {
        var next = Given.Now + TimeSpan.FromMilliseconds(500);
        var wait = Given
            .Primary()
            .Paused()
            .WithAuthority(new WriteAuthority.None())
            .WithoutLeader()
            .WithState(s => s.With(new() { RenewAt = next }))
            .AssertDecision<Decision.Wait>(ReasonId.PausePrimaryWithoutLock);
        Assert.Equal(next, wait.Until);
    }

    [Fact]
    public void LeavesPrimaryRunning_WhenAgentExitsDuringPause()
    {
        var exit = Given
            .Primary()
            .Paused()
            .WithState(s => s.With(new() { IsShutdownRequested = true }))
            .AssertDecision<Decision.Exit>(ReasonId.ShutdownInPause);
        Assert.Equal((0, false), (exit.Code, exit.StopFirst));
    }

    [Fact]
    public void MarksHandoverAsShutdown_WhenAgentExits() =>
        Assert.True(
            Given
                .Primary()
                .WithState(s => s.With(new() { IsShutdownRequested = true }))
                .AssertStartsJob<JobSpec.StopForHandover>(ReasonId.ShutdownStoppingPrimary)
                .ForShutdown
        );
}

public class SwitchoverRuleTests
{
    [Fact]
    public void PollsOnlyTheRequestedCandidate() =>
        Assert.Equal(
            "b",
            Assert
                .Single(
                    Given
                        .Primary()
                        .WithFailoverRequest("a", "b")
                        .AssertDecision<Decision.PollPeers>(ReasonId.SwitchoverPollingCandidates)
                        .Peers
                )
                .Name.Value
        );

    [Fact]
    public void PollsAgain_WhenResultIsFromBeforePromotion()
    {
        var promotedAt = Given.Now + TimeSpan.FromSeconds(1);
        var promote = new JobSpec.Promote(default, Deadline: Instant.Never);
        Given
            .Primary()
            .WithUnreachablePeer("b")
            .WithState(s => StateAfter.Job(s, HaSettings.Default, promote, new JobResult.Done(), promotedAt))
            .With(view => view with { At = promotedAt })
            .WithFailoverRequest("a", "b")
            .AssertDecision<Decision.PollPeers>(ReasonId.SwitchoverPollingCandidates);
    }

    [Fact]
    public void PollsAgain_WhenResultIsFromElectionOfStandbyLeader()
    {
        var electedAt = Given.Now + TimeSpan.FromSeconds(1);
        var lease = new LeaseResult(LeaseOutcome.Held, electedAt, HaSettings.Default.Ttl, Detail: "");
        Given
            .Replica("a")
            .InStandbyCluster()
            .WithUnreachablePeer("b")
            .WithState(s => StateAfter.LeaseRequest(s, HaSettings.Default, DcsRequest.Acquiring, lease, electedAt))
            .With(view => view with { At = electedAt })
            .WithFailoverRequest("a", "b")
            .AssertDecision<Decision.PollPeers>(ReasonId.SwitchoverPollingCandidates);
    }

    [Fact]
    public void StopsPrimary_WhenCandidateIsHealthy() =>
        Assert.Equal(
            "b",
            Given
                .Primary()
                .WithFailoverRequest("a", "b")
                .WithPeer("b", Given.DefaultLsn.Value)
                .AssertStartsJob<JobSpec.StopForHandover>(ReasonId.SwitchoverStoppingPrimary)
                .Candidate.Value
        );

    [Fact]
    public void WakesUp_WhenScheduledSwitchoverIsDue() =>
        Assert.Equal(
            Given.Now + TimeSpan.FromMinutes(1),
            Given
                .Primary()
                .WithCluster(c =>
                    c with
                    {
                        Failover = new(new("a"), new("b"), Given.Today + TimeSpan.FromMinutes(1), new(1)),
                    }
                )
                .AssertDecision<Decision.Wait>(ReasonId.RequestAwaitsSchedule)
                .Until
        );

    [Theory]
    [InlineData(0, ReasonId.RequestScheduleDue)]
    [InlineData(15, ReasonId.RequestScheduleDue)]
    [InlineData(15.1, ReasonId.RequestOverdue)] // The limit is 1.5 * loop_wait.
    public void StartsScheduledSwitchover_UnlessOverdue(double secondsLate, ReasonId reason) =>
        Assert.Equal(
            reason,
            Decider
                .Decide(
                    Given
                        .Primary()
                        .WithCluster(c =>
                            c with
                            {
                                Failover = new(
                                    new("a"),
                                    new("b"),
                                    Given.Today - TimeSpan.FromSeconds(secondsLate),
                                    new(1)
                                ),
                            }
                        )
                )
                .Decision.Reason.Id
        );
}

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

        static Given Exiting(double seconds, params NodeName[] streamed) =>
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
    }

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
