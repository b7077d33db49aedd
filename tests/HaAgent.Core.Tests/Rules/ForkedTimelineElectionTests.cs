using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Repair;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules;

/// <summary>
/// Tests elections after timeline 2 has forked from timeline 1. WAL on timeline 1 beyond the fork is an abandoned
/// branch, so a higher LSN there must not win.
/// </summary>
public class ForkedTimelineElectionTests
{
    private static readonly HistoryLine Fork = new(new(1), new(0x4000000), "", null, null);

    private static Given AfterFork(uint timeline, ulong position) =>
        Given
            .Replica()
            .WithLeaderLost(leader: "a")
            .WithUnreachablePeer("a")
            .WithPeer("c", 0x4800000, timeline: 2)
            // Lag is irrelevant to these tests.
            .WithSettings(s => s with { MaximumLagOnFailover = new(long.MaxValue) })
            .WithCluster(c =>
                c with
                {
                    History = [Fork],
                    Members =
                    [
                        Given.CreateMember("b", PostgresRole.Replica),
                        Given.CreateMember("c", PostgresRole.Replica),
                    ],
                }
            )
            .With(view =>
                view with
                {
                    Postgres = view.Postgres with
                    {
                        Sql = ((SqlReading.Answered)view.Postgres.Sql) with
                        {
                            Timeline = new(timeline),
                            Received = new(position),
                            Replayed = new(position),
                        },
                    },
                }
            );

    [Theory]
    [InlineData(1u, 0x5000000ul, ReasonId.PeerIsAhead)] // A higher LSN, but on the abandoned branch.
    [InlineData(1u, 0x3000000ul, ReasonId.PeerIsAhead)] // A lower LSN.
    [InlineData(2u, 0x5000000ul, ReasonId.AcquiringAsBestCandidate)]
    public void Loses_WhenOnAbandonedBranch(uint timeline, ulong position, ReasonId reason) =>
        Assert.Equal(reason, Decider.Decide(AfterFork(timeline, position)).Decision.Reason.Id);

    /// <summary>Timeline 2 has ended too, at 0x4800000. Of each pair of positions, exactly one must yield.</summary>
    [Theory]
    [InlineData(1u, 0x5000000ul, 1u, 0x3000000ul)] // The loser has not reached the switch point.
    [InlineData(1u, 0x4000000ul, 1u, 0x5000000ul)] // The winner ends exactly at the switch point.
    [InlineData(2u, 0x4900000ul, 1u, 0x5000000ul)] // Both branches are abandoned, the winner's one later.
    public void RanksAbandonedBranch_BelowItsSwitchPoint(uint timeline, ulong winner, uint loserTimeline, ulong loser)
    {
        static ReasonId Decide(uint timeline, ulong position, uint peerTimeline, ulong peerPosition) =>
            Decider
                .Decide(
                    AfterFork(timeline, position)
                        .WithPeer("c", peerPosition, timeline: peerTimeline)
                        .WithCluster(c => c with { History = [Fork, new(new(2), new(0x4800000), "", null, null)] })
                )
                .Decision.Reason.Id;

        Assert.Equal(ReasonId.AcquiringAsBestCandidate, Decide(timeline, winner, loserTimeline, loser));
        Assert.Equal(ReasonId.PeerIsAhead, Decide(loserTimeline, loser, timeline, winner));
    }

    /// <summary>
    /// Builds an election after a promotion to timeline 2 whose leader was lost before writing <c>/history</c>.
    /// </summary>
    private static Given AfterUnrecordedFork(uint timeline, ulong position, uint primaryTimeline, uint peerTimeline) =>
        AfterFork(timeline, position)
            .WithPeer("c", 0x4800000, timeline: peerTimeline)
            .WithCluster(c => c with { History = [] })
            .WithState(s => s.With(new() { LocalPrimaryTimeline = new(primaryTimeline) }));

    [Fact]
    public void FormerPrimaryYields_WhenPromotionWasNotRecorded() =>
        Assert.Equal(
            ReasonId.PeerIsAhead,
            Decider.Decide(AfterUnrecordedFork(1, 0x5000000, primaryTimeline: 1, peerTimeline: 2)).Decision.Reason.Id
        );

    [Fact]
    public void StopsYieldingToUnrecordedTimeline_AfterOneTtl() =>
        Assert.Equal(
            ReasonId.AcquiringAsBestCandidate,
            Decider
                .Decide(
                    AfterUnrecordedFork(1, 0x5000000, primaryTimeline: 1, peerTimeline: 2)
                        .WithState(s =>
                            s.With(new() { Loss = s.Dcs.Loss! with { At = Given.Now - TimeSpan.FromSeconds(30) } })
                        )
                )
                .Decision.Reason.Id
        );

    [Fact]
    public void DoesNotYield_WhenPeerWasAlreadyOnOtherTimeline() =>
        Assert.Equal(
            ReasonId.AcquiringAsBestCandidate,
            Decider
                .Decide(
                    AfterUnrecordedFork(1, 0x5000000, primaryTimeline: 1, peerTimeline: 2)
                        .WithLeaderLost(leader: "b")
                        .WithUnreachablePeer("a")
                        .With(view =>
                            view with
                            {
                                State = view.State.With(
                                    new()
                                    {
                                        LastWithLeader = view.Cluster! with
                                        {
                                            Members =
                                            [
                                                Given.CreateMember("c", PostgresRole.Replica) with
                                                {
                                                    Timeline = new(2),
                                                },
                                            ],
                                        },
                                    }
                                ),
                            }
                        )
                )
                .Decision.Reason.Id
        );

    /// <summary>
    /// The replica never streamed from the last leader and has not run its divergence check, so it may be on the
    /// abandoned branch.
    /// </summary>
    [Fact]
    public void ReplicaYields_WhenDivergenceCheckWasDue() =>
        Assert.Equal(
            ReasonId.PeerIsAhead,
            Decider
                .Decide(
                    AfterUnrecordedFork(1, 0x5000000, primaryTimeline: 0, peerTimeline: 2)
                        .WithState(s => s.With(new() { Rewind = RewindState.CheckDue }))
                )
                .Decision.Reason.Id
        );

    [Fact]
    public void ComparesLsns_BetweenOrdinaryReplicas() =>
        Assert.Equal(
            ReasonId.AcquiringAsBestCandidate,
            Decider.Decide(AfterUnrecordedFork(1, 0x5000000, primaryTimeline: 0, peerTimeline: 2)).Decision.Reason.Id
        );

    [Fact]
    public void ReplicaYields_WhenLastLeadersLeaseExpiredDuringPromotion()
    {
        var given = AfterUnrecordedFork(1, 0x5000000, primaryTimeline: 0, peerTimeline: 2)
            .WithState(s =>
                s.With(
                    new()
                    {
                        LastWithLeader = s.Dcs.LastWithLeader! with
                        {
                            Members =
                            [
                                Given.CreateMember("a", PostgresRole.Replica),
                                Given.CreateMember("c", PostgresRole.Replica),
                            ],
                        },
                    }
                )
            );
        Assert.Equal(ReasonId.PeerIsAhead, Decider.Decide(given).Decision.Reason.Id);
        Assert.True(AbandonedBranch.ExcludesThisNode(given));
    }

    [Fact]
    public void WithholdsPosition_WhenNodeWillNotLead()
    {
        Assert.True(
            AbandonedBranch.ExcludesThisNode(AfterUnrecordedFork(1, 0x5000000, primaryTimeline: 1, peerTimeline: 2))
        );
        Assert.False(
            AbandonedBranch.ExcludesThisNode(AfterUnrecordedFork(1, 0x5000000, primaryTimeline: 0, peerTimeline: 2))
        );
        Assert.True(
            AbandonedBranch.ExcludesThisNode(
                Given.Replica().WithLeaderLost().WithState(s => s.With(new() { Rewind = RewindState.Failed }))
            )
        );
        Assert.False(
            AbandonedBranch.ExcludesThisNode(
                Given.Replica().WithState(s => s.With(new() { Rewind = RewindState.Failed }))
            )
        ); // The cluster has a leader, so there is no election.
    }

    [Fact]
    public void DoesNotYield_WhenPeerIsOnAbandonedBranch() =>
        Assert.Equal(
            ReasonId.AcquiringAsBestCandidate,
            Decider.Decide(AfterFork(2, 0x4900000).WithPeer("c", 0x5000000, timeline: 1)).Decision.Reason.Id
        );

    [Fact]
    public void ComparesLsns_WhenAllAreOnAbandonedBranch() =>
        Assert.Equal(
            ReasonId.AcquiringAsBestCandidate,
            Decider.Decide(AfterFork(1, 0x5000001).WithPeer("c", 0x5000000, timeline: 1)).Decision.Reason.Id
        );
}
