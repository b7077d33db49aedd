using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Loop;

public class LeaseRenewalGuardTests
{
    /// <summary>
    /// A renewal must extend the lease guard's deadline at once. The loop's next decision may be delayed, and the guard
    /// must not fire on a lease that was renewed.
    /// </summary>
    [Fact]
    public void ExtendsGuardDeadlineBeforeNextDecision()
    {
        using var node = new VirtualNode("""{"ttl":30}""").StartAsLeader();
        var late = new List<string>();
        node.StatusCache.Published += status =>
        {
            // The guard's deadline is 1.5 s before the end of the lease.
            if (node.Guard.FiresAt + TimeSpan.FromSeconds(2) < status.LeaderUntil)
            {
                late.Add($"{status.RuleId}: leader until {status.LeaderUntil}, guard fires at {node.Guard.FiresAt}");
            }
        };
        node.Time.Run(TimeSpan.FromSeconds(60), () => { });
        Assert.Empty(late);
    }
}
