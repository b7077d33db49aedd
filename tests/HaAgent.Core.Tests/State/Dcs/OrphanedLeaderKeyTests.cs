using HaAgent.Core.Decisions;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.State.Dcs;

public class OrphanedLeaderKeyTests
{
    [Theory]
    [InlineData("a", 1, false)]
    [InlineData("a", 2, false)]
    [InlineData("unregistered", 2, false)]
    [InlineData("a", 0, true)]
    [InlineData("b", 1, true)]
    [InlineData("", 2, true)]
    [InlineData("\u0001", 2, true)]
    public void IsOrphaned_UnlessAnAgentCouldHaveWrittenIt(string value, long lease, bool isOrphaned)
    {
        var key = new RecordValue("leader", value, new(5), new(5), LeaseId.FromNumber(lease));
        var member = new Member { Name = new("a"), LeaseId = LeaseId.FromNumber(1) };
        Assert.Equal(isOrphaned, LeaderRecord.IsOrphaned(key, [member]));
    }

    [Fact]
    public void IsDeleted_OneTtlAfterItsLastChange()
    {
        var node = new ObservedNode(Given.Replica())
            .WithDcs(c => c with { OrphanedLeaderVersion = new(10) })
            .WithDcs(c => c with { OrphanedLeaderVersion = new(11) });
        Assert.IsNotType<Decision.DeleteLeaderKey>(node.Observe(given => given, seconds: 29).Decision);
        Assert.Equal(new(11), Assert.IsType<Decision.DeleteLeaderKey>(node.Observe(given => given).Decision).Version);
    }
}
