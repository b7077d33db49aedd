using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.MemberIdentity;

public class ForeignDataDirectoryTests : ClusterTestBase
{
    [Fact]
    public async Task ExitsAndChangesNothing_WhenSystemIdentifierDiffers()
    {
        var leader = await StartAsync(new ClusterOptions());
        var node = Cluster.Nodes.First(n => n != leader);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);
        var clusterSystemId = await leader.QueryAsync("SELECT system_identifier FROM pg_control_system()");

        Assert.Equal(0, await node.StopAsync(LongTimeout));
        if (await Cluster.ReadDcsKeyAsync($"members/{node.Name}") is { } memberKey)
        {
            await Cluster.Dcs.RevokeLeaseAsync(memberKey);
        }

        Directory.Delete(node.DataDirectory, recursive: true);
        await RunPostgresToolAsync(node, "initdb", "--no-sync", "--username=postgres");
        var foreignSystemId = (await RunPostgresToolAsync(node, "pg_controldata"))
            .Split('\n')
            .Single(line => line.StartsWith("Database system identifier:", StringComparison.Ordinal))
            .Split(' ')[^1];
        var files = ListFiles(node);
        var keys = await ReadStableKeysAsync();
        node.Start();

        Assert.Equal(1, await node.Agent.WaitForExitAsync(LongTimeout));
        Assert.Contains(
            $"system ID mismatch, node {node.Name} belongs to a different cluster: {clusterSystemId} != {foreignSystemId}",
            node.ReadLogTail(),
            StringComparison.Ordinal
        );
        Assert.Equal(files, ListFiles(node));
        Assert.Equal(keys, await ReadStableKeysAsync());
        Assert.Null(await Cluster.ReadDcsKeyAsync($"members/{node.Name}"));
        Assert.Null(node.FindPostmasterPid());

        await writer.WaitForCommitAsync(ShortTimeout);
        Assert.Equal("", writer.FirstFailure);
        await AssertWritableAsync(leader.Name);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes.Where(n => n != node));
        await AssertNoSplitBrainAsync();
    }

    /// <summary>The server refuses the agent's login, so its <c>cluster_name</c> must be found without one.</summary>
    [Theory]
    [InlineData("", true)]
    [InlineData("15/main", true)]
    [InlineData("batman", false)]
    public async Task SparesRunningServer_UnlessItIsNamedLikeTheScope(string clusterName, bool isSpared)
    {
        await PrepareAsync(new ClusterOptions { Nodes = 2, UseWitness = false });
        Cluster["a"].Start();
        await Cluster.WaitForLeaderAsync(Cluster["a"], LongTimeout);
        var node = Cluster["b"];
        await RunPostgresToolAsync(node, "initdb", "--no-sync", "--username=postgres", "--auth=reject");
        var options = $"-p {node.Configuration.PostgresPort} -k '' -c cluster_name={clusterName}";
        await node.RunPgCtlAsync("start", "--log", Path.Combine(node.RootDirectory, "own.log"), "--options", options);
        var postmaster = node.FindPostmasterPid();
        var files = ListTopLevelFiles();

        node.Start();

        Assert.Equal(1, await node.Agent.WaitForExitAsync(LongTimeout));
        Assert.Contains("system ID mismatch", node.ReadLogTail(), StringComparison.Ordinal);
        await Eventually.HoldsAsync("the lease guard has exited", LongTimeout, () => node.FindGuards().Count == 0);
        Assert.Equal(isSpared ? postmaster : null, node.FindPostmasterPid());
        if (isSpared)
        {
            Assert.Equal(files, ListTopLevelFiles());
        }

        List<(string Path, long, DateTime)> ListTopLevelFiles() =>
            ListFiles(node).FindAll(file => Path.GetDirectoryName(file.Path) == node.DataDirectory);
    }

    private static async Task<string> RunPostgresToolAsync(TestNode node, string program, params string[] options)
    {
        var result = await CommandRunner.RunAsync(
            Path.Combine(node.Configuration.BinDirectory, program),
            ["--pgdata", node.DataDirectory, .. options],
            LongTimeout,
            unprivileged: true
        );
        return result.EnsureSuccess().Out;
    }

    /// <summary>Lists the size and modification time of every file in the data directory.</summary>
    private static List<(string Path, long Length, DateTime Written)> ListFiles(TestNode node) =>
        [
            .. new DirectoryInfo(node.DataDirectory)
                .EnumerateFiles("*", SearchOption.AllDirectories)
                .Select(file => (file.FullName, file.Length, file.LastWriteTimeUtc))
                .Order(),
        ];

    /// <summary>
    /// Returns the names and revisions of the cluster's keys, except for <c>/status</c>, the renewal record and the
    /// member keys, which the other members keep updating.
    /// </summary>
    private async Task<List<(string Key, long Revision)>> ReadStableKeysAsync() =>
        [
            .. (await Cluster.Dcs.ReadAllAsync($"/service/{Cluster.Scope}/"))
                .Where(pair =>
                    !pair.Key.EndsWith("/status", StringComparison.Ordinal)
                    && !pair.Key.EndsWith("/haagent/renewal", StringComparison.Ordinal)
                    && !pair.Key.Contains("/members/", StringComparison.Ordinal)
                )
                .Select(pair => (pair.Key, pair.Value.ModRevision))
                .Order(),
        ];
}
