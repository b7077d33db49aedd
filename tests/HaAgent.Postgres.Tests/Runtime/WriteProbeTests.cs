using HaAgent.Core.Server;
using HaAgent.Postgres.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.Postgres.Tests.Runtime;

/// <summary>Tests the write probe, and the detection of a hung checkpointer, with one real server.</summary>
public class WriteProbeTests
{
    private const string InsertLsn = "SELECT pg_current_wal_insert_lsn()::text";

    [Fact]
    public async Task GeneratesNoWalAndLeavesNoFile()
    {
        await using var a = await TestServer.StartPrimaryAsync();

        // The server logs its running transactions every 15 s after any activity, so compare short periods.
        await Eventually.HoldsAsync(
            "five rounds change nothing",
            TestServer.WaitTimeout,
            async () =>
            {
                var before = await a.QueryAsync(InsertLsn);
                for (var round = 0; round < 5; round++)
                {
                    Assert.Equal(default, await a.Server.ProbeWritesAsync(TestServer.DeadlineIn(30)));
                }

                return await a.QueryAsync(InsertLsn) == before;
            },
            TestServer.Cancellation
        );
        Assert.Empty(Directory.GetFiles(a.Options.DataDirectory, "pgsql_tmp*"));
    }

    [Fact]
    public async Task ReportsNoResponse_OnlyWhilePostmasterIsStopped()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await WhileSuspendedAsync(a.Pid, async () =>
        {
            for (var round = 0; round < 3; round++)
            {
                Assert.Equal(
                    WriteFault.NoResponse,
                    (await a.Server.ProbeWritesAsync(TestServer.DeadlineIn(0.2))).Server
                );
            }
        });

        Assert.Equal(default, await a.Server.ProbeWritesAsync(TestServer.DeadlineIn(30)));
    }

    [Theory]
    [Slow]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ConnectsWithoutLogin_OnlyWhileServerIsIdle(bool hasUnixSocket)
    {
        await using var a = await StartLoggingConnectionsAsync(hasUnixSocket);

        var lines = await WaitForShortRoundAsync(a);
        Assert.Contains("connection received", Assert.Single(lines), StringComparison.Ordinal);

        await using var source = NpgsqlDataSource.Create(
            $"Host=127.0.0.1;Port={a.Options.Port};Username=postgres;Password={a.Options.Superuser.Password}"
        );
        await using var write = source.CreateCommand("CREATE TABLE t()");
        await write.ExecuteNonQueryAsync(TestServer.Cancellation);
        await a.ProbeAsync();
        Assert.Contains(await RunRoundAsync(a), IsLogin);
    }

    [Fact]
    [Slow]
    public async Task ReportsNoResponseInFirstRound_WhenIdlePostmasterIsStopped()
    {
        await using var a = await StartLoggingConnectionsAsync(hasUnixSocket: true);
        await WaitForShortRoundAsync(a);

        await WhileSuspendedAsync(a.Pid, async () =>
            Assert.Equal(WriteFault.NoResponse, (await a.Server.ProbeWritesAsync(TestServer.DeadlineIn(1))).Server)
        );

        Assert.Equal(default, await a.Server.ProbeWritesAsync(TestServer.DeadlineIn(30)));
    }

    [Fact]
    public async Task Succeeds_WhilePostmasterIsTooBusyToRespond()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await a.Server.ProbeWritesAsync(TestServer.DeadlineIn(30));

        // The postmaster accepts no connection while it parses this file, which takes far longer than the round.
        await File.AppendAllTextAsync(
            Path.Combine(a.Options.DataDirectory, "pg_hba.conf"),
            new string('\n', 20_000_000),
            TestServer.Cancellation
        );
        await a.QueryAsync("SELECT pg_reload_conf()::text");

        Assert.Equal(WriteFault.None, (await a.Server.ProbeWritesAsync(TestServer.DeadlineIn(0.1))).Server);
    }

    [Theory]
    [Slow]
    [InlineData("pg_class")]
    [InlineData("pg_authid")]
    public async Task SucceedsWithoutUsingUpConnections_WhileLoginsWaitForCatalogLock(string catalog)
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var source = a.CreateDataSource();
        await using var holder = await source.OpenConnectionAsync(TestServer.Cancellation);
        await using var takeLock = new NpgsqlCommand(
            $"""
            BEGIN;
            LOCK {catalog};
            SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'Patroni heartbeat'
            """,
            holder
        );
        await takeLock.ExecuteNonQueryAsync(TestServer.Cancellation);

        for (var round = 0; round < 6; round++)
        {
            var status = a.Server.ProbeAsync(TestServer.DeadlineIn(1), TestServer.Cancellation);
            Assert.Equal(WriteFault.None, (await a.Server.ProbeWritesAsync(TestServer.DeadlineIn(1))).Server);
            await status;
        }

        var processes = LinuxProcesses.FindByWorkingDirectory(a.Options.DataDirectory);
        Assert.InRange(processes.Count(process => process.Title.EndsWith(" waiting", StringComparison.Ordinal)), 0, 3);
        await WhileSuspendedAsync(a.Pid, async () =>
            Assert.Equal(WriteFault.NoResponse, (await a.Server.ProbeWritesAsync(TestServer.DeadlineIn(1))).Server)
        );
    }

    [Fact]
    public async Task ReportsShutdown_WhileItWaitsForClient()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var source = a.CreateDataSource();
        await using var client = await source.OpenConnectionAsync(TestServer.Cancellation);

        a.Server.Signal(StopMode.Smart);

        await WaitForFaultAsync(a, WriteFault.ShuttingDown);
    }

    [Fact]
    public async Task ReportsHungRecovery_OnlyWhileOneOfItsProcessesIsStopped()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await Eventually.HoldsAsync(
            "b streams",
            TestServer.WaitTimeout,
            async () => (await b.ProbeAsync()).IsStreaming,
            TestServer.Cancellation
        );
        foreach (var title in (string[])[": walreceiver", ": startup"])
        {
            var process = LinuxProcesses
                .FindByWorkingDirectory(b.Options.DataDirectory)
                .Single(p => p.Title.Contains(title, StringComparison.Ordinal));
            await WhileSuspendedAsync(process.Pid, () => WaitForFaultAsync(b, WriteFault.RecoveryHung));
            await WaitForFaultAsync(b, WriteFault.None);
        }
    }

    [Fact]
    public async Task Succeeds_WhenServerRefusesTheLogin()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await a.QueryAsync("ALTER ROLE CURRENT_USER NOLOGIN");

        Assert.Equal(default, await a.Server.ProbeWritesAsync(TestServer.DeadlineIn(30)));
    }

    [Fact]
    public async Task ReportsStalledWal_WhenStoppedBackendHoldsTheLock()
    {
        // With commit_delay, a committing backend sleeps while it holds the lock for writing WAL.
        await using var a = await TestServer.StartPrimaryAsync(change: configuration =>
            configuration["postgresql"]!["parameters"]!["fsync"] = true
        );
        await using var source = a.CreateDataSource();
        await using var holder = await source.OpenConnectionAsync(TestServer.Cancellation);
        await using var prepare = new NpgsqlCommand(
            "CREATE TABLE t(); SET commit_delay = 100000; SET commit_siblings = 0",
            holder
        );
        await prepare.ExecuteNonQueryAsync(TestServer.Cancellation);
        await using var commits = new NpgsqlCommand(
            "DO $$BEGIN FOR i IN 1..20 LOOP INSERT INTO t DEFAULT VALUES; COMMIT; END LOOP; END$$",
            holder
        );
        var committing = commits.ExecuteNonQueryAsync(TestServer.Cancellation);
        await Eventually.HoldsAsync(
            "the backend commits",
            TestServer.WaitTimeout,
            async () => await a.QueryAsync("SELECT (count(*) > 0)::text FROM t") == "true",
            TestServer.Cancellation
        );

        Task blocked = Task.CompletedTask;
        await WhileSuspendedAsync(holder.ProcessID, () =>
        {
            blocked = a.QueryAsync("INSERT INTO t DEFAULT VALUES");

            // After 5 s, the constant WAL position makes the server appear idle.
            var idleAt = TestServer.DeadlineIn(7);
            return Eventually.HoldsAsync("the probe still reports the stall", TestServer.WaitTimeout, async () =>
            {
                var reading = await a.Server.ProbeAsync(TestServer.DeadlineIn(1), TestServer.Cancellation);
                var result = await a.Server.ProbeWritesAsync(TestServer.DeadlineIn(1));
                return result.Server == WriteFault.WalStalled
                    && (reading.Sql as SqlReading.Answered)?.QueriedAt >= idleAt;
            });
        });

        await Task.WhenAll(committing, blocked);
        Assert.Equal(default, await a.Server.ProbeWritesAsync(TestServer.DeadlineIn(30)));
    }

    [Fact]
    [Slow]
    public async Task CheckpointFailsEarly_WhenCheckpointerIsStopped()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        var checkpointer = LinuxProcesses
            .FindByWorkingDirectory(a.Options.DataDirectory)
            .Single(process => process.Title.Contains("checkpointer", StringComparison.Ordinal));

        await WhileSuspendedAsync(checkpointer.Pid, async () =>
        {
            var result = await a.Server.CheckpointAsync(TimeSpan.FromMinutes(1), TestServer.Cancellation);
            Assert.Contains("the checkpointer has made no progress", result.Detail, StringComparison.Ordinal);
        });
    }

    private static Task<TestServer> StartLoggingConnectionsAsync(bool hasUnixSocket) =>
        TestServer.StartPrimaryAsync(change: configuration =>
        {
            var parameters = configuration["postgresql"]!["parameters"]!;
            parameters["log_connections"] = true;
            parameters["autovacuum"] = false;
            if (!hasUnixSocket)
            {
                parameters["unix_socket_directories"] = "";
            }
        });

    /// <summary>Runs rounds until one does not log in, and returns the lines that the server logged for it.</summary>
    private static async Task<string[]> WaitForShortRoundAsync(TestServer server)
    {
        string[] lines = [];
        await Eventually.HoldsAsync(
            "a round does not log in",
            TestServer.WaitTimeout,
            async () =>
            {
                await server.ProbeAsync();
                lines = await RunRoundAsync(server);
                return !lines.Any(IsLogin);
            },
            TestServer.Cancellation
        );
        return lines;
    }

    /// <summary>Runs a round that must find no fault, and returns the lines that the server logged for it.</summary>
    private static async Task<string[]> RunRoundAsync(TestServer server)
    {
        var before = await File.ReadAllLinesAsync(server.Options.PostmasterLog, TestServer.Cancellation);
        Assert.Equal(default, await server.Server.ProbeWritesAsync(TestServer.DeadlineIn(30)));
        return (await File.ReadAllLinesAsync(server.Options.PostmasterLog, TestServer.Cancellation))[before.Length..];
    }

    private static async Task WaitForFaultAsync(TestServer server, WriteFault fault) =>
        await Eventually.HoldsAsync(
            $"the probe reports {fault}",
            TestServer.WaitTimeout,
            async () => (await server.Server.ProbeWritesAsync(TestServer.DeadlineIn(1))).Server == fault,
            TestServer.Cancellation
        );

    private static bool IsLogin(string line) => line.Contains("connection authorized", StringComparison.Ordinal);

    private static async Task WhileSuspendedAsync(int pid, Func<Task> action)
    {
        LinuxProcesses.Send(pid, Signal.Stop);
        try
        {
            await action();
        }
        finally
        {
            LinuxProcesses.Send(pid, Signal.Continue);
        }
    }
}
