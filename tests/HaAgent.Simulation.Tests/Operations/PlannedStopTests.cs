using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;

namespace HaAgent.Simulation.Tests.Operations;

/// <summary>Tests that a failover is possible at the moment at which a synchronous standby stops on purpose.</summary>
public class PlannedStopTests
{
    [Theory]
    [InlineData("rollout", 0)]
    [InlineData("rollout", 2)]
    [InlineData("rollout", 4)]
    [InlineData("rollout", 6)]
    [InlineData("drain", 0)]
    [InlineData("reinit", 0)]
    public void AnotherStandbyIsListed_BeforeTheSynchronousOneStops(string command, int seed)
    {
        var run = new SimulatedOperation(seed);
        var leader = run.Cluster.LeaderNode!;
        var standby = run.Cluster.Find(Assert.Single(ReadSync().Voters))!;
        switch (command)
        {
            case "rollout":
                run.Cluster.Nodes.ToList().ForEach(node => node.OutdatedPid = node.Server.Instance!.Pid);
                run.Start(OperationKind.Rollout, drainSeconds: 0);
                run.RunUntil(() => standby.Server.Instance is null);
                break;
            case "drain":
                run.Start(OperationKind.Drain, member: standby.Name, drainSeconds: 0);
                run.RunUntil(() => !run.Operation.IsOpen);
                break;
            default:
                run.Reinitialize(standby);
                run.RunUntil(() => standby.Server.Instance is null);
                break;
        }

        var successor = Assert.Single(ReadSync().Voters);
        Assert.NotEqual(standby.Name, successor);
        run.PowerOff(leader);
        run.RunUntil(() => run.Cluster.Leader == successor);

        SyncState ReadSync() => run.Cluster.LeaderNode!.Agent!.StatusCache.Latest!.Cluster!.Sync;
    }
}
