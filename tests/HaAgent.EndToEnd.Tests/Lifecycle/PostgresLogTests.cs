using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Lifecycle;

/// <summary>PostgreSQL's log appears in the agent's output, and the server does not depend on that output.</summary>
public class PostgresLogTests : ClusterTestBase
{
    [Fact]
    public async Task CopiesEachLineOnce_WhenAgentIsKilledAndRestarted()
    {
        var node = await StartAsync(new ClusterOptions { Nodes = 1, TtlSeconds = 60 });
        var postmaster = node.FindPostmasterPid();
        await WaitForLineAsync(node, "LOG:  database system is ready to accept connections");

        await node.KillAgentAsync();
        await node.QueryAsync("DO $$ BEGIN RAISE LOG 'without an agent'; END $$");
        node.Start();
        await WaitForLineAsync(node, "LOG:  without an agent");
        await Cluster.WaitForLeaderAsync(LongTimeout);
        Assert.Equal(postmaster, node.FindPostmasterPid());
        Assert.Equal(0, await node.StopAsync(LongTimeout));

        Assert.Equal(1, CountLogLines(node, "LOG:  database system is ready to accept connections"));
        Assert.Equal(1, CountLogLines(node, "LOG:  without an agent"));
        Assert.Equal(1, CountLogLines(node, "LOG:  database system is shut down"));
    }

    [Fact]
    public async Task KeepsServingAndRenewing_WhenOutputIsNotRead()
    {
        var node = await StartAsync(
            new ClusterOptions
            {
                Nodes = 1,
                LoopWaitSeconds = 1,
                CanBlockAgents = true,
            }
        );
        await node.Blocker.BlockLogAsync();

        for (var megabytes = 0; megabytes < 48; megabytes++)
        {
            await node.QueryAsync("DO $$ BEGIN RAISE LOG '%', repeat('x', 1048576); END $$");
        }

        await node.QueryAsync("DO $$ BEGIN RAISE LOG 'the newest line'; END $$");
        await Cluster.Dcs.WaitForRenewalAsync((await Cluster.ReadDcsKeyAsync("leader"))!, LongTimeout);
        await AssertWritableAsync(node.Name);

        node.Blocker.Release();
        await WaitForLineAsync(node, "LOG:  the newest line");
        await node.WaitForLogAsync(LongTimeout, LogId.PostmasterOutputDiscarded);
    }

    private static Task<TimeSpan> WaitForLineAsync(TestNode node, string text) =>
        Eventually.HoldsAsync($"the output contains \"{text}\"", LongTimeout, () => CountLogLines(node, text) > 0);
}
