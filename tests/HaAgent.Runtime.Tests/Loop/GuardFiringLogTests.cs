using HaAgent.Core.State.Lease;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Loop;

public class GuardFiringLogTests
{
    private const int GuardFiredEventId = 2013;
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    [Fact]
    public void LogsOneErrorPerFiring()
    {
        using var node = new VirtualNode("""{"ttl": 30, "loop_wait": 10, "retry_timeout": 10}""").StartAsLeader();
        Assert.Empty(node.Log.WithEventId(GuardFiredEventId));
        node.Guard.Latest = GuardReading.Watching with { HasFired = true };
        node.Time.Run(Minute);
        Assert.StartsWith("Error", Assert.Single(node.Log.WithEventId(GuardFiredEventId)), StringComparison.Ordinal);

        node.Guard.Latest = GuardReading.Watching;
        node.Time.Run(Minute);
        node.Guard.Latest = GuardReading.Watching with { HasFired = true };
        node.Time.Run(Minute);
        Assert.Equal(2, node.Log.WithEventId(GuardFiredEventId).Count);
    }
}
