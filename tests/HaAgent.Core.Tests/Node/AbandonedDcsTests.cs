using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Node;

public class AbandonedDcsTests
{
    private const ulong OldId = 7;
    private const ulong NewId = 8;

    [Fact]
    public void FencesPrimary_DuringAPause()
    {
        var node = Read(new(Given.Primary()), OldId, isMarked: true)
            .Observe(given => given.With(view => view with { Settings = view.Settings with { Pause = true } }));

        Assert.Equal(ReasonId.DcsAbandoned, Assert.IsType<Decision.Fence>(node.Decision).Reason.Id);
    }

    [Fact]
    public void StaysFenced_AfterARestartWithoutTheDcs()
    {
        var outage = new DcsReading.Unavailable(DcsFailure.TimedOut);
        var node = Read(new(Given.Replica()), OldId, isMarked: true)
            .RestartAgent(given => given.With(view => view with { Dcs = outage }));

        Assert.Equal(ReasonId.DcsAbandoned, node.Decision.Reason.Id);
    }

    [Theory]
    [InlineData(OldId, true), InlineData(NewId, false), InlineData(9ul, false)]
    public void RefusesOnlyTheOldDcs_EvenWithoutTheKey(ulong id, bool isRefused)
    {
        var node = Read(new(Given.Replica()), NewId, isMarked: true);
        Assert.False(node.View.UsesAbandonedDcs());

        Assert.Equal(isRefused, Read(node, id, isMarked: false).View.UsesAbandonedDcs());
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void KeepsDivergedDataOfAnAsynchronousCluster_OnlyAfterARecovery(bool isRecovered)
    {
        var facts = new DivergenceFacts
        {
            LeaderTimeline = new(2),
            LeaderHistory = [new(new(1), new(ObservedNode.StartLsn), "", null, null)],
            Local = new(new(1), new(ObservedNode.StartLsn + 160)),
            LocalInRecovery = true,
        };
        var node = Read(new(Given.Replica()), NewId, isRecovered);
        var check = new JobSpec.CheckDivergence(new(new("a"), "postgres://a"));

        var state = StateAfter.Job(node.View.State, check, new JobResult.DivergenceChecked(facts));

        Assert.Equal(isRecovered, state.Data.Record.HasNewerHistory);
    }

    [Fact]
    public void AcceptsTheNewDcs_WhenItIsRestoredUnderTheOldId()
    {
        var node = Read(new(Given.Primary()), NewId, isMarked: true)
            .WithDcs(cluster => cluster with { Mark = new(OldId, new(100)) });

        Assert.False(node.View.UsesAbandonedDcs());
    }

    private static ObservedNode Read(ObservedNode node, ulong id, bool isMarked) =>
        node.WithDcs(cluster =>
            cluster with
            {
                Mark = new(id, new(100)),
                Recovery = isMarked ? new(OldId, []) { IsCopy = id == OldId } : null,
            }
        );
}
