using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.PgBouncer;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.PgBouncer;

/// <summary>Tests a cluster with a PgBouncer on each database host.</summary>
public class PgBouncerHandoverTests : PoolerTestBase
{
    [Fact]
    public async Task NoTransactionFails_InSwitchoverRestartAndAgentShutdown()
    {
        await PrepareAsync(new ClusterOptions { UseWitness = false, TtlSeconds = 60 });
        Poolers.AddRange(await PgBouncerServer.StartForEachNodeAsync(Cluster));
        foreach (var (node, pooler) in Cluster.Nodes.Zip(Poolers))
        {
            await File.AppendAllTextAsync(pooler.DatabasesFile, "held = dbname=postgres\nlocal = host=::1 port=7\n");
            SetOption(node, "databases", "app, held");
        }

        var leader = await StartAgentsAsync();
        await Poolers[0].RunAsync("PAUSE held");
        using var stop = new CancellationTokenSource();
        var clients = Task.WhenAll(Poolers.Select(pooler => WriteUntilAsync(pooler, stop.Token)));

        Assert.Equal(200, (await SwitchOverAsync(leader)).StatusCode);
        leader = await WaitUntilServingAsync();
        await WaitForCandidatesAsync(leader);
        Assert.Equal(200, (await leader.Rest.PostAsync("/restart", [])).StatusCode);
        await WaitUntilServingAsync();
        await AssertLongTransactionAbortsAsync(leader);
        await AssertLongTransactionIsTerminatedAsync(leader);
        leader = await WaitUntilServingAsync();
        await WaitForCandidatesAsync(leader);
        Assert.Equal(0, await leader.StopAsync(LongTimeout));
        leader = await WaitUntilServingAsync();

        await stop.CancelAsync();
        await clients;
        Assert.Equal((leader.Configuration.PostgresPort, true), await Poolers[0].GetDatabaseAsync("held"));
        Assert.Equal((leader.Configuration.PostgresPort, false), await Poolers[1].GetDatabaseAsync("held"));
        Assert.Equal((7, false), await Poolers[0].GetDatabaseAsync("local"));
        await AssertDeadPoolerIsReportedAsync(leader);
    }

    [Fact]
    public async Task NoTransactionFails_WhenClientsLogInDuringSynchronousSwitchovers()
    {
        await PrepareAsync(
            new ClusterOptions
            {
                Nodes = 2,
                UseWitness = false,
                TtlSeconds = 60,
                DcsOverrides = new() { ["synchronous_mode"] = true },
            }
        );

        // A server connection that a login opens during the pause counts as failed, and then blocks the pool this long.
        Poolers.AddRange(await PgBouncerServer.StartForEachNodeAsync(Cluster, "server_login_retry = 3600"));
        var leader = await StartAgentsAsync();
        using var stop = new CancellationTokenSource();
        var clients = Task.WhenAll(
            Poolers.SelectMany(pooler =>
                new[] { WriteUntilAsync(pooler, stop.Token), LogInUntilAsync(pooler, stop.Token) }
            )
        );

        for (var round = 0; round < 3; round++)
        {
            await WaitForSyncStandbysAsync(1);
            Assert.Equal(200, (await SwitchOverAsync(leader)).StatusCode);
            leader = await WaitUntilServingAsync();
            foreach (var pooler in Poolers)
            {
                await using var connection = await ConnectAsync(pooler);
                await ExecuteAsync(connection, "SELECT txid_current()");
            }
        }

        await stop.CancelAsync();
        await clients;
    }

    [Fact]
    public async Task NamesTheLimit_WhenPauseTimeoutIsTooLongForTtl()
    {
        await PrepareAsync(
            new ClusterOptions
            {
                Nodes = 2,
                UseWitness = false,
                TtlSeconds = 20,
            }
        );
        Poolers.AddRange(await PgBouncerServer.StartForEachNodeAsync(Cluster));
        foreach (var node in Cluster.Nodes)
        {
            SetOption(node, "pause_timeout", "60s");
        }

        var leader = await StartAgentsAsync();
        await using var transaction = await BeginLongTransactionAsync(Poolers[0]);

        var response = await SwitchOverAsync(leader);

        Assert.Contains(
            "after 7.5 s (pause_timeout is limited to 3/8 of ttl);",
            response.Body,
            StringComparison.Ordinal
        );
    }

    private async Task LogInUntilAsync(PgBouncerServer pooler, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await using var connection = await ConnectAsync(pooler);
            await Task.Delay(TimeSpan.FromMilliseconds(2), TimeProvider.System, CancellationToken.None);
        }
    }

    private async Task AssertLongTransactionAbortsAsync(TestNode leader)
    {
        SetOption(leader, "pause_timeout", "200ms");
        await ReloadAsync(leader);
        var postmaster = leader.FindPostmasterPid();
        await using var transaction = await BeginLongTransactionAsync(Poolers[1]);

        var switchover = await SwitchOverAsync(leader);
        await WaitUntilServingAsync();
        var restart = await leader.Rest.PostAsync("/restart", []);
        await WaitUntilServingAsync();

        Assert.StartsWith("Switchover failed: PgBouncer at", switchover.Body, StringComparison.Ordinal);
        Assert.StartsWith("restart failed: PgBouncer at", restart.Body, StringComparison.Ordinal);
        Assert.Equal(postmaster, leader.FindPostmasterPid());
        await ExecuteAsync(transaction, "COMMIT");
    }

    private async Task AssertLongTransactionIsTerminatedAsync(TestNode leader)
    {
        // The short transactions of the other clients must end in time, even on a busy machine.
        SetOption(leader, "pause_timeout", "2s");
        SetOption(leader, "on_pause_timeout", "terminate");
        await ReloadAsync(leader);
        await using var transaction = await BeginLongTransactionAsync(Poolers[1]);

        Assert.Equal(200, (await SwitchOverAsync(leader)).StatusCode);

        await Assert.ThrowsAnyAsync<NpgsqlException>(() => ExecuteAsync(transaction, "COMMIT"));
    }

    private async Task AssertDeadPoolerIsReportedAsync(TestNode leader)
    {
        var pooler = Cluster.Nodes.Zip(Poolers).Single(pair => pair.First == leader).Second;
        Assert.Equal(200, await leader.Rest.CheckHealthAsync("/pgbouncer"));
        Assert.Equal(200, await leader.Rest.CheckHealthAsync("/primary?pgbouncer=up"));

        await pooler.Process.KillAsync();

        await WaitForListedProblemAsync(leader, $"PgBouncer at {pooler.Address} does not respond");
        Assert.Equal("0", await GetMetricAsync(leader, "haagent_pgbouncer_up"));
        Assert.Equal(503, await leader.Rest.CheckHealthAsync("/pgbouncer"));
        Assert.Equal(503, await leader.Rest.CheckHealthAsync("/primary?pgbouncer=up"));
        Assert.Equal(200, await leader.Rest.CheckHealthAsync("/primary"));
        await pooler.StartAsync();
        await Eventually.HoldsAsync("the pooler is healthy again", ShortTimeout, async () =>
            await leader.Rest.CheckHealthAsync("/pgbouncer") == 200
        );
    }
}
