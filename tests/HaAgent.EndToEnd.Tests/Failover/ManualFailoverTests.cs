using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Failover;

/// <summary>Tests a manual failover to a replica that has less WAL than another one.</summary>
public class ManualFailoverTests : DataLossTestBase
{
    [Fact]
    public async Task NamesTheBetterMember_WhenTheLeaderIsDead()
    {
        var (leader, lagging, better) = await StartWithLaggingReplicaAsync();
        await using var writer = await WriteRowsAsync(leader, better);
        await leader.KillHostAsync();

        var refused = await Cluster.Ctl.RunAsync(["failover", "--candidate", lagging.Name, "--force"]);

        Assert.Equal(1, refused.ExitCode);
        Assert.Contains($"{better.Name} has WAL that {lagging.Name} lacks", $"{refused}", StringComparison.Ordinal);
        Assert.Same(better, await AssertLeaderHasAllRowsAsync(writer));
    }

    [Fact]
    public async Task SendsTheMissingWal_WhenTheLossIsAllowedAndTheLeaderIsHealthy()
    {
        var (leader, lagging, better) = await StartWithLaggingReplicaAsync();
        await using var writer = await WriteRowsAsync(leader, better);
        string[] failover = ["failover", "--candidate", lagging.Name, "--force"];

        var refused = await Cluster.Ctl.RunAsync(failover);
        Assert.Contains($"412, failover is not possible: {better.Name}", refused.Out, StringComparison.Ordinal);
        await AssertWritableAsync(leader.Name);

        await RunCtlAsync(Cluster, [.. failover, "--allow-data-loss"]);
        Assert.Same(lagging, await AssertLeaderHasAllRowsAsync(writer));
    }

    /// <summary>Writes rows that reach only one replica.</summary>
    private static async Task<WriterClient> WriteRowsAsync(TestNode leader, TestNode replica)
    {
        var writer = WriterClient.Start([leader.ConnectionString], WriteInterval);
        await writer.WaitForRowsAsync(Rows, LongTimeout);
        await writer.StopAsync();
        await TestCluster.WaitUntilCaughtUpAsync(leader, [replica], LongTimeout);
        return writer;
    }

    private async Task<(TestNode Leader, TestNode Lagging, TestNode Better)> StartWithLaggingReplicaAsync()
    {
        var leader = await StartAsync(TwoNodes with { Nodes = 3 });
        var replicas = Cluster.Nodes.Where(node => node != leader).ToList();
        await TestCluster.WaitUntilCaughtUpAsync(leader, replicas, LongTimeout);
        await StopStreamingAsync(leader, replicas[0]);
        return (leader, replicas[0], replicas[1]);
    }
}
