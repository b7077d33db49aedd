using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests.Loop;

/// <summary>
/// A replica on a different timeline than its leader runs one divergence check per leader and timeline.
/// </summary>
public class A_comparison_of_timelines
{
    private static readonly NodeState Fresh = ((NodeView)Given.Replica()).State;

    [Theory]
    [InlineData(1, 2)]
    [InlineData(3, 2)]
    public void Is_due_on_another_timeline_than_the_leader_publishes(uint own, uint published) =>
        Assert.Equal(RewindState.CheckDue, Seen(Fresh, own, published).Lineage.State);

    [Fact]
    public void Is_due_after_a_rewind_too() =>
        Assert.Equal(
            RewindState.CheckDue,
            Seen(Fresh.With(new() { Rewind = RewindState.Done }), own: 1, published: 2).Lineage.State
        );

    [Fact]
    public void Is_made_once_per_leader_and_timeline()
    {
        var judged = Judged(Seen(Fresh, own: 1, published: 2), leaderTold: 2);
        Assert.Equal(RewindState.Idle, judged.Lineage.State);

        Assert.Equal(RewindState.Idle, Seen(judged, own: 1, published: 2).Lineage.State);
        Assert.Equal(RewindState.CheckDue, Seen(judged, own: 1, published: 3).Lineage.State);
        Assert.Equal(RewindState.CheckDue, Seen(judged, own: 1, published: 2, leader: "c").Lineage.State);
    }

    [Fact]
    public void Is_not_made_again_and_again_while_the_store_is_behind_what_the_leader_told()
    {
        var judged = Judged(Seen(Fresh, own: 3, published: 2), leaderTold: 3);
        Assert.Equal(RewindState.Idle, judged.Lineage.State);

        var still = Seen(Seen(judged, own: 3, published: 2), own: 3, published: 2);

        Assert.Equal(RewindState.Idle, still.Lineage.State);
        Assert.Equal(RewindState.Idle, Seen(still, own: 3, published: 3).Lineage.State);
    }

    [Fact]
    public void Is_not_made_again_and_again_while_the_store_shows_the_own_timeline_and_the_leader_is_on_the_next()
    {
        var judged = Judged(Seen(Fresh, own: 3, published: 3), leaderTold: 4);

        var still = Seen(Seen(judged, own: 3, published: 3), own: 3, published: 3);

        Assert.Equal(RewindState.Idle, still.Lineage.State);
        Assert.Equal(RewindState.Idle, Seen(still, own: 3, published: 4).Lineage.State);
        Assert.Equal(RewindState.CheckDue, Seen(still, own: 3, published: 5).Lineage.State);
    }

    [Fact]
    public void Holds_for_the_timeline_that_the_leader_told_when_the_store_comes_to_publish_it()
    {
        var judged = Judged(Seen(Fresh, own: 1, published: 2), leaderTold: 3);

        Assert.Equal(RewindState.Idle, Seen(judged, own: 1, published: 3).Lineage.State);
        Assert.Equal(RewindState.CheckDue, Seen(judged, own: 1, published: 4).Lineage.State);
    }

    [Fact]
    public void Is_made_again_after_the_timelines_agreed_in_between()
    {
        var judged = Judged(Seen(Fresh, own: 1, published: 2), leaderTold: 2);

        var agreed = Seen(judged, own: 2, published: 2);

        Assert.Equal(RewindState.Idle, agreed.Lineage.State);
        Assert.Equal(RewindState.CheckDue, Seen(agreed, own: 1, published: 2).Lineage.State);
    }

    [Fact]
    public void Is_not_forgotten_while_a_timeline_is_not_known()
    {
        var judged = Judged(Seen(Fresh, own: 1, published: 2), leaderTold: 2);

        Assert.Equal(RewindState.Idle, Seen(Seen(judged, own: 1, published: 0), own: 1, published: 2).Lineage.State);
        Assert.Equal(RewindState.Idle, Seen(Seen(judged, own: 0, published: 2), own: 1, published: 2).Lineage.State);
        Assert.Equal(RewindState.Idle, Seen(Seen(judged, own: 0, published: 0), own: 1, published: 2).Lineage.State);
    }

    [Fact]
    public void Is_not_due_while_a_timeline_is_not_known()
    {
        Assert.Equal(RewindState.Idle, Seen(Fresh, own: 1, published: 0).Lineage.State);
        Assert.Equal(RewindState.Idle, Seen(Fresh, own: 0, published: 2).Lineage.State);
        Assert.Equal(RewindState.Idle, After.Readings(On(own: 1, published: 2).StartingUp()).Lineage.State);
    }

    [Fact]
    public void Is_not_due_with_a_leader_that_is_no_primary_yet() =>
        Assert.Equal(
            RewindState.Idle,
            After.Readings(On(own: 1, published: 2).Store(Publishing("a", 2, role: "replica"))).Lineage.State
        );

    [Fact]
    public void Is_not_due_with_oneself() =>
        Assert.Equal(RewindState.Idle, Seen(Fresh, own: 1, published: 2, leader: "b").Lineage.State);

    [Fact]
    public void Does_not_take_back_what_is_known_already() =>
        Assert.Equal(
            RewindState.Needed,
            Seen(Fresh.With(new() { Rewind = RewindState.Needed }), own: 1, published: 2).Lineage.State
        );

    /// <summary>
    /// The rewind may have failed for a reason other than divergence. After a timeline collision, however, streaming
    /// proves nothing.
    /// </summary>
    [Theory]
    [InlineData(false, RewindState.CheckDue)]
    [InlineData(true, RewindState.Failed)]
    public void Is_due_again_when_a_replica_streams_whose_rewind_failed(bool hasTwin, RewindState after) =>
        Assert.Equal(
            after,
            Seen(
                Fresh.With(new() { Rewind = RewindState.Failed, HasTwinTimeline = hasTwin }),
                own: 1,
                published: 2
            ).Lineage.State
        );

    [Fact]
    public void That_told_nothing_stays_due()
    {
        var facts = Facts(leaderTold: 2) with { Unknown = "the leader did not answer" };

        var after = Ended(Seen(Fresh, own: 1, published: 2), facts);

        Assert.Equal(RewindState.CheckDue, after.Lineage.State);
        Assert.Equal(default, after.Lineage.Judged);
    }

    /// <summary>Returns the state after one observation. Timeline 0 means unknown.</summary>
    private static NodeState Seen(NodeState state, uint own, uint published, string leader = "a") =>
        After.Readings(On(own, published, leader).State(_ => state));

    private static Given On(uint own, uint published, string leader = "a") =>
        Given
            .Replica()
            .With(v => v with { Postgres = v.Postgres with { Sql = v.Sql()! with { Timeline = new(own) } } })
            .Store(Publishing(leader, published))
            .LeadBy(leader);

    private static Func<ClusterState, ClusterState> Publishing(string leader, uint timeline, string role = "primary") =>
        cluster =>
            cluster with
            {
                Members =
                [
                    .. cluster.Members.Where(member => member.Name.Value != leader),
                    Given.Member(leader, role) with
                    {
                        Timeline = new(timeline),
                    },
                ],
            };

    /// <summary>Returns the state after a check that found no divergence.</summary>
    private static NodeState Judged(NodeState state, uint leaderTold) => Ended(state, Facts(leaderTold));

    private static NodeState Ended(NodeState state, DivergenceFacts facts) =>
        After.Job(
            state,
            HaSettings.Default,
            new JobSpec.Compare(new(new("a"), "postgres://10.0.0.1:5432/a")),
            new JobResult.Compared(facts),
            Given.Now
        );

    private static DivergenceFacts Facts(uint leaderTold) =>
        new()
        {
            LeaderTimeline = new(leaderTold),
            Local = new(new(leaderTold), Given.Here),
            LocalInRecovery = true,
        };
}
