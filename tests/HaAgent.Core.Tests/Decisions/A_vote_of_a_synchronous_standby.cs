using HaAgent.Core.Loop;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Tests.Decisions;

/// <summary>Each commit is with one of two standbys, <c>b</c> and <c>c</c>. Their leader is lost, and <c>b</c> may lead when <c>c</c> is not ahead of it.</summary>
public class A_vote_of_a_synchronous_standby
{
    private const ulong Here = 0x5000000;

    [Theory]
    [InlineData(1u, Here, 1u, Here, true)]
    [InlineData(1u, Here, 1u, Here + 1, false)]
    [InlineData(1u, Here, 2u, Here - 1, false)] // it was there when a later leader took writes, which this one never saw
    [InlineData(2u, Here, 1u, Here + 1, true)] // what it has more was written beside that leader, and promised to nobody
    [InlineData(1u, Here, 0u, Here, false)] // it cannot tell on which timeline it is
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

    /// <summary>Its agent stood still before it could write its name into <c>/sync</c>.</summary>
    [Theory]
    [InlineData("b", 2u, 2u, true)]
    [InlineData("b", 2u, 3u, false)] // another has been promoted since
    [InlineData("a", 2u, 2u, false)] // another was the last leader
    [InlineData("b", 1u, 2u, false)] // it wrote long ago, and has streamed since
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

    /// <summary><c>/sync</c> names <c>a</c> as the leader, and <c>a</c> is a replica with more WAL now.</summary>
    [Fact]
    public void Does_not_pass_over_a_former_leader_that_has_followed_a_later_one()
    {
        static Given After(string lost) => Election(1, Here).Loss(leader: lost).Says("a", Here + 1).Says("c", Here);
        After(lost: "a").MustDecide<Decision.RaceForLease>(ReasonId.Healthiest);
        After(lost: "c").MustDecide<Decision.Wait>(ReasonId.AnotherIsAhead);
    }

    /// <summary>The leader of timeline 2 was lost before it wrote <c>/sync</c> or its history. Who is on timeline 1 gets no vote from <c>b</c>, so <c>b</c> has to lead.</summary>
    [Theory]
    [InlineData("a", "c", 1u, true)]
    [InlineData("c", "a", 2u, true)]
    [InlineData("c", "a", 1u, false)] // no leader has taken that number: b was promoted by hand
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
            .With(v =>
            {
                var sql = (SqlReading.Answered)v.Postgres.Sql with
                {
                    Timeline = new(timeline),
                    Received = new(position),
                    Replayed = new(position),
                    ReplicationState = null,
                };
                return v with { Postgres = v.Postgres with { Sql = change?.Invoke(sql) ?? sql } };
            });
}
