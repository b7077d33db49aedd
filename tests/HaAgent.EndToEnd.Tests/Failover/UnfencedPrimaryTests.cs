using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Failover;

/// <summary>
/// Tests what happens when the primary's agent and its lease guard are killed together, so that nothing fences
/// PostgreSQL.
/// </summary>
public class UnfencedPrimaryTests : DataLossTestBase
{
    [Fact]
    public async Task PromotesNoReplica_WhileCommitsArriveFromTheOldPrimary()
    {
        var oldPrimary = await StartAsync(TwoNodes with { Nodes = 3 });
        var replicas = Cluster.Nodes.Where(node => node != oldPrimary).ToList();
        await using var writer = WriterClient.Start([oldPrimary.ConnectionString], WriteInterval);
        await writer.WaitForCommitAsync(LongTimeout);

        await oldPrimary.KillAgentAndGuardAsync();
        await Cluster.Dcs.RevokeLeaseAsync(await Cluster.ReadLeaderKeyAsync());
        var wasPromoted = (await Task.WhenAll(replicas.Select(BecomesWritableAsync))).Contains(true);
        await writer.WaitForCommitAsync(ShortTimeout);

        // Let the replicas catch up first. Replication is asynchronous, so killing the primary could lose the rows that
        // are in transit.
        await writer.StopAsync();
        await TestCluster.WaitUntilCaughtUpAsync(oldPrimary, wasPromoted ? [] : replicas, LongTimeout);
        oldPrimary.KillPostgres();

        await AssertLeaderHasAllRowsAsync(writer);
        Assert.False(wasPromoted, $"A replica was promoted while {oldPrimary.Name} was writable.");
        await AssertNoRowsLostAsync(writer, replicas);
        AssertLogged("still receiving WAL", replicas);
    }
}
