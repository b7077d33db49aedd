using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

/// <summary>With <c>primary_race_backoff</c>. A HaAgent primary has ended by then, one of Patroni has not: so here nobody is left to end it.</summary>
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

        await Eventually.HoldsAsync("its lock has expired", Patience, async () =>
            await Cluster.ReadStoreAsync("leader") is null
        );
        await Eventually.HoldsAsync("a replica says why it waits", Soon, async () =>
            (await Cluster.Nodes.First(node => node != old).ReasonAsync())?.Contains(
                "wal position moved",
                StringComparison.Ordinal
            ) == true
        );
        await Eventually.KeepsHoldingAsync("nobody takes the lock", TimeSpan.FromSeconds(10), async () =>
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
