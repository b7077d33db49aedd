using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.PgBouncer;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.PgBouncer;

public sealed class OutagePauseTests : PoolerTestBase
{
    private const string Write = "SELECT txid_current()";

    [Fact]
    public async Task KeepsIdleAndWaitingClients_WhenPrimaryCrashesOrItsHostIsLost()
    {
        var pooler = await StartWithPoolerAsync("server_login_retry = 600");
        await using var follower = pooler.StartFollower(Cluster);
        var leader = await WaitUntilServingAsync();
        await using var idle = await ConnectAsync(pooler);
        await using var client = await ConnectAsync(pooler);

        // PgBouncer's login fails before the pause, and the server then recovers in place.
        await WaitForWatchAsync(leader);
        follower.Freeze();
        leader.Agent.Send(Signal.Stop);
        leader.KillPostgres();
        var waiting = await StartWaitingAsync(pooler, client);
        follower.Thaw();
        await WaitUntilPausedAsync(pooler);
        leader.Agent.Send(Signal.Continue);
        await waiting;

        await WaitForCandidatesAsync(leader);
        await WaitForWatchAsync(leader);
        await leader.KillHostAsync();
        await WaitUntilPausedAsync(pooler);
        waiting = await StartWaitingAsync(pooler, client);
        await Cluster.Dcs.RevokeLeaseAsync(await Cluster.ReadLeaderKeyAsync());
        await waiting;
        await ExecuteAsync(idle, Write);
        Assert.Contains(await pooler.RunAsync("SHOW CONFIG"), row =>
            row["key"] == "server_login_retry" && row["value"] == "600"
        );
    }

    [Fact]
    public async Task ResumesOnlyItsOwnPause_WhenFollowerWasKilled()
    {
        var pooler = await StartWithPoolerAsync("");
        await File.AppendAllTextAsync(pooler.DatabasesFile, "other = host=127.0.0.1 port=1 dbname=postgres\n");
        await using var killed = pooler.StartFollower(Cluster);
        var leader = await WaitUntilServingAsync();
        await pooler.RunAsync("PAUSE other");
        await WaitForWatchAsync(leader);
        await leader.KillHostAsync();
        await WaitUntilPausedAsync(pooler);

        await killed.KillAsync();
        leader.Start();
        await using var follower = pooler.StartFollower(Cluster);

        await WaitUntilServingAsync();
        Assert.True((await pooler.GetDatabaseAsync("other")).IsPaused);
    }

    [Theory]
    [InlineData("")]
    [InlineData("extra_float_digits, options")]
    public async Task LeaderResumesAllButOperatorsPause_WhenPausingAgentStaysDown(string ignoredParameters)
    {
        await PrepareAsync(
            new()
            {
                Nodes = 2,
                UseWitness = false,
                DcsOverrides = new() { ["primary_start_timeout"] = 300 },
            }
        );
        Poolers.AddRange(
            await PgBouncerServer.StartForEachNodeAsync(Cluster, $"ignore_startup_parameters = {ignoredParameters}")
        );
        Poolers.ForEach(each => File.AppendAllText(each.DatabasesFile, "other = host=127.0.0.1 port=1\n"));
        var leader = await StartAgentsAsync();
        var (replica, pooler) = Cluster.Nodes.Zip(Poolers).Single(host => host.First != leader);
        await pooler.RunAsync("PAUSE other");
        await TestCluster.WaitForCyclesAsync(replica, 1, LongTimeout);
        leader.Agent.Send(Signal.Stop);
        leader.KillPostgres();
        await WaitUntilPausedAsync(pooler);

        await replica.KillAgentAsync();
        leader.Agent.Send(Signal.Continue);

        await pooler.WaitUntilServingAsync(leader, LongTimeout);
        var gap = $"paused for {pooler.GetLastPauseDuration().TotalSeconds:0.0} s";
        TestArtifacts.RecordMeasurement("A pooler whose agent was killed", gap, "the leader resumes it");
        await Eventually.HoldsAsync("the setting is restored", LongTimeout, async () =>
            (await pooler.RunAsync("SHOW CONFIG")).Any(row =>
                row["key"] == "ignore_startup_parameters" && row["value"] == ignoredParameters
            )
        );
        Assert.True((await pooler.GetDatabaseAsync("other")).IsPaused);
    }

    private static Task WaitUntilPausedAsync(PgBouncerServer pooler) =>
        Eventually.HoldsAsync("the pooler is paused", LongTimeout, async () =>
            (await pooler.GetDatabaseAsync()).IsPaused
        );

    /// <summary>A backend has the title of the postmaster until it has received a startup message.</summary>
    private static Task WaitForWatchAsync(TestNode leader)
    {
        var seen = new HashSet<int>();
        return Eventually.HoldsAsync("the follower watches the server", LongTimeout, () =>
            leader
                .GetPostgresProcesses()
                .Count(process =>
                    !process.Title.StartsWith("postgres:", StringComparison.Ordinal) && !seen.Add(process.Pid)
                ) > 1
        );
    }

    private static async Task<Task> StartWaitingAsync(PgBouncerServer pooler, NpgsqlConnection client)
    {
        await Eventually.HoldsAsync("the pool is empty", LongTimeout, async () =>
            await pooler.RunAsync("SHOW SERVERS") is []
        );
        var write = ExecuteAsync(client, Write);
        await Eventually.HoldsAsync("the client waits", LongTimeout, async () =>
            (await pooler.RunAsync("SHOW POOLS")).Any(pool => pool["cl_waiting"] == "1")
        );
        return write;
    }

    private async Task<PgBouncerServer> StartWithPoolerAsync(string settings)
    {
        await PrepareAsync(
            new()
            {
                Nodes = 2,
                UseWitness = false,
                DcsOverrides = new() { ["primary_start_timeout"] = 300 },
            }
        );
        await Cluster.StartAgentsAsync();
        var password = Cluster.Nodes[0].Configuration.SuperuserPassword;
        Poolers.Add(await PgBouncerServer.StartAsync(Path.Join(Cluster.RootDirectory, "p"), password, settings));
        return Poolers[0];
    }
}
