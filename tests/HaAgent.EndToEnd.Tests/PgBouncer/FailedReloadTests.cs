using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.PgBouncer;

namespace HaAgent.EndToEnd.Tests.PgBouncer;

/// <summary>Since PgBouncer 1.25, <c>RELOAD</c> reports a faulty file, whether or not it has had an effect.</summary>
public class FailedReloadTests : PoolerTestBase
{
    [Theory]
    [InlineData(PgBouncerServer.Database, "server_lifetime = typo\n")]
    [InlineData("*", "client_tls_sslmode = allow\nclient_tls_key_file = /missing\nclient_tls_cert_file = /missing\n")]
    public async Task KeepsThePoolerInService_WhenItHasLoadedTheNewLeader(string entry, string fault)
    {
        var (leader, replica, pooler) = await StartWithEntryAsync(entry);
        await File.AppendAllTextAsync(pooler.ConfigurationFile, fault);

        await SwitchOverAndWaitAsync(leader, replica);

        await WaitForRepointingAsync(replica, count: 2);
        await WaitForStatusAsync(replica, 200);
        await using var client = await ConnectAsync(pooler);
        await pooler.WaitUntilServingAsync(replica, LongTimeout);
        Assert.Equal(await ReportsFailedReloadsAsync(pooler), replica.HasLogged(LogId.PoolerReloadFailed));
        await WaitForStatusAsync(replica, 200);
    }

    [Theory]
    [InlineData(PgBouncerServer.Database)]
    [InlineData("*")]
    public async Task ReportsThePooler_UntilItHasLoadedTheNewLeader(string entry)
    {
        var (leader, replica, pooler) = await StartWithEntryAsync(entry);
        Assert.SkipUnless(await ReportsFailedReloadsAsync(pooler), "This test needs PgBouncer 1.25.");
        var settings = await File.ReadAllTextAsync(pooler.ConfigurationFile);
        await File.WriteAllTextAsync(pooler.ConfigurationFile, $"a syntax error\n{settings}");

        await SwitchOverAndWaitAsync(leader, replica);

        // A database from the fallback entry exists only while it has a client.
        await WaitForCandidatesAsync(replica);
        await using var client = await ConnectAsync(pooler);
        await replica.WaitForLogAsync(LongTimeout, LogId.PoolerProblem, "because its reload has failed");
        await WaitForStatusAsync(replica, 503);
        await File.WriteAllTextAsync(pooler.ConfigurationFile, settings);
        await pooler.WaitUntilServingAsync(replica, LongTimeout);
        await WaitForStatusAsync(replica, 200);
    }

    private static async Task<bool> ReportsFailedReloadsAsync(PgBouncerServer pooler) =>
        await pooler.GetVersionAsync() >= new Version(1, 25);

    private static Task WaitForStatusAsync(TestNode node, int status) =>
        Eventually.HoldsAsync($"/pgbouncer returns {status}", LongTimeout, async () =>
            (await node.Rest.GetAsync("/pgbouncer")).StatusCode == status
        );

    private static Task WaitForRepointingAsync(TestNode node, int count) =>
        Eventually.HoldsAsync("the agent has verified the pooler", LongTimeout, () =>
            node.CountLogged(LogId.PoolerRepointed) >= count
        );

    private async Task SwitchOverAndWaitAsync(TestNode leader, TestNode replica)
    {
        Assert.Equal(200, (await SwitchOverAsync(leader)).StatusCode);
        Assert.Equal(replica, await Cluster.WaitForLeaderAsync(LongTimeout));
    }

    /// <summary>Starts two members, and returns them with the replica's pooler.</summary>
    private async Task<(TestNode Leader, TestNode Replica, PgBouncerServer Pooler)> StartWithEntryAsync(string entry)
    {
        await PrepareAsync(new ClusterOptions { Nodes = 2, UseWitness = false });
        Poolers.AddRange(await PgBouncerServer.StartForEachNodeAsync(Cluster));
        foreach (var (node, local) in Cluster.Nodes.Zip(Poolers))
        {
            PgBouncerServer.Configure(node, PgBouncerServer.BuildSection(local, poolers: []));
            await File.WriteAllTextAsync(
                local.DatabasesFile,
                $"[databases]\n{entry} = host=127.0.0.1 port=1 dbname=postgres\n"
            );
        }

        await Cluster.StartAgentsAsync();
        var leader = await Cluster.WaitForLeaderAsync(LongTimeout);
        var (replica, pooler) = Cluster.Nodes.Zip(Poolers).Single(pair => pair.First != leader);
        await WaitForRepointingAsync(replica, count: 1);
        return (leader, replica, pooler);
    }
}
