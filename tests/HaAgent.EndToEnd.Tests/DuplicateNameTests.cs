using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

/// <summary>A second agent has the leader's name and also its <c>connect_address</c>.</summary>
public class DuplicateNameTests : ClusterTest
{
    [Fact]
    public async Task KeepsPrimary_WhenCopiedFileDiffersOnlyInListenPortsAndDataDirectory()
    {
        var leader = await StartAsync(new ClusterOptions { Nodes = 2 });
        var copy = Cluster.Nodes.Single(node => node != leader);
        await using var writer = Cluster.StartWriter(Pace);
        await copy.LoseHostAsync();
        copy.WriteConfiguration(
            copy.Configuration with
            {
                Name = leader.Name,
                DataDirectory = Path.Combine(copy.Folder, "empty"),
                MoreLocal = new JsonObject
                {
                    ["restapi"] = ConnectAddress(leader.Configuration.RestPort),
                    ["postgresql"] = ConnectAddress(leader.Configuration.PostgresPort),
                },
            }
        );

        await AssertRefusedAsync(copy, leader);

        await AssertNothingLostAsync(writer, leader);
        await AssertOneWriterAtMostAsync();
    }

    /// <summary>
    /// The published address is unreachable, so only the lease distinguishes a restart from a duplicate.
    /// </summary>
    [Fact]
    public async Task RefusesDuplicateButAcceptsRestart_WhenLeaderApiIsUnreachable()
    {
        var unreachable = new JsonObject { ["restapi"] = ConnectAddress(port: 1) };
        var leader = await StartAsync(new ClusterOptions { Nodes = 2, MoreLocal = unreachable });
        var copy = Cluster.Nodes.Single(node => node != leader);
        await using var writer = Cluster.StartWriter(Pace);
        await copy.KillAgentAsync();
        copy.WriteConfiguration(copy.Configuration with { Name = leader.Name });

        await AssertRefusedAsync(copy, leader);

        var (postmaster, key) = (leader.PostmasterPid(), await Cluster.LeaderKeyAsync());
        await leader.KillAgentAsync();
        leader.Start();
        await Eventually.HoldsAsync("the restarted agent has renewed the lock", Patience, async () =>
            (await Cluster.LeaderKeyAsync()).Lease != key.Lease
        );
        Assert.Equal(postmaster, leader.PostmasterPid());
        await AssertNothingLostAsync(writer, leader);
        await AssertOneWriterAtMostAsync();
    }

    /// <summary>The agent has no record of the lease of its keys. The same happens when it replaces Patroni.</summary>
    [Fact]
    public async Task KeepsLock_WhenRestartedWithoutItsRunDirectory()
    {
        var leader = await StartAsync(new ClusterOptions { Nodes = 1 });
        var (postmaster, key) = (leader.PostmasterPid(), await Cluster.LeaderKeyAsync());
        await leader.KillAgentAsync();
        File.Delete(Directory.GetFiles(leader.Configuration.RunFolder, "deadline-*").Single());

        leader.Start();

        await Eventually.HoldsAsync("the restarted agent has renewed the lock", Patience, async () =>
            (await Cluster.LeaderKeyAsync()).Lease != key.Lease
        );
        Assert.Equal(postmaster, leader.PostmasterPid());
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    public async Task JoinsAfterLeaseEnds_WhenNothingShowsWhoseKeysTheyAre()
    {
        var unreachable = new JsonObject { ["restapi"] = ConnectAddress(port: 1) };
        var node = await StartAsync(
            new ClusterOptions
            {
                Nodes = 1,
                TtlSeconds = 60,
                MoreLocal = unreachable,
            }
        );
        var key = await Cluster.LeaderKeyAsync();
        await node.LoseHostAsync();
        File.Delete(Directory.GetFiles(node.Configuration.RunFolder, "deadline-*").Single());

        node.Start();

        await Eventually.HoldsAsync("the agent waits", Patience, () =>
            node.LastLog().Contains("Leaving them alone", StringComparison.Ordinal)
        );
        Assert.Equal(key, await Cluster.LeaderKeyAsync());
        await Cluster.Store.EndLeaseAsync(key);
        await Cluster.WaitForLeaderAsync(node, Patience);
    }

    private static JsonObject ConnectAddress(int port) => new() { ["connect_address"] = $"127.0.0.1:{port}" };

    private async Task AssertRefusedAsync(AgentProcess copy, AgentProcess leader)
    {
        var (postmaster, key) = (leader.PostmasterPid(), await Cluster.LeaderKeyAsync());

        copy.Start();

        await Eventually.HoldsAsync("the second agent has exited", Patience, async () =>
        {
            var hasExited = !copy.IsRunning;
            Assert.Equal(key.Lease, (await Cluster.ReadStoreAsync("leader"))?.Lease);
            Assert.Equal(key.Lease, (await Cluster.ReadStoreAsync($"members/{leader.Name}"))?.Lease);
            return hasExited;
        });
        Assert.Equal(1, copy.Agent.ExitCode);
        Assert.Contains($"already a node named '{leader.Name}'", copy.LastLog(), StringComparison.Ordinal);
        Assert.Equal(postmaster, leader.PostmasterPid());
    }
}
