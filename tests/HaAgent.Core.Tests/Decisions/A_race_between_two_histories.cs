using HaAgent.Core.Cluster;
using HaAgent.Core.Loop;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Tests.Decisions;

public class A_race_between_two_histories
{
    private static readonly HistoryLine Fork = new(new(1), new(0x4000000), "", null, null);

    private static Given After(uint timeline, ulong position) =>
        Given
            .Replica()
            .Loss(leader: "a")
            .SaysNothing("a")
            .Says("c", 0x4800000, timeline: 2)
            // Lag is irrelevant to these tests.
            .Settings(s => s with { MaximumLagOnFailover = new(long.MaxValue) })
            .Store(c =>
                c with
                {
                    History = [Fork],
                    Members = [Given.Member("b", "replica"), Given.Member("c", "replica")],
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
    [InlineData(1u, 0x5000000ul, ReasonId.AnotherIsAhead)] // A higher LSN, but on the abandoned branch.
    [InlineData(1u, 0x3000000ul, ReasonId.AnotherIsAhead)] // A lower LSN.
    [InlineData(2u, 0x5000000ul, ReasonId.Healthiest)]
    public void Is_lost_by_who_has_left_the_clusters(uint timeline, ulong position, ReasonId reason) =>
        Assert.Equal(reason, Decider.Decide(After(timeline, position)).Decision.Reason.Id);

    /// <summary>
    /// Builds an election in which the leader of timeline 2 was lost before it could write <c>/history</c>.
    /// </summary>
    private static Given BeforeItIsWritten(uint timeline, ulong position, uint wroteOn, uint theirs) =>
        After(timeline, position)
            .Says("c", 0x4800000, timeline: theirs)
            .Store(c => c with { History = [] })
            .State(s => s.With(new() { WroteOn = new(wroteOn) }));

    [Fact]
    public void Is_lost_by_a_former_primary_to_who_went_on_though_nobody_wrote_that_down() =>
        Assert.Equal(
            ReasonId.AnotherIsAhead,
            Decider.Decide(BeforeItIsWritten(1, 0x5000000, wroteOn: 1, theirs: 2)).Decision.Reason.Id
        );

    [Fact]
    public void Is_not_left_to_who_may_have_been_promoted_by_hand_for_longer_than_a_lease() =>
        Assert.Equal(
            ReasonId.Healthiest,
            Decider
                .Decide(
                    BeforeItIsWritten(1, 0x5000000, wroteOn: 1, theirs: 2)
                        .State(s =>
                            s.With(new() { Loss = s.Store.Loss! with { At = Given.Now - TimeSpan.FromSeconds(30) } })
                        )
                )
                .Decision.Reason.Id
        );

    [Fact]
    public void Is_not_left_to_who_was_on_another_timeline_before_already() =>
        Assert.Equal(
            ReasonId.Healthiest,
            Decider
                .Decide(
                    BeforeItIsWritten(1, 0x5000000, wroteOn: 1, theirs: 2)
                        .Loss(leader: "b")
                        .SaysNothing("a")
                        .With(view =>
                            view with
                            {
                                State = view.State.With(
                                    new()
                                    {
                                        LastLed = view.Cluster! with
                                        {
                                            Members = [Given.Member("c", "replica") with { Timeline = new(2) }],
                                        },
                                    }
                                ),
                            }
                        )
                )
                .Decision.Reason.Id
        );

    /// <summary>The replica never streamed from the last leader, and its divergence check did not run.</summary>
    [Fact]
    public void Is_lost_by_a_replica_whose_history_was_in_doubt_when_the_leader_was_lost() =>
        Assert.Equal(
            ReasonId.AnotherIsAhead,
            Decider
                .Decide(
                    BeforeItIsWritten(1, 0x5000000, wroteOn: 0, theirs: 2)
                        .State(s => s.With(new() { Rewind = RewindState.CheckDue }))
                )
                .Decision.Reason.Id
        );

    [Fact]
    public void Is_decided_by_positions_among_replicas() =>
        Assert.Equal(
            ReasonId.Healthiest,
            Decider.Decide(BeforeItIsWritten(1, 0x5000000, wroteOn: 0, theirs: 2)).Decision.Reason.Id
        );

    [Fact]
    public void Is_lost_by_a_replica_too_when_the_last_leader_had_no_time_to_say_that_it_was_promoted()
    {
        var given = BeforeItIsWritten(1, 0x5000000, wroteOn: 0, theirs: 2)
            .State(s =>
                s.With(
                    new()
                    {
                        LastLed = s.Store.LastLed! with
                        {
                            Members = [Given.Member("a", "replica"), Given.Member("c", "replica")],
                        },
                    }
                )
            );
        Assert.Equal(ReasonId.AnotherIsAhead, Decider.Decide(given).Decision.Reason.Id);
        Assert.True(AbandonedBranch.MustNotBeWaitedFor(given));
    }

    [Fact]
    public void Is_waited_for_by_nobody_that_leaves_it_to_others()
    {
        Assert.True(AbandonedBranch.MustNotBeWaitedFor(BeforeItIsWritten(1, 0x5000000, wroteOn: 1, theirs: 2)));
        Assert.False(AbandonedBranch.MustNotBeWaitedFor(BeforeItIsWritten(1, 0x5000000, wroteOn: 0, theirs: 2)));
        Assert.True(
            AbandonedBranch.MustNotBeWaitedFor(
                Given.Replica().Loss().State(s => s.With(new() { Rewind = RewindState.Failed }))
            )
        );
        Assert.False(
            AbandonedBranch.MustNotBeWaitedFor(
                Given.Replica().State(s => s.With(new() { Rewind = RewindState.Failed }))
            )
        ); // The cluster has a leader.
    }

    [Fact]
    public void Does_not_wait_for_who_has_left_it() =>
        Assert.Equal(
            ReasonId.Healthiest,
            Decider.Decide(After(2, 0x4900000).Says("c", 0x5000000, timeline: 1)).Decision.Reason.Id
        );

    [Fact]
    public void Is_run_as_ever_when_all_have_left_it() =>
        Assert.Equal(
            ReasonId.Healthiest,
            Decider.Decide(After(1, 0x5000001).Says("c", 0x5000000, timeline: 1)).Decision.Reason.Id
        );
}
