using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// Tests <c>primary_race_backoff</c>. A Patroni primary may still be running after its lock has expired. To simulate
/// that, the test kills both the agent and the lease guard, so that nothing fences PostgreSQL.
/// </summary>
public class A_primary_that_has_lost_its_lock : ClusterTest
{
    [Fact]
    public async Task Is_waited_for_as_long_as_WAL_arrives_from_it()
    {
        var old = await StartAsync(new ClusterOptions { MoreDcs = new() { ["primary_race_backoff"] = 60 } });
        await Cluster.RequireOneReplicaAsync();
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);
        await old.KillAgentAndGuardAsync();

        await Eventually.HoldsAsync("the leader lock has expired", Patience, async () =>
            await Cluster.ReadStoreAsync("leader") is null
        );
        await Eventually.HoldsAsync("a replica reports why it waits", Soon, async () =>
            (await Cluster.Nodes.First(node => node != old).ReasonAsync())?.Contains(
                "wal position moved",
                StringComparison.Ordinal
            ) == true
        );
        await Eventually.KeepsHoldingAsync("no member acquires the leader lock", TimeSpan.FromSeconds(10), async () =>
            await Cluster.ReadStoreAsync("leader") is null
        );
        await writer.NextAcknowledgementAsync(Soon);
        Assert.Equal("", writer.Disturbance);

        old.KillPostgres();
        await Cluster.WaitForLeaderAsync(Soon, otherThan: old);
        old.Start();
        await Cluster.WaitForReplicasAsync(2, Patience);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }
}
