using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

/// <summary>The agent and the guard of the primary are killed together, so nothing fences PostgreSQL.</summary>
public class UnfencedPrimaryTests : DataLossTest
{
    [Fact]
    public async Task PromotesNoReplica_WhileCommitsArriveFromTheOldPrimary()
    {
        var old = await StartAsync(TwoNodes with { Nodes = 3 });
        var replicas = Cluster.Nodes.Where(node => node != old).ToList();
        await using var writer = WriterClient.Start([old.ConnectionString], Pace);
        await writer.NextAcknowledgementAsync(Patience);

        await old.KillAgentAndGuardAsync();
        await Cluster.Store.EndLeaseAsync(await Cluster.LeaderKeyAsync());
        var wasPromoted = (await Task.WhenAll(replicas.Select(BecomesWritableAsync))).Contains(true);
        await writer.NextAcknowledgementAsync(Soon);

        // Replication is asynchronous, so the crash could lose the rows that are in transit.
        await writer.StopAsync();
        await TestCluster.WaitUntilCaughtUpAsync(old, wasPromoted ? [] : replicas, Patience);
        old.KillPostgres();

        await AssertLeaderHasAllRowsAsync(writer);
        Assert.False(wasPromoted, $"A replica was promoted while {old.Name} was writable.");
        await AssertNothingLostAsync(writer, replicas);
        AssertLogged("still receiving WAL", replicas);
    }
}
