using HaAgent.Core.Loop;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Tests.Decisions;

/// <summary>
/// Tests elections in quorum mode, in which every commit is on at least one of the standbys b and c. After the loss of
/// the leader, b may lead only if c is not ahead of it.
/// </summary>
public class A_vote_of_a_synchronous_standby
{
    private const ulong Here = 0x5000000;

    [Theory]
    [InlineData(1u, Here, 1u, Here, true)]
    [InlineData(1u, Here, 1u, Here + 1, false)]
    [InlineData(1u, Here, 2u, Here - 1, false)] // The peer has commits of a later leader.
    [InlineData(2u, Here, 1u, Here + 1, true)] // The peer's additional WAL is on an abandoned branch.
    [InlineData(1u, Here, 0u, Here, false)] // The peer's timeline is unknown.
    public void Counts_within_one_history(uint mine, ulong position, uint theirs, ulong theirPosition, bool counts) =>
        Assert.Equal(counts, HasAll(Election(mine, position).Says("c", theirPosition, timeline: theirs)));

    [Fact]
    public void Does_not_count_while_it_replays_its_own_WAL_and_has_more_than_it_tells() =>
        Assert.False(
            HasAll(Election(1, Here).Says("c", Here - 1, change: answer => answer with { ReplaysOwnWal = true }))
        );

    [Fact]
    public void Does_not_count_across_timelines_while_the_last_record_may_be_of_another() =>
        Assert.All(
            [
                Election(2, Here).Says("c", Here + 1, change: answer => answer with { HasMoreToReplay = true }),
                Election(2, Here, sql => sql with { ReplicationState = "streaming" }).Says("c", Here + 1),
                Election(2, Here, sql => sql with { ReplaysOwnWal = true }).Says("c", Here + 1),
                Election(2, Here, sql => sql with { Replayed = new(Here - 1) }).Says("c", Here + 1),
            ],
            election => Assert.False(HasAll(election))
        );

    /// <summary>The last leader's agent failed before it could write its name to <c>/sync</c>.</summary>
    [Theory]
    [InlineData("b", 2u, 2u, true)]
    [InlineData("b", 2u, 3u, false)] // Another member has been promoted since.
    [InlineData("a", 2u, 2u, false)] // Another member was the last leader.
    [InlineData("b", 1u, 2u, false)] // This node was primary on an older timeline.
    public void Is_not_needed_by_who_led_last(string lastLeader, uint wroteOn, uint highest, bool leads) =>
        Assert.Equal(
            leads,
            HasAll(
                Election(2, Here)
                    .Loss(leader: lastLeader)
                    .SaysNothing("c")
                    .State(s => s.With(new() { WroteOn = new(wroteOn) }))
                    .Store(c => c with { Timelines = c.Timelines with { Highest = new(highest) } })
            )
        );

    /// <summary><c>/sync</c> names a as the leader, but a is now a replica with more WAL.</summary>
    [Fact]
    public void Does_not_pass_over_a_former_leader_that_has_followed_a_later_one()
    {
        static Given After(string lost) => Election(1, Here).Loss(leader: lost).Says("a", Here + 1).Says("c", Here);
        After(lost: "a").MustDecide<Decision.RaceForLease>(ReasonId.Healthiest);
        After(lost: "c").MustDecide<Decision.Wait>(ReasonId.AnotherIsAhead);
    }

    /// <summary>
    /// The leader of timeline 2 was lost before it wrote <c>/sync</c> or <c>/history</c>. A member on timeline 1 gets
    /// no vote from b, so b must lead.
    /// </summary>
    [Theory]
    [InlineData("a", "c", 1u, true)]
    [InlineData("c", "a", 2u, true)]
    [InlineData("c", "a", 1u, false)] // No leader reserved timeline 2, so b was promoted by hand.
    public void Does_not_wait_for_a_longer_branch_of_an_older_timeline(
        string longer,
        string lost,
        uint highest,
        bool leads
    ) =>
        Assert.Equal(
            leads,
            Decider
                .Decide(
                    Election(2, Here)
                        .Loss(leader: lost)
                        .SaysNothing(lost)
                        .Says(longer, Here + 1)
                        .Store(c => c with { Timelines = c.Timelines with { Highest = new(highest) } })
                )
                .Decision is Decision.RaceForLease
        );

    private static bool HasAll(Given election) => SyncElection.VotesMissing(election) == 0;

    private static Given Election(
        uint timeline,
        ulong position,
        Func<SqlReading.Answered, SqlReading.Answered>? change = null
    ) =>
        Given
            .Replica()
            .Synchronous(quorum: 1, "b", "c")
            .Loss()
            .SaysNothing("a")
            .With(view =>
            {
                var sql = (SqlReading.Answered)view.Postgres.Sql with
                {
                    Timeline = new(timeline),
                    Received = new(position),
                    Replayed = new(position),
                    ReplicationState = null,
                };
                return view with { Postgres = view.Postgres with { Sql = change?.Invoke(sql) ?? sql } };
            });
}
