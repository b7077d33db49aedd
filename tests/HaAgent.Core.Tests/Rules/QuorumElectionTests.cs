using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules;

/// <summary>
/// Tests elections in quorum mode, in which every commit is on at least one of the standbys <c>b</c> and <c>c</c>.
/// After the loss of the leader, the local node <c>b</c> needs the vote of <c>c</c>. A peer's response counts as a vote
/// if the peer is not ahead.
/// </summary>
public class QuorumElectionTests
{
    private const ulong DefaultLsn = 0x5000000;

    [Theory]
    [InlineData(1u, DefaultLsn, 1u, DefaultLsn, true)]
    [InlineData(1u, DefaultLsn, 1u, DefaultLsn + 1, false)]
    [InlineData(1u, DefaultLsn, 2u, DefaultLsn - 1, false)] // The peer has commits of a later leader.
    [InlineData(2u, DefaultLsn, 1u, DefaultLsn + 1, true)] // The peer's additional WAL is on an abandoned branch.
    [InlineData(1u, DefaultLsn, 0u, DefaultLsn, false)] // The peer's timeline is unknown.
    public void CountsVote_OnlyWhenPeerIsNotAhead(
        uint localTimeline,
        ulong position,
        uint peerTimeline,
        ulong peerPosition,
        bool counts
    ) =>
        Assert.Equal(
            counts,
            HasQuorum(Election(localTimeline, position).WithPeer("c", peerPosition, timeline: peerTimeline))
        );

    /// <summary>Timeline 1 ended at <see cref="DefaultLsn"/>, and its WAL up to there has commits to keep.</summary>
    [Theory]
    [InlineData(DefaultLsn, DefaultLsn + 8, true)]
    [InlineData(DefaultLsn - 8, DefaultLsn + 8, false)]
    [InlineData(DefaultLsn + 8, DefaultLsn - 8, true)]
    [InlineData(DefaultLsn + 8, DefaultLsn, false)] // The peer wins this election.
    public void CountsAbandonedBranch_UpToItsSwitchPoint(ulong position, ulong peerPosition, bool counts) =>
        Assert.Equal(
            counts,
            HasQuorum(
                Election(1, position)
                    .WithPeer("c", peerPosition, timeline: 1)
                    .WithCluster(c => c with { History = [new(new(1), new(DefaultLsn), "", null, null)] })
            )
        );

    [Fact]
    public void IgnoresVote_WhilePeerReplaysLocalWal() =>
        Assert.False(
            HasQuorum(
                Election(1, DefaultLsn)
                    .WithPeer("c", DefaultLsn - 1, change: answer => answer with { IsReplayingLocalWal = true })
            )
        );

    [Fact]
    public void IgnoresVoteAcrossTimelines_WhenTimelineIsUncertain() =>
        Assert.All(
            [
                Election(2, DefaultLsn)
                    .WithPeer("c", DefaultLsn + 1, change: answer => answer with { HasMoreToReplay = true }),
                Election(2, DefaultLsn, sql => sql with { ReplicationState = ReplicationState.Streaming })
                    .WithPeer("c", DefaultLsn + 1),
                Election(2, DefaultLsn, sql => sql with { IsReplayingLocalWal = true }).WithPeer("c", DefaultLsn + 1),
                Election(2, DefaultLsn, sql => sql with { Replayed = new(DefaultLsn - 1) })
                    .WithPeer("c", DefaultLsn + 1),
            ],
            election => Assert.False(HasQuorum(election))
        );

    /// <summary>
    /// The last leader's agent failed before writing its name to <c>/sync</c>. That node has every acknowledged commit,
    /// so it needs no vote.
    /// </summary>
    [Theory]
    [InlineData("b", 2u, 2u, true)]
    [InlineData("b", 2u, 3u, false)] // Another member was promoted later.
    [InlineData("a", 2u, 2u, false)] // Another member was the last leader.
    [InlineData("b", 1u, 2u, false)] // This node was primary on an older timeline.
    public void NeedsNoVote_WhenNodeWasLastLeader(string lastLeader, uint primaryTimeline, uint highest, bool leads) =>
        Assert.Equal(
            leads,
            HasQuorum(
                Election(2, DefaultLsn)
                    .WithLeaderLost(leader: lastLeader)
                    .WithUnreachablePeer("c")
                    .WithState(s => s.With(new() { LocalPrimaryTimeline = new(primaryTimeline) }))
                    .WithCluster(c => c with { Timelines = c.Timelines with { Highest = new(highest) } })
            )
        );

    /// <summary>
    /// <c>/sync</c> names <c>a</c> as the leader, but <c>a</c> is now a replica with more WAL. If another member has
    /// led since then, that WAL may contain acknowledged commits.
    /// </summary>
    [Fact]
    public void YieldsToFormerLeader_WhenAnotherMemberLedAfterIt()
    {
        static Given AfterLoss(string lostLeader) =>
            Election(1, DefaultLsn)
                .WithLeaderLost(leader: lostLeader)
                .WithPeer("a", DefaultLsn + 1)
                .WithPeer("c", DefaultLsn);
        AfterLoss(lostLeader: "a").AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);
        AfterLoss(lostLeader: "c").AssertDecision<Decision.Wait>(ReasonId.PeerIsAhead);
    }

    /// <summary>
    /// The leader of timeline 2 was lost before writing <c>/sync</c> or <c>/history</c>. The local node <c>b</c> is on
    /// timeline 2, so a member on timeline 1 cannot get its vote. Therefore <c>b</c> must lead.
    /// </summary>
    [Theory]
    [InlineData("a", "c", 1u, true)]
    [InlineData("c", "a", 2u, true)]
    [InlineData("c", "a", 1u, false)] // No leader reserved timeline 2, so b was promoted by hand.
    public void DoesNotYieldToLongerBranchOfOlderTimeline(
        string longerPeer,
        string lostLeader,
        uint highest,
        bool leads
    ) =>
        Assert.Equal(
            leads,
            Decider
                .Decide(
                    Election(2, DefaultLsn)
                        .WithLeaderLost(leader: lostLeader)
                        .WithUnreachablePeer(lostLeader)
                        .WithPeer(longerPeer, DefaultLsn + 1)
                        .WithCluster(c => c with { Timelines = c.Timelines with { Highest = new(highest) } })
                )
                .Decision is Decision.AcquireLock
        );

    private static bool HasQuorum(Given election) => SyncElection.CountMissingVotes(election) == 0;

    private static Given Election(
        uint timeline,
        ulong position,
        Func<SqlReading.Answered, SqlReading.Answered>? change = null
    ) =>
        Given
            .Replica()
            .WithSyncStandbys(quorum: 1, "b", "c")
            .WithLeaderLost()
            .WithUnreachablePeer("a")
            .With(view =>
            {
                var sql = (SqlReading.Answered)view.Postgres.Sql with
                {
                    Timeline = new(timeline),
                    Received = new(position),
                    Replayed = new(position),
                    ReplicationState = ReplicationState.None,
                };
                return view with { Postgres = view.Postgres with { Sql = change?.Invoke(sql) ?? sql } };
            });
}
