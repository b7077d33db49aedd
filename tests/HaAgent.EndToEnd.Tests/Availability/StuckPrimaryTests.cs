using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Availability;

/// <summary>Tests when a primary is restarted in place, and when it is left alone.</summary>
public class StuckPrimaryTests : WriteGapTestBase
{
    [Fact]
    public async Task KeepsPrimary_WhileLoginsWaitForVacuumFull()
    {
        var leader = await StartAsync(new() { Nodes = 2, UseWitness = false });
        var postmaster = leader.FindPostmasterPid();
        await leader.QueryAsync("CREATE DATABASE app");
        await using var application = new NpgsqlConnection($"{leader.ConnectionString};Database=app");
        await application.OpenAsync(TestContext.Current.CancellationToken);
        await ExecuteAsync(application, "CREATE TABLE t()");
        await using var reader = await leader.ConnectAsync();
        await using var maintenance = await leader.ConnectAsync();

        await ExecuteAsync(reader, "BEGIN; SELECT count(*) FROM pg_class");
        var vacuum = ExecuteAsync(maintenance, "VACUUM FULL pg_class");
        await Eventually.AssertHoldsForAsync("the primary serves", TimeSpan.FromSeconds(30), async () =>
        {
            await ExecuteAsync(application, "INSERT INTO t DEFAULT VALUES");
            return await leader.Rest.CheckHealthAsync("/primary") == 200 && !vacuum.IsCompleted;
        });

        await ExecuteAsync(reader, "COMMIT");
        await vacuum;
        Assert.Equal(postmaster, leader.FindPostmasterPid());
    }

    [Fact]
    public async Task ReplacesSynchronousStandby_WhenAgentRestartsBehindCatalogLock()
    {
        var leader = await StartAsync(
            new()
            {
                UseWitness = false,
                DcsOverrides = new() { ["synchronous_mode"] = true },
            }
        );
        var lost = (await WaitForSyncStandbysAsync(1))[0];
        await using var reader = await leader.ConnectAsync();
        await using var maintenance = await leader.ConnectAsync();
        await ExecuteAsync(reader, "BEGIN; SELECT count(*) FROM pg_class");
        var vacuum = ExecuteAsync(maintenance, "VACUUM FULL pg_class");

        await leader.KillAgentAsync();
        leader.Start();
        await lost.KillHostAsync();

        await Eventually.HoldsAsync("the other standby is synchronous", LongTimeout, async () =>
            (await WaitForSyncStandbysAsync(1))[0] != lost
        );
        await ExecuteAsync(reader, "COMMIT");
        await vacuum;
    }

    [Fact]
    public async Task RestartsInPlace_WhenSuccessorHangsToo()
    {
        var first = await StartAsync(new() { Nodes = 2 });
        await using var writer = await StartWriterAsync();
        first.SuspendPostgres();
        var second = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: first);
        await Cluster.WaitForReplicasAsync(1, LongTimeout);

        second.SuspendPostgres();
        await WaitUntilWritesResumeAsync();

        Assert.Same(second, await AssertLeaderHasAllRowsAsync(writer));
    }

    [Fact]
    public async Task RestartsInPlace_WhenReplicaLagsTooMuch()
    {
        var leader = await StartAsync(new() { Nodes = 2 });
        await using var writer = await StartWriterAsync();
        await SuspendWalSenderAsync(leader);
        await leader.QueryAsync("SELECT pg_logical_emit_message(true, 'test', repeat('x', 4 << 20))::text");
        await WaitUntilLsnIsPublishedAsync(leader);

        leader.SuspendPostgres();
        await WaitUntilWritesResumeAsync();

        Assert.Same(leader, await AssertLeaderHasAllRowsAsync(writer));
    }

    [Fact]
    public async Task RestartsInPlace_WhenWalTransferIsRefused()
    {
        var restApi = new JsonObject { ["allowlist"] = new JsonArray("192.0.2.1") };
        var leader = await StartAsync(
            new()
            {
                Nodes = 2,
                LocalOverrides = new() { ["restapi"] = restApi },
                DcsOverrides = new() { ["primary_start_timeout"] = 0 },
            }
        );
        await using var writer = await StartWriterAsync();
        await SuspendWalSenderAsync(leader);
        await writer.WaitForRowsAsync(40, LongTimeout);

        leader.SuspendPostgres();
        await WaitUntilWritesResumeAsync();

        Assert.Same(leader, await AssertLeaderHasAllRowsAsync(writer));
        leader.AssertLogged(LogId.JobFailed, "did not accept the WAL");
    }

    [Fact]
    public async Task RestartsInPlace_WhenSmartShutdownWaitsForClient()
    {
        var leader = await StartAsync(new() { Nodes = 2 });
        await using var writer = await StartWriterAsync();
        await using var client = await leader.ConnectAsync();

        await leader.RunPgCtlAsync("stop", "--mode=smart", "--no-wait");
        await WaitUntilWritesResumeAsync();

        Assert.Same(leader, await AssertLeaderHasAllRowsAsync(writer));
        leader.AssertDecided("K50", "fast mode");
    }

    private static async Task SuspendWalSenderAsync(TestNode primary)
    {
        await using var connection = await primary.ConnectAsync();
        await using var query = new NpgsqlCommand("SELECT pid FROM pg_stat_replication", connection);
        LinuxProcesses.Suspend((int)(await query.ExecuteScalarAsync())!);
    }

    private static async Task ExecuteAsync(NpgsqlConnection connection, string sql)
    {
        await using var command = new NpgsqlCommand(sql, connection) { CommandTimeout = 0 };
        await command.ExecuteNonQueryAsync();
    }
}
