using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests.Decisions;

/// <summary>Tests that a promotion uses a timeline ID that no member has used (invariant S7).</summary>
public class The_next_timeline
{
    private static Given Winner() => Given.Replica().LeadBy("b").WithLease(TimeSpan.Zero);

    [Fact]
    public void Follows_the_own_one_where_nobody_knows_of_another() => Reserves(2, Winner());

    [Fact]
    public void Follows_the_one_that_a_dead_leader_had_reserved() =>
        Reserves(3, Winner().Store(c => c with { Timelines = c.Timelines with { Highest = new(2) } }));

    [Fact]
    public void Follows_the_one_that_the_history_tells() =>
        Reserves(4, Winner().Store(c => c with { History = [new(new(2), new(1), "", null, "c")] }));

    [Fact]
    // For example, a Patroni leader, which reserves no ID.
    public void Follows_the_one_that_a_member_was_on_which_is_gone() =>
        Reserves(
            8,
            Winner()
                .State(s =>
                    s.With(
                        new()
                        {
                            LastLed = s.Store.LastLed! with
                            {
                                Members = [Given.Member("c", "primary") with { Timeline = new(7) }],
                            },
                        }
                    )
                )
        );

    [Fact]
    public void Follows_the_one_that_a_peer_has_told() => Reserves(6, Winner().Says("c", 0x4000000, timeline: 5));

    [Fact]
    public void Is_reserved_anew_when_another_has_reserved_one_since() =>
        Reserves(
            4,
            Winner().WithReservedTimeline(2).Store(c => c with { Timelines = c.Timelines with { Highest = new(3) } })
        );

    [Fact]
    public void Is_reserved_anew_when_the_store_has_forgotten_it() =>
        Reserves(2, Winner().WithReservedTimeline(2).Store(c => c with { Timelines = TimelineNumbers.None }));

    [Fact]
    public void Is_taken_unreserved_when_the_store_has_denied_the_key_for_a_loop_wait()
    {
        var given = Winner().Says("c", 0x4000000, timeline: 5).State(s => Denied(Denied(s, ago: 10), ago: 0));
        // A single denial may be temporary.
        Winner().State(s => Denied(s, ago: 10)).MustDecide<Decision.ReserveTimeline>(ReasonId.TimelineReserved);

        var promote = Assert.IsType<JobSpec.Promote>(
            given.MustDecide<Decision.StartJob>(ReasonId.PromoteWonTheLease).Job
        );

        Assert.Equal(new Timeline(6), promote.Next);
    }

    private static NodeState Denied(NodeState state, int ago) =>
        state.After(
            new TimelineAnswered(
                new(2),
                WriteOutcome.Denied,
                HaSettings.Default.LoopWait,
                Given.Now - TimeSpan.FromSeconds(ago)
            )
        );

    private static void Reserves(uint number, Given given) =>
        Assert.Equal(new Timeline(number), given.MustDecide<Decision.ReserveTimeline>(ReasonId.TimelineReserved).Next);
}
