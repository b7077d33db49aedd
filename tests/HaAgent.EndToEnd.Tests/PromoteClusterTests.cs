using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>The cluster <c>west</c> follows <c>east</c>. Each has one member.</summary>
public class PromoteClusterTests : ClusterTest
{
    private const int Rows = 79;

    [Fact]
    public async Task RefusesAndLosesNoRow_UntilSourceIsShutDownCleanly()
    {
        var (source, west, standby) = await StartBothAsync();
        await AssertRefusedAsync(west, "still accepts writes");

        await WriteUnsentRowsAsync(source);
        await AssertRefusedAsync(west, "bytes ahead");

        await source.LoseHostAsync();
        await AssertRefusedAsync(west, "a loss cannot be ruled out");

        // The source first starts in recovery. It sends the rows in that state, but would not write a shutdown
        // checkpoint, so wait until it is a primary.
        source.Start();
        await Eventually.HoldsAsync("the source is primary again", Patience, () => source.IsWritableAsync());
        await source.QueryAsync("CREATE TABLE restarted ()");
        await Eventually.HoldsAsync("the standby leader has caught up", Patience, async () =>
            await standby.QueryAsync("SELECT to_regclass('restarted') IS NOT NULL") == "t"
        );
        await source.StopAsync(Patience);
        (await west.Ctl.RunAsync(["promote-cluster", "--force"])).OrThrow();

        Assert.True(await standby.IsWritableAsync());
        Assert.Equal("t", await standby.QueryAsync($"SELECT count(*) = {Rows} FROM t"));
        Assert.Contains("Job ended: receiving the last records", standby.LastLog(200), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Promotes_WhenLossIsAccepted()
    {
        var (source, west, standby) = await StartBothAsync();
        await WriteUnsentRowsAsync(source);

        (await west.Ctl.RunAsync(["promote-cluster", "--force", "--accept-data-loss"])).OrThrow();

        Assert.True(await standby.IsWritableAsync());
        Assert.Equal("0", await standby.QueryAsync("SELECT count(*) FROM t"));
        Assert.Contains("commits may be lost", standby.LastLog(200), StringComparison.Ordinal);
    }

    private static async Task WriteUnsentRowsAsync(AgentProcess source)
    {
        var sender = source.PostgresProcesses().Single(p => p.Title.Contains("walsender", StringComparison.Ordinal));
        LinuxProcesses.Send(sender.Pid, Signal.Stop);
        await source.QueryAsync($"INSERT INTO t SELECT generate_series(1, {Rows})");
    }

    private static async Task AssertRefusedAsync(TestCluster west, string reason)
    {
        var before = (await west.ReadStoreAsync("config"))?.Value;

        var result = await west.Ctl.RunAsync(["promote-cluster", "--force"]);

        Assert.True(result.ExitCode == 1, result.Out + result.Err);
        Assert.Contains(reason, result.Err, StringComparison.Ordinal);
        Assert.Contains("--accept-data-loss", result.Err, StringComparison.Ordinal);
        Assert.Equal(before, (await west.ReadStoreAsync("config"))?.Value);
        Assert.Equal(200, await west.Nodes[0].Rest.CheckAsync("/standby-leader"));
        Assert.Equal([], await west.WritableAsync());
    }

    private async Task<(AgentProcess Source, TestCluster West, AgentProcess Standby)> StartBothAsync()
    {
        var source = await StartAsync(
            new ClusterOptions
            {
                Scope = "east",
                Nodes = 1,
                Witness = false,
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
                Store = Cluster.Store,
                Witness = false,
                MoreDcs = new() { ["standby_cluster"] = section },
            }
        );
        var standby = west.Nodes[0];
        standby.Start();
        await Eventually.HoldsAsync("west has a standby leader that streams", Patience, async () =>
            await standby.Rest.CheckAsync("/standby-leader") == 200
            && await standby.QueryAsync("SELECT status FROM pg_stat_wal_receiver") == "streaming"
            && await west.ReadStoreAsync("members/x") is { } member
            && member.Value.Contains("standby_leader", StringComparison.Ordinal)
        );
        return (source, west, standby);
    }
}
