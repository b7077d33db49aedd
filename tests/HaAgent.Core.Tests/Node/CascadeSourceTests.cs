using HaAgent.Core.Node;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Node;

public class CascadeSourceTests
{
    /// <param name="sources">The <c>replicatefrom</c> tags of the leader a, this node b, c and d.</param>
    /// <param name="upstream">The member that this node must follow.</param>
    /// <param name="slot">The slot on the primary through which this node gets its WAL.</param>
    [Theory]
    [InlineData("-b--", "a", "b")] // The member names itself.
    [InlineData("-cb-", "a", "b")]
    [InlineData("-cdb", "a", "b")]
    [InlineData("-cdc", "c", "c")] // The chain leads into a cycle.
    [InlineData("-cc-", "c", "c")]
    [InlineData("bca-", "c", "c")] // The tag of the leader has no effect.
    [InlineData("-cd-", "c", "d")]
    public void FollowsLeader_OnlyIfTagsLeadBackToThisNode(string sources, string upstream, string slot)
    {
        var members = "abcd".Select(CreateMember).ToList();
        NodeView view = Given
            .Replica()
            .WithCluster(cluster => cluster with { Members = [.. members] })
            .WithTags(_ => members[1].Tags);

        Assert.Equal(upstream, view.GetUpstream()?.Name.Value);
        Assert.Equal(slot, WantedSlots.FindSlotOnPrimary(view, view.Cluster!));

        Member CreateMember(char name, int index) =>
            Given.CreateMember($"{name}", index == 0 ? PostgresRole.Primary : PostgresRole.Replica) with
            {
                Tags = Tags.None with { ReplicateFrom = new($"{sources[index]}".Trim('-')) },
            };
    }
}
