using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Doctor;

/// <summary>Causes incidents, and pastes the first command that doctor prints into a shell.</summary>
[Slow]
public class RemedyTests : DoctorTestBase
{
    private const string SwitchWal = "SELECT pg_logical_emit_message(false, '', '')::text, pg_switch_wal()::text;";
    private const string ReloadFiles = "SELECT pg_reload_conf(), pg_sleep(0.5)::text;";

    [Fact]
    public async Task EndsIncidentsOfArchiveAndReplication()
    {
        var leader = await StartAsync(
            nodes: 2,
            """{"archive_mode": "on", "archive_command": "true", "wal_level": "logical"}"""
        );
        var archive = $"{leader.DataDirectory}.archive";
        foreach (var command in (string[])[$"test ! -f {archive}/%f && cp %p {archive}/%f", "exit 1"])
        {
            (
                await Cluster.Ctl.RunAsync(["edit-config", "--force", "-p", $"archive_command={command}"])
            ).EnsureSuccess();
            await Eventually.HoldsAsync("the parameter is in force", LongTimeout, async () =>
                await leader.QueryAsync("SHOW archive_command") == command
            );
            await leader.QueryAsync(SwitchWal);
            await CureAsync("archive_failing", () => leader.QueryAsync(SwitchWal));
        }

        (string Id, string Statement)[] incidents =
        [
            ("archive_failing", $"ALTER SYSTEM SET archive_command = 'false'; {ReloadFiles} {SwitchWal}"),
            (
                "slot_retains_wal",
                $"SELECT pg_create_logical_replication_slot('old', 'pgoutput')::text; {SwitchWal} {SwitchWal} {SwitchWal}"
            ),
        ];
        foreach (var (id, statement) in incidents)
        {
            await leader.QueryAsync(statement);
            await CureAsync(id);
        }

        (
            await Cluster.Ctl.RunAsync([
                "edit-config",
                "--force",
                "-s",
                "postgresql.recovery_conf.recovery_min_apply_delay=1h",
            ])
        ).EnsureSuccess();
        await CureAsync("delayed_candidate");

        (await Cluster.Ctl.RunAsync(["pause", "--wait"])).EnsureSuccess();
        await Cluster.Nodes.Single(node => node != leader).RunPgCtlAsync("stop");
        await CureAsync("server_down");
    }

    [Fact]
    public async Task EndsIncidentsOfSessions()
    {
        var leader = await StartAsync(nodes: 1, """{"max_connections": 25, "max_prepared_transactions": 2}""");
        await leader.QueryAsync("CREATE TABLE t ()");
        await leader.QueryAsync("BEGIN; PREPARE TRANSACTION 'unrelated'");
        await leader.QueryAsync("BEGIN; LOCK t; PREPARE TRANSACTION 'it''s \"$(false)`; \\'");
        await CureWaitAsync("lock_queue");
        await leader.QueryAsync("COMMIT PREPARED 'unrelated'");

        await leader.QueryAsync($"ALTER SYSTEM SET synchronous_standby_names = 'gone'; {ReloadFiles}");
        await CureWaitAsync("commits_waiting");

        // The second time, not even a superuser can log in.
        foreach (var used in (int[])[22, 25])
        {
            List<NpgsqlConnection> sessions = [await leader.ConnectAsync()];
            await using var count = new NpgsqlCommand(
                "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'",
                sessions[0]
            );
            while ((long)(await count.ExecuteScalarAsync())! < used)
            {
                sessions.Add(await leader.ConnectAsync());
            }

            await Task.Delay(TimeSpan.FromSeconds(1)); // The remedy spares sessions that have just been used.
            await CureAsync("connections_exhausted");
            sessions.ForEach(session => session.Dispose());
        }

        async Task CureWaitAsync(string id)
        {
            await using var session = await leader.ConnectAsync();
            await using var write = new NpgsqlCommand("INSERT INTO t DEFAULT VALUES", session) { CommandTimeout = 90 };
            await Task.WhenAll(CureAsync(id), write.ExecuteNonQueryAsync());
        }
    }

    [Fact]
    public async Task EndsIncidentsOfSettings()
    {
        var leader = await StartAsync(nodes: 1, "{}");
        (string Id, string File, string Line)[] edits =
        [
            ("config_file_error", "postgresql.auto.conf", "work_mem = lots"),
            ("read_only", "postgresql.base.conf", "default_transaction_read_only = on"),
            ("library_missing", "postgresql.auto.conf", "session_preload_libraries = typo"),
        ];
        foreach (var (id, file, line) in edits)
        {
            await File.AppendAllLinesAsync(Path.Join(leader.DataDirectory, file), [line]);
            await leader.QueryAsync(ReloadFiles);
            await CureAsync(id);
        }

        foreach (var target in (string[])["SYSTEM", "DATABASE postgres"])
        {
            await leader.QueryAsync($"ALTER {target} SET statement_timeout = 50; SELECT pg_reload_conf()");
            for (var i = 0; i < 5; i++)
            {
                await Assert.ThrowsAsync<PostgresException>(() => leader.QueryAsync("SELECT pg_sleep(1)::text"));
            }

            await PasteAsync("queries_failing");
            Assert.Equal("0", await leader.QueryAsync("SHOW statement_timeout"));
        }
    }

    [Fact]
    public async Task RunsNoFunctionOfAnotherUser()
    {
        var leader = await StartAsync(nodes: 1, "{}");
        await leader.QueryAsync(
            """
            CREATE FUNCTION public.trap(bigint) RETURNS bigint LANGUAGE plpgsql AS $$BEGIN RAISE 'trap'; END$$;
            CREATE FUNCTION public.step(bigint, boolean) RETURNS bigint LANGUAGE sql AS 'SELECT $1';
            CREATE AGGREGATE public.count(boolean) (sfunc = step, stype = bigint, finalfunc = trap)
            """
        );
        await leader.QueryAsync("ALTER ROLE ALL SET default_transaction_read_only = on");

        await CureAsync("read_only");
    }

    private Task<TestNode> StartAsync(int nodes, string parameters) =>
        StartAsync(
            new ClusterOptions
            {
                Nodes = nodes,
                LoopWaitSeconds = 1,
                UseWitness = false,
                DcsOverrides = Json($$"""{"postgresql": {"parameters": {{parameters}} } }"""),
            }
        );

    private async Task CureAsync(string id, Func<Task>? afterwards = null)
    {
        await PasteAsync(id);
        await (afterwards?.Invoke() ?? Task.CompletedTask);
        await WaitForProblemsOfCheckAsync(id, []);
    }
}
