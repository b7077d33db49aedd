using HaAgent.Model.Operations;
using HaAgent.Operations;
using HaAgent.Operations.Plans;

namespace HaAgent.Simulation.Tests.Operations;

/// <summary>With <c>local_only</c>, a leader that is alone in its site has no standby to switch over to.</summary>
public class OperationSiteTests
{
    private const string LoneMember = "n2";

    [Theory]
    [InlineData("on")]
    [InlineData("quorum")]
    public void Rollout_IsRefusedOnlyIfItNeedsTheSwitchover(string mode)
    {
        var run = StartCluster(LoneMember, mode);
        run.Start(OperationKind.Rollout);
        run.Finish(OperationState.Succeeded);

        run.Cluster.Nodes.ToList().ForEach(node => node.OutdatedPid = node.Server.Instance!.Pid);
        run.Start(OperationKind.Rollout);
        run.Finish(OperationState.Failed);
        Assert.Contains("--keep-leader", run.Operation.Describe(), StringComparison.Ordinal);
        Assert.All(run.Cluster.Nodes, node => Assert.Equal(node.OutdatedPid, node.Server.Instance!.Pid));

        run.Start(OperationKind.Rollout, keepLeader: true);
        run.Finish(OperationState.Succeeded);
        Assert.All(run.Cluster.Nodes, node => Assert.NotEqual(node.OutdatedPid, node.Server.Instance!.Pid));
    }

    [Theory]
    [InlineData(LoneMember, true)]
    [InlineData("n1", false)]
    public void DrainOfTheLeader_IsRefusedWithoutALocalStandby(string leader, bool isRefused)
    {
        var status = StartCluster(leader, "on").Cluster.LeaderNode!.Agent!.StatusCache.Latest!;
        var drain = OperationTransitions.Start(
            status.Cluster!,
            new(OperationKind.Drain, leader),
            DateTimeOffset.UnixEpoch
        );

        var refusal = OperationPlan.For(status.Cluster!, drain).FindRefusal(status.Settings);

        Assert.Equal(isRefused, refusal is not null);
    }

    private static SimulatedOperation StartCluster(string leader, string mode)
    {
        var run = new SimulatedOperation(seed: 1, crossSite: "local_only");
        if (run.Cluster.Leader != leader)
        {
            run.Cluster.Switchover(run.Cluster.LeaderNode!, run.Cluster.Find(leader));
            run.RunUntil(() => run.Cluster.Leader == leader && run.Cluster.IsHealthy);
        }

        run.Cluster.ChangeSynchronousMode((mode, IsStrict: false, Nodes: 1));
        run.RunFor(15);
        return run;
    }
}
