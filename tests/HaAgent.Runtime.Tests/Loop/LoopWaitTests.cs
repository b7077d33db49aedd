using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Loop;

public class LoopWaitTests
{
    [Fact]
    public void TicksAgain_WhenLongLoopWaitIsCorrected()
    {
        using var node = new VirtualNode("""{"ttl":86400,"loop_wait":86000}""").StartAsLeader();

        node.Time.Run(TimeSpan.FromMinutes(1), () => node.Dcs.WriteConfig("""{"ttl":30,"loop_wait":10}"""));

        Assert.InRange(node.StatusCache.Latest!.NextRun - node.Time.Now, TimeSpan.Zero, TimeSpan.FromSeconds(10));
    }
}
