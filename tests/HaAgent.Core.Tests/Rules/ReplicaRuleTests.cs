using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules;

public class ReplicaRuleTests
{
    private const ulong DefaultLsn = 0x5000000;

    /// <summary>
    /// If the outcome of a release is unknown, the leader key may still name this node until the lease expires.
    /// Renewing the lease would lead to a promotion without an election.
    /// </summary>
    [Fact]
    public void DoesNotRenewLock_WhenJustReleased()
    {
        var lockHolder = Given.Replica("a").WithLeader("a").WithState(s => s.With(new() { RenewAt = default }));
        lockHolder.AssertDecision<Decision.RenewLease>(ReasonId.RenewalDue);
        lockHolder
            .WithState(s => s.With(new() { AbstainUntil = Given.Now + TimeSpan.FromSeconds(1) }))
            .AssertDecisionType<Decision.Wait>();
    }

    [Fact]
    public void PollsAllMembers_BeforeElection() =>
        Assert.Equal(
            ["a", "c"],
            Given
                .Replica()
                .WithLeaderLost()
                .AssertDecision<Decision.PollPeers>(ReasonId.PollingPeers)
                .Peers.Select(peer => peer.Name.Value)
        );

    [Fact]
    public void PollIsStale_WhenItBeganBeforeTheLossOfTheLeader()
    {
        var polled = Given.Replica().WithLeaderLost().WithUnreachablePeer("a").WithUnreachablePeer("c");

        Assert.True(Candidates.IsFresh(polled, new("c"), since: Given.Now));
        Assert.False(Candidates.IsFresh(polled, new("c"), since: Given.Now + TimeSpan.FromMilliseconds(1)));
    }

    [Fact]
    public void WaitsLongerForResponseOfReplicaThanOfOldLeader()
    {
        PollingFor(Given.Replica().WithLeaderLost().WithPeer("c", DefaultLsn), 999)
            .AssertDecision<Decision.Wait>(ReasonId.WaitingForPeers);
        PollingFor(Given.Replica().WithLeaderLost().WithPeer("c", DefaultLsn), 1000)
            .AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);
        PollingFor(Given.Replica().WithLeaderLost().WithUnreachablePeer("a"), 1900)
            .AssertDecision<Decision.Wait>(ReasonId.WaitingForPeers);

        static Given PollingFor(Given given, int milliseconds) =>
            given
                .WithState(s => s.With(new() { PollingSince = Given.Now }))
                .With(view => view with { At = Given.Now + TimeSpan.FromMilliseconds(milliseconds) });
    }

    [Fact]
    public void WaitsForOldLeader_WhenThePollBeganBeforeItReleasedTheLock() =>
        Given
            .Replica()
            .WithLeaderLost(LockEndCause.Released)
            .WithPeer("c", DefaultLsn)
            .WithState(s => s.With(new() { PollingSince = Given.Now - TimeSpan.FromSeconds(1) }))
            .AssertDecision<Decision.Wait>(ReasonId.WaitingForPeers);

    /// <summary>
    /// A poll of an unreachable peer takes the whole timeout. If the other responses were too old by then, the election
    /// would never finish.
    /// </summary>
    [Fact]
    public void AcceptsResponsesAsOldAsPollTimeout() =>
        Given
            .Replica()
            .WithLeaderLost()
            .WithUnreachablePeer("a")
            .WithPeer("c", DefaultLsn)
            .With(view => view with { At = Given.Now + TimeSpan.FromSeconds(2) })
            .AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);

    [Fact]
    public void YieldsToReplayingPeer_WhenOwnReplayIsPaused()
    {
        var paused = Given.Replica().ReplayPaused().WithLeaderLost().WithUnreachablePeer("a");
        paused.Copy().WithPeer("c", DefaultLsn).AssertDecision<Decision.Wait>(ReasonId.ReplayPaused);
        paused
            .Copy()
            .WithPeer("c", DefaultLsn, paused: true)
            .AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);
        paused
            .Copy()
            .WithPeer("c", DefaultLsn - 1)
            .AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);
    }

    [Fact]
    public void IgnoresPriority_WhenPeerReplayIsPaused() =>
        Given
            .Replica()
            .WithLeaderLost()
            .WithUnreachablePeer("a")
            .WithPeer("c", DefaultLsn, tags: t => t with { FailoverPriority = 2 }, paused: true)
            .AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);

    [Fact]
    public void WaitsOneTtlForUnreachablePeers_WhenBehindReleasedLeader()
    {
        var behind = Given
            .Replica("c")
            .Running(inRecovery: true, DefaultLsn - 1)
            .WithLeaderLost(LockEndCause.Released)
            .WithPeer("b", DefaultLsn - 2);
        behind.WithUnreachablePeer("a").AssertDecision<Decision.Wait>(ReasonId.BehindReleasedLeader);
        behind
            .WithUnreachablePeer("a", PeerFailure.NoPosition)
            .AssertDecision<Decision.Wait>(ReasonId.BehindReleasedLeader);
        // Now every peer has reported a position that is not ahead.
        behind
            .Copy()
            .WithPeer("a", DefaultLsn - 1)
            .AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);
        var ttl = behind.Build().Settings.Ttl;
        behind
            .WithState(s => s.With(new() { Loss = s.Dcs.Loss! with { At = Given.Now - ttl } }))
            .AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);
        // The time counts from when the DCS accepts writes again.
        behind
            .WithState(s => s with { Dcs = s.Dcs.WithLockRefused(Given.Now - (ttl / 2)) })
            .AssertDecision<Decision.Wait>(ReasonId.BehindReleasedLeader);
    }

    /// <summary>
    /// If all certificates expire together, a lagging replica cannot poll the members that are ahead. It therefore
    /// waits, so that one of those members can acquire the lock first.
    /// </summary>
    [Fact]
    public void WaitsOneTtl_WhenPeerHasTlsError()
    {
        var given = Given
            .Replica()
            .WithLeaderLost()
            .WithUnreachablePeer("a")
            .WithUnreachablePeer("c", PeerFailure.TlsFailed);
        var wait = given.AssertDecision<Decision.Wait>(ReasonId.PeerTlsFailed);
        Assert.Equal(
            ("c", Given.Now + given.Build().Settings.Ttl),
            (wait.Reason.Facts.Node.Value, wait.Reason.Facts.Deadline)
        );

        // Repeated polls do not extend the wait.
        var ttl = given.Build().Settings.Ttl;
        given
            .WithState(s => s.With(new() { TlsFailedSince = Given.Now - ttl }))
            .WithUnreachablePeer("c", PeerFailure.TlsFailed)
            .AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);
    }

    /// <summary>
    /// A candidate within the lag limit can still be behind the old leader, and then yields to the old leader. If the
    /// old leader also yielded, neither would acquire the lock.
    /// </summary>
    [Fact]
    public void OldLeaderYieldsOnlyToPeerWithAsMuchWal()
    {
        var given = Given
            .Replica("a")
            .WithFailoverRequest("a", "")
            .WithLeaderLost(LockEndCause.Expired)
            .WithUnreachablePeer("c")
            .WithState(s => s.With(new() { RenewAt = default }));
        given.WithPeer("b", DefaultLsn).AssertDecision<Decision.Wait>(ReasonId.YieldingToRequestedCandidate);
        given.WithPeer("b", DefaultLsn - 1).AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);
    }

    [Fact]
    public void SynchronousStandbyYieldsForOneTtl_WhenManualFailoverNamesAsynchronousOne()
    {
        var given = Given
            .Replica("c")
            .WithSyncStandbys(quorum: 0, "c")
            .WithFailoverRequest("", "b")
            .WithLeaderLost(LockEndCause.Released)
            .WithUnreachablePeer("a");
        var oneTtlAgo = Given.Now - TimeSpan.FromSeconds(30);

        given.AssertDecision<Decision.PollPeers>(ReasonId.PollingPeers);
        given.WithPeer("b", DefaultLsn).AssertDecision<Decision.Wait>(ReasonId.YieldingToRequestedCandidate);
        given.WithUnreachablePeer("b").AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);
        given
            .WithPeer("b", DefaultLsn)
            .WithState(s => s.With(new() { RegisteredSince = oneTtlAgo, Loss = s.Dcs.Loss! with { At = oneTtlAgo } }))
            .AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);
    }

    [Fact]
    public void ComparesTimelines_OnlyWhenCheckTimelineIsOn()
    {
        var behind = Given
            .Replica()
            .WithLeaderLost()
            .WithUnreachablePeer("a")
            .WithUnreachablePeer("c")
            .WithCluster(c => c with { History = [new(new(4), new(1), "", null, null)] });
        behind.AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);
        behind
            .WithSettings(s => s with { CheckTimeline = true })
            .AssertDecision<Decision.Wait>(ReasonId.TimelineBehind);
    }

    [Fact]
    public void LimitsPromotionToFencingDeadline() // Invariant S3
    {
        var given = Given.Replica().WithLeader("b").WithLease(TimeSpan.Zero).WithReservedTimeline();
        Assert.Equal(
            given.Build().Authority.FenceAt,
            given.AssertStartsJob<JobSpec.Promote>(ReasonId.Promoting).Deadline
        );
    }
}
