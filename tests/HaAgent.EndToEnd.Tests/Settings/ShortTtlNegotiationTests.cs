using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;

namespace HaAgent.EndToEnd.Tests.Settings;

/// <summary>Tests what real agents publish and log if the timing settings are below Patroni's minimums.</summary>
public class ShortTtlNegotiationTests : ClusterTestBase
{
    [Fact]
    public async Task RaisesTtlAndNamesMember_WhenMemberLacksShortTtlSupport()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                Dcs = TestDcsKind.Etcd,
                TtlSeconds = 5,
                LoopWaitSeconds = 1,
                RetryTimeoutSeconds = 1,
            }
        );
        foreach (var node in Cluster.Nodes)
        {
            await Eventually.HoldsAsync($"{node.Name} publishes the short TTL", ShortTimeout, async () =>
                await Cluster.ReadDcsKeyAsync($"members/{node.Name}") is { } key
                && (int?)JsonNode.Parse(key.Value)!["haagent"]!["ttl"] == 5
            );
        }

        Assert.InRange((await Cluster.Dcs.GetRemainingTtlAsync(await Cluster.ReadLeaderKeyAsync())).TotalSeconds, 0, 5);

        await Cluster.Dcs.WriteAsync(
            $"/service/{Cluster.Scope}/members/peer1",
            """{"role":"replica","state":"stopped","version":"4.1.4"}"""
        );
        foreach (var node in Cluster.Nodes)
        {
            await node.WaitForLogAsync(ShortTimeout, LogId.ShortTimingBlocked);
        }

        await Cluster.WaitForCyclesAsync(3, ShortTimeout);
        Assert.All(Cluster.Nodes, node =>
            Assert.Contains(
                "peer1",
                Assert.Single(node.ReadLog(), entry => entry.Is(LogId.ShortTimingBlocked)).Message,
                StringComparison.Ordinal
            )
        );
        var remainingTtl = await Cluster.Dcs.GetRemainingTtlAsync(await Cluster.ReadLeaderKeyAsync());
        Assert.True(remainingTtl > TimeSpan.FromSeconds(10), $"the lease has {remainingTtl} left");
        await AssertWritableAsync(leader.Name);
        await AssertNoSplitBrainAsync();
    }
}
