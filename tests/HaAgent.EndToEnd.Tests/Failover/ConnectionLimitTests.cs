using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Postgres;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Failover;

public class ConnectionLimitTests : ClusterTestBase
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task PromotesAndLeads_WhenSuperusersHoldAllConnections()
    {
        var parameters = new JsonObject { ["max_connections"] = 25 };
        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                LoopWaitSeconds = 1,
                UseWitness = false,
                DcsOverrides = new()
                {
                    ["synchronous_mode"] = true,
                    ["postgresql"] = new JsonObject { ["parameters"] = parameters },
                },
            }
        );
        var replica = Cluster.Nodes.Single(node => node != leader);
        await WaitForStatusAsync(replica, "/sync");
        await leader.QueryAsync("CREATE TABLE t AS SELECT 1 AS x");
        await using var source = NpgsqlDataSource.Create(replica.ConnectionString);
        await using var clients = new ConnectionHog(source);
        await replica.KillAgentAsync();
        await clients.TakeAllAsync(Cancellation);
        replica.Start();
        await WaitForStatusAsync(replica, "/replica");

        await Cluster.KillHostAndRevokeLeaseAsync(leader);
        await Eventually.HoldsAsync("the replica is promoted", LongTimeout, async () =>
            await clients.QueryAsync("SELECT pg_is_in_recovery()::text", Cancellation) == "false"
        );

        // The commit returns only after the agent has removed the lost member from synchronous_standby_names.
        await clients.QueryAsync("INSERT INTO t VALUES (2)", Cancellation);
        Assert.Equal("3", await clients.QueryAsync("SELECT sum(x) FROM t", Cancellation));

        var postmaster = replica.FindPostmasterPid();
        await replica.KillAgentAsync();
        replica.Start();
        await WaitForStatusAsync(replica, "/primary");
        for (var cycle = 0; cycle < 8; cycle++)
        {
            await TestCluster.WaitForCyclesAsync(replica, 1, ShortTimeout);
            Assert.Equal(200, (await replica.Rest.GetAsync("/primary")).StatusCode);
        }

        Assert.Equal(postmaster, replica.FindPostmasterPid());
        Assert.True(await clients.IsServerFullAsync(Cancellation));
    }

    private static Task WaitForStatusAsync(TestNode node, string path) =>
        Eventually.HoldsAsync($"{path} of {node.Name} responds with 200", LongTimeout, async () =>
            await node.Rest.CheckHealthAsync(path) == 200
        );
}
