using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Repair;

/// <summary>
/// Tests when a replica schedules a divergence check, which compares its WAL history with the leader's. A replica on a
/// different timeline than the leader runs one check per leader and timeline.
/// </summary>
public class DivergenceCheckSchedulingTests
{
    private static readonly NodeState Fresh = ((NodeView)Given.Replica()).State;

    [Theory]
    [InlineData(1, 2)]
    [InlineData(3, 2)]
    public void IsDue_WhenLeaderPublishesAnotherTimeline(uint local, uint published) =>
        Assert.Equal(RewindState.CheckDue, Observe(Fresh, local, published).Divergence.State);

    [Fact]
    public void IsDue_AfterStandbyFailedToStart()
    {
        var start = new JobSpec.StartReplica(Follow: null, TimeSpan.FromMinutes(1), "starting");
        var failed = new JobResult.Started(StartOutcome.Failed, "the server exited during startup");

        var state = StateAfter.Job(Fresh, HaSettings.Default, start, failed, Given.Now);

        Given.Stopped().WithState(_ => state).AssertDecision<Decision.StartJob>(ReasonId.CheckingDivergence);
    }

    [Fact]
    public void RunsOncePerLeaderAndTimeline()
    {
        var afterCheck = AfterCheck(Observe(Fresh, local: 1, published: 2), leaderTimeline: 2);
        Assert.Equal(RewindState.Idle, afterCheck.Divergence.State);

        Assert.Equal(RewindState.Idle, Observe(afterCheck, local: 1, published: 2).Divergence.State);
        Assert.Equal(RewindState.CheckDue, Observe(afterCheck, local: 1, published: 3).Divergence.State);
        Assert.Equal(RewindState.CheckDue, Observe(afterCheck, local: 1, published: 2, leader: "c").Divergence.State);
    }

    [Fact]
    public void IsNotRepeated_WhileDcsLagsBehindLeader()
    {
        var afterCheck = AfterCheck(Observe(Fresh, local: 3, published: 2), leaderTimeline: 3);
        Assert.Equal(RewindState.Idle, afterCheck.Divergence.State);

        var still = Observe(Observe(afterCheck, local: 3, published: 2), local: 3, published: 2);

        Assert.Equal(RewindState.Idle, still.Divergence.State);
        Assert.Equal(RewindState.Idle, Observe(still, local: 3, published: 3).Divergence.State);
    }

    [Fact]
    public void IsNotRepeated_WhileDcsShowsLocalTimelineAndLeaderIsOnNextTimeline()
    {
        var afterCheck = AfterCheck(Observe(Fresh, local: 3, published: 3), leaderTimeline: 4);

        var still = Observe(Observe(afterCheck, local: 3, published: 3), local: 3, published: 3);

        Assert.Equal(RewindState.Idle, still.Divergence.State);
        Assert.Equal(RewindState.Idle, Observe(still, local: 3, published: 4).Divergence.State);
        Assert.Equal(RewindState.CheckDue, Observe(still, local: 3, published: 5).Divergence.State);
    }

    [Fact]
    public void IsNotRepeated_WhenDcsCatchesUpWithLeader()
    {
        var afterCheck = AfterCheck(Observe(Fresh, local: 1, published: 2), leaderTimeline: 3);

        Assert.Equal(RewindState.Idle, Observe(afterCheck, local: 1, published: 3).Divergence.State);
        Assert.Equal(RewindState.CheckDue, Observe(afterCheck, local: 1, published: 4).Divergence.State);
    }

    [Fact]
    public void IsRepeated_AfterTimelinesMatchedInBetween()
    {
        var afterCheck = AfterCheck(Observe(Fresh, local: 1, published: 2), leaderTimeline: 2);

        var agreed = Observe(afterCheck, local: 2, published: 2);

        Assert.Equal(RewindState.Idle, agreed.Divergence.State);
        Assert.Equal(RewindState.CheckDue, Observe(agreed, local: 1, published: 2).Divergence.State);
    }

    [Fact]
    public void KeepsResult_WhileTimelineIsUnknown()
    {
        var afterCheck = AfterCheck(Observe(Fresh, local: 1, published: 2), leaderTimeline: 2);

        Assert.Equal(
            RewindState.Idle,
            Observe(Observe(afterCheck, local: 1, published: 0), local: 1, published: 2).Divergence.State
        );
        Assert.Equal(
            RewindState.Idle,
            Observe(Observe(afterCheck, local: 0, published: 2), local: 1, published: 2).Divergence.State
        );
        Assert.Equal(
            RewindState.Idle,
            Observe(Observe(afterCheck, local: 0, published: 0), local: 1, published: 2).Divergence.State
        );
    }

    [Fact]
    public void IsNotDue_WhileTimelineIsUnknown()
    {
        Assert.Equal(RewindState.Idle, Observe(Fresh, local: 1, published: 0).Divergence.State);
        Assert.Equal(RewindState.Idle, Observe(Fresh, local: 0, published: 2).Divergence.State);
        Assert.Equal(
            RewindState.Idle,
            StateAfter.Readings(ReplicaOn(local: 1, published: 2).StartingUp()).Divergence.State
        );
    }

    [Fact]
    public void IsNotDue_BeforeLeaderIsPrimary() =>
        Assert.Equal(
            RewindState.Idle,
            StateAfter
                .Readings(ReplicaOn(local: 1, published: 2).WithCluster(Publishing("a", 2, role: PostgresRole.Replica)))
                .Divergence.State
        );

    [Fact]
    public void IsNotDue_OnLeader() =>
        Assert.Equal(RewindState.Idle, Observe(Fresh, local: 1, published: 2, leader: "b").Divergence.State);

    [Fact]
    public void KeepsKnownDivergence() =>
        Assert.Equal(
            RewindState.Needed,
            Observe(Fresh.With(new() { Rewind = RewindState.Needed }), local: 1, published: 2).Divergence.State
        );

    /// <summary>
    /// The rewind may have failed for a reason other than divergence, so a replica that streams is checked again. The
    /// exception is a timeline collision (two different timelines with the same ID), where streaming proves nothing.
    /// </summary>
    [Theory]
    [InlineData(false, RewindState.CheckDue)]
    [InlineData(true, RewindState.Failed)]
    public void IsDueAgain_WhenReplicaStreamsAfterFailedRewind(bool hasCollision, RewindState after) =>
        Assert.Equal(
            after,
            Observe(
                Fresh.With(new() { Rewind = RewindState.Failed, HasTimelineCollision = hasCollision }),
                local: 1,
                published: 2
            ).Divergence.State
        );

    [Fact]
    public void StaysDue_WhenCheckWasInconclusive()
    {
        var facts = Facts(leaderTimeline: 2) with { Error = "the leader did not answer" };

        var after = AfterCheckJob(Observe(Fresh, local: 1, published: 2), facts);

        Assert.Equal(RewindState.CheckDue, after.Divergence.State);
        Assert.Equal(default, after.Divergence.LastCheck);
    }

    /// <summary>Returns the state after one observation. Timeline 0 means unknown.</summary>
    private static NodeState Observe(NodeState state, uint local, uint published, string leader = "a") =>
        StateAfter.Readings(ReplicaOn(local, published, leader).WithState(_ => state));

    private static Given ReplicaOn(uint local, uint published, string leader = "a") =>
        Given
            .Replica()
            .With(view =>
                view with
                {
                    Postgres = view.Postgres with { Sql = view.Sql()! with { Timeline = new(local) } },
                }
            )
            .WithCluster(Publishing(leader, published))
            .WithLeader(leader);

    private static Func<ClusterState, ClusterState> Publishing(
        string leader,
        uint timeline,
        PostgresRole role = PostgresRole.Primary
    ) =>
        cluster =>
            cluster with
            {
                Members =
                [
                    .. cluster.Members.Where(member => member.Name.Value != leader),
                    Given.CreateMember(leader, role) with
                    {
                        Timeline = new(timeline),
                    },
                ],
            };

    /// <summary>Returns the state after a check that found no divergence.</summary>
    private static NodeState AfterCheck(NodeState state, uint leaderTimeline) =>
        AfterCheckJob(state, Facts(leaderTimeline));

    private static NodeState AfterCheckJob(NodeState state, DivergenceFacts facts) =>
        StateAfter.Job(
            state,
            HaSettings.Default,
            new JobSpec.CheckDivergence(new(new("a"), "postgres://10.0.0.1:5432/a")),
            new JobResult.DivergenceChecked(facts),
            Given.Now
        );

    private static DivergenceFacts Facts(uint leaderTimeline) =>
        new()
        {
            LeaderTimeline = new(leaderTimeline),
            Local = new(new(leaderTimeline), Given.DefaultLsn),
            LocalInRecovery = true,
        };
}
