using HaAgent.Core.Node;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Node;

public class AcknowledgedWalTests
{
    [Theory]
    [InlineData(PostgresRole.Primary, 1u, true)]
    [InlineData(PostgresRole.Replica, 1u, false)]
    [InlineData(PostgresRole.Primary, 2u, false)]
    public void CountsWalOfVoter_OnlyIfLeaderWritesThatTimeline(PostgresRole role, uint timeline, bool isAcknowledged)
    {
        var view = Given
            .Replica()
            .WithSyncStandbys(0, "c")
            .WithPeer("c", 0x5000100)
            .WithCluster(c => c with { Members = [Given.CreateMember("a", role)] })
            .WithCluster(c => c with { Timelines = TimelineNumbers.None with { Highest = new(timeline) } })
            .Build();

        var position = AcknowledgedWal.Update(WalPosition.Unknown, view, view.Cluster!);

        Assert.Equal(isAcknowledged, position.Lsn.IsKnown);
    }
}
