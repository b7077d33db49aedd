using HaAgent.Model.Server;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Control;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using Npgsql;

namespace HaAgent.Postgres.Tests.Connections.Sql;

public class PostgresProbeTests
{
    /// <summary>
    /// A locked view blocks the probe while it prepares its statement, and a suspended postmaster blocks Npgsql's
    /// cancel request. The probe must keep the connection open until both operations finish, or Npgsql would crash this
    /// process.
    /// </summary>
    [Fact]
    public async Task SurvivesTimeoutDuringPrepare()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var source = a.CreateDataSource();
        await using var other = await source.OpenConnectionAsync(TestServer.Cancellation);
        await QueryAsync(other, "SET allow_system_table_mods = on");
        await QueryAsync(other, "BEGIN");
        await QueryAsync(other, "ALTER VIEW pg_catalog.pg_stat_replication RENAME TO pg_stat_locked");

        await using var probe = a.CreateProbe();
        var pidFile = PostmasterPidFile.TryRead(a.Options.DataDirectory);
        // The deadline is just below the statement timeout of 2 s.
        var probing = probe.ProbeAsync(pidFile, process: a, TestServer.DeadlineIn(1.9));
        await Eventually.HoldsAsync(
            "a new connection waits for the view",
            TestServer.WaitTimeout,
            async () =>
            {
                // On a busy machine, a probe can reach its deadline before this poll has seen it wait.
                if (probing.IsCompleted)
                {
                    Assert.IsType<SqlReading.Unknown>((await probing).Reading);
                    probing = probe.ProbeAsync(pidFile, process: a, TestServer.DeadlineIn(1.9));
                }

                // Without this call, the transaction would keep seeing the same statistics snapshot.
                await QueryAsync(other, "SELECT pg_stat_clear_snapshot()");
                return await QueryAsync(
                    other,
                    "SELECT count(*) FROM pg_stat_activity WHERE backend_start > now() AND wait_event_type = 'Lock'"
                )
                    is > 0L;
            },
            TestServer.Cancellation
        );
        using var postmaster = PidFd.TryOpen(a.Pid)!;
        postmaster.Send(PidFd.SigStop);
        Assert.IsType<SqlReading.Unknown>((await probing).Reading);

        postmaster.Send(PidFd.SigCont);
        await QueryAsync(other, "ROLLBACK");
        Assert.IsType<SqlReading.Answered>(
            (await probe.ProbeAsync(pidFile, process: a, TestServer.DeadlineIn(30))).Reading
        );
    }

    [Fact]
    public async Task Answers_WhenItsSessionWasTerminated()
    {
        const string Sessions =
            "FROM pg_stat_activity WHERE application_name = '" + PostgresConnections.ProbeApplicationName + "'";
        await using var a = await TestServer.StartPrimaryAsync();
        await using var probe = a.CreateProbe();
        var pidFile = PostmasterPidFile.TryRead(a.Options.DataDirectory);
        await probe.ProbeAsync(pidFile, process: a, TestServer.DeadlineIn(30));
        var pids = await a.QueryAsync($"SELECT string_agg(pid::text, ',') {Sessions}");
        await Eventually.HoldsAsync(
            "the sessions have ended",
            TestServer.WaitTimeout,
            async () =>
                await a.QueryAsync($"SELECT count(pg_terminate_backend(pid)) {Sessions} AND pid IN ({pids})") == "0",
            TestServer.Cancellation
        );

        var (reading, _) = await probe.ProbeAsync(pidFile, process: a, TestServer.DeadlineIn(30));

        Assert.IsType<SqlReading.Answered>(reading);
    }

    private static async Task<object?> QueryAsync(NpgsqlConnection connection, string sql)
    {
#pragma warning disable CA2100 // the test's own SQL
        await using var command = new NpgsqlCommand(sql, connection);
#pragma warning restore CA2100
        return await command.ExecuteScalarAsync(TestServer.Cancellation);
    }
}
