using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.StandbyClusters;

/// <summary>
/// Tests <c>promote-cluster</c>. The standby cluster <c>west</c> follows the source cluster <c>east</c>, and each has
/// one member.
/// </summary>
public class StandbyClusterPromotionTests : ClusterTestBase
{
    private const int Rows = 79;

    [Fact]
    public async Task RefusesAndLosesNoRow_UntilSourceIsShutDownCleanly()
    {
        var (source, west, standby) = await StartBothClustersAsync();
        await AssertRefusedAsync(west, "still accepts writes");

        await WriteUnsentRowsAsync(source);
        await AssertRefusedAsync(west, "bytes ahead");

        await source.KillHostAsync();
        await AssertRefusedAsync(west, "a loss cannot be ruled out");

        // The source first starts in recovery. In that state it sends the rows, but would not write a shutdown
        // checkpoint when stopped, so wait until the source is a primary.
        source.Start();
        await Eventually.HoldsAsync("the source is primary again", LongTimeout, () => source.IsWritableAsync());
        await source.QueryAsync("CREATE TABLE restarted ()");
        await Eventually.HoldsAsync("the standby leader has caught up", LongTimeout, async () =>
            await standby.QueryAsync("SELECT to_regclass('restarted') IS NOT NULL") == "t"
        );
        await source.StopAsync(LongTimeout);
        (await west.Ctl.RunAsync(["promote-cluster", "--force"])).EnsureSuccess();

        Assert.True(await standby.IsWritableAsync());
        Assert.Equal("t", await standby.QueryAsync($"SELECT count(*) = {Rows} FROM t"));
        standby.AssertLogged(LogId.JobEnded, "receiving the remaining WAL");
    }

    [Fact]
    public async Task Promotes_WhenLossIsAccepted()
    {
        var (source, west, standby) = await StartBothClustersAsync();
        await WriteUnsentRowsAsync(source);

        (await west.Ctl.RunAsync(["promote-cluster", "--force", "--accept-data-loss"])).EnsureSuccess();

        Assert.True(await standby.IsWritableAsync());
        Assert.Equal("0", await standby.QueryAsync("SELECT count(*) FROM t"));
        standby.AssertLogged(LogId.JobFailed, "commits may be lost");
    }

    private static async Task WriteUnsentRowsAsync(TestNode source)
    {
        var sender = source.GetPostgresProcesses().Single(p => p.Title.Contains("walsender", StringComparison.Ordinal));
        LinuxProcesses.Suspend(sender.Pid);
        await source.QueryAsync($"INSERT INTO t SELECT generate_series(1, {Rows})");
    }

    private static async Task AssertRefusedAsync(TestCluster west, string reason)
    {
        var before = (await west.ReadDcsKeyAsync("config"))?.Value;

        var result = await west.Ctl.RunAsync(["promote-cluster", "--force"]);

        Assert.True(result.ExitCode == 1, result.Out + result.Err);
        Assert.Contains(reason, result.Err, StringComparison.Ordinal);
        Assert.Contains("--accept-data-loss", result.Err, StringComparison.Ordinal);
        Assert.Equal(before, (await west.ReadDcsKeyAsync("config"))?.Value);
        Assert.Equal(200, await west.Nodes[0].Rest.CheckHealthAsync("/standby-leader"));
        Assert.Equal([], await west.GetWritableNodesAsync());
    }

    private async Task<(TestNode Source, TestCluster West, TestNode Standby)> StartBothClustersAsync()
    {
        var source = await StartAsync(
            new ClusterOptions
            {
                Scope = "east",
                Nodes = 1,
                UseWitness = false,
            }
        );
        await source.QueryAsync("CREATE TABLE t (n int); CHECKPOINT");
        var section = new JsonObject
        {
            ["host"] = source.Configuration.Address,
            ["port"] = source.Configuration.PostgresPort,
        };
        var west = await PrepareAsync(
            new ClusterOptions
            {
                Scope = "west",
                Nodes = 1,
                Names = ["x"],
                SharedDcs = Cluster.Dcs,
                UseWitness = false,
                DcsOverrides = new() { ["standby_cluster"] = section },
            }
        );
        var standby = west.Nodes[0];
        standby.Start();
        await Eventually.HoldsAsync("west has a standby leader that streams", LongTimeout, async () =>
            await standby.Rest.CheckHealthAsync("/standby-leader") == 200
            && await standby.QueryAsync("SELECT status FROM pg_stat_wal_receiver") == "streaming"
            && await west.ReadDcsKeyAsync("members/x") is { } member
            && member.Value.Contains("standby_leader", StringComparison.Ordinal)
        );
        return (source, west, standby);
    }
}
