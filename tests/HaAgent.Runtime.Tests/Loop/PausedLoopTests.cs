using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Loop;

/// <summary>Runs the HA loop in pause mode, where the primary keeps running whatever happens to its lease.</summary>
public class PausedLoopTests
{
    private const string Paused = """{"ttl":30,"loop_wait":10,"retry_timeout":10,"pause":true}""";

    [Fact]
    public void ReportsItselfAsLeaderAgain_AfterOutageLongerThanTtl()
    {
        using var node = new VirtualNode(Paused).StartAsLeader();
        node.Dcs.NetworkState = NetworkState.ResponsesAreLost;
        node.Time.Run(TimeSpan.FromMinutes(2));
        Assert.False(IsLeader(node));

        node.Dcs.NetworkState = NetworkState.Healthy;
        node.Time.Run(TimeSpan.FromSeconds(30));
        Assert.True(IsLeader(node), "the node holds the leader lock but does not report it");
        Assert.Null(node.Server.StoppedAt);
    }

    [Fact]
    public void RenewsLock_AfterInheritedDeadlineHasPassed()
    {
        using var node = new VirtualNode(Paused, inheritedTimeLeft: TimeSpan.FromSeconds(-1));
        node.Dcs.SetLeader(VirtualNode.Self); // with the previous agent's lease
        node.Start();
        node.Time.Run(TimeSpan.FromSeconds(30));
        Assert.Equal(30, node.Dcs.LockTtl.TotalSeconds); // the new agent's lease
        Assert.Null(node.Server.StoppedAt);
    }

    private static bool IsLeader(VirtualNode node) => node.StatusCache.Latest!.IsLeader(node.Time.Now);
}
