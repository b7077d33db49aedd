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
    public async Task EndsIncidentsOfReplication()
    {
        var leader = await StartAsync(nodes: 2, """{"wal_level": "logical"}""");
        await leader.QueryAsync(
            $"SELECT pg_create_logical_replication_slot('old', 'pgoutput')::text; {SwitchWal} {SwitchWal} {SwitchWal}"
        );
        await CureAsync("slot_retains_wal");

        (
            await Cluster.Ctl.RunAsync([
                "edit-config",
                "--force",
                "-s",
                "postgresql.recovery_conf.recovery_min_apply_delay=1h",
            ])
        ).EnsureSuccess();
        await CureAsync("replay_delayed");

        (await Cluster.Ctl.RunAsync(["pause", "--wait"])).EnsureSuccess();
        await Cluster.Nodes.Single(node => node != leader).RunPgCtlAsync("stop");
        await CureAsync("server_down");
    }

    [Fact]
    public async Task EndsIncidentsOfSessions()
    {
        var leader = await StartAsync(nodes: 1, """{"max_connections": 25, "max_prepared_transactions": 2}""");
        await leader.QueryAsync("CREATE TABLE t ()");
        await leader.QueryAsync("BEGIN; LOCK t; PREPARE TRANSACTION 'lost'");
        var waiting = leader.QueryAsync("INSERT INTO t DEFAULT VALUES", 2 * LongTimeout);
        var report = await WaitForProblemsAsync("lock_queue .*a prepared transaction.*'lost'");
        Assert.Empty(report.GetCommand("lock_queue")); // Only the transaction manager knows the outcome.
        await leader.QueryAsync("COMMIT PREPARED 'lost'");
        await waiting;

        await leader.QueryAsync($"ALTER SYSTEM SET synchronous_standby_names = 'gone'; {ReloadFiles}");
        await CureWaitAsync("commits_waiting");

        List<NpgsqlConnection> sessions = [await leader.ConnectAsync()];
        await using var count = new NpgsqlCommand(
            "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'",
            sessions[0]
        );
        while ((long)(await count.ExecuteScalarAsync())! < 22)
        {
            sessions.Add(await leader.ConnectAsync());
        }

        await Task.Delay(TimeSpan.FromSeconds(1)); // The remedy spares sessions that have just been used.
        await CureAsync("connections_exhausted");
        sessions.ForEach(session => session.Dispose());

        async Task CureWaitAsync(string id)
        {
            await using var session = await leader.ConnectAsync();
            await using var write = new NpgsqlCommand("INSERT INTO t DEFAULT VALUES", session) { CommandTimeout = 90 };
            await Task.WhenAll(CureAsync(id), write.ExecuteNonQueryAsync());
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

    private async Task CureAsync(string id)
    {
        await PasteAsync(id);
        await WaitForProblemsOfCheckAsync(id, []);
    }
}
