using System.Text.Json.Nodes;
using HaAgent.Bench.Agents;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.Bench.Compare;

/// <summary>The configuration and the setup of the clusters on which plans run.</summary>
internal static class CompareCluster
{
    public const int TtlSeconds = 20;
    public const int LoopWaitSeconds = 2;

    private const int RetryTimeoutSeconds = (TtlSeconds - LoopWaitSeconds) / 2;
    private const string Database = "app";
    private const string PatroniSettings = """{"primary_start_timeout": 0, "primary_stop_timeout": 5}""";

    private static readonly TimeSpan SetupTimeout = TimeSpan.FromMinutes(3);

    public static string Description =>
        $"Both agents: three members, `ttl` {TtlSeconds}, `loop_wait` {LoopWaitSeconds}, `retry_timeout` {RetryTimeoutSeconds}, slots, `pg_rewind`, and a base backup if that fails. "
        + $"Patroni also has `{PatroniSettings}`, for its fastest failover. HaAgent has its defaults. "
        + "There is no watchdog device, with which Patroni would fence the primary of a dead agent.";

    public static ClusterOptions BuildOptions(MeasuredAgent agent, ComparePlan plan, TestNetwork network)
    {
        var settings = agent.IsPatroni ? JsonNode.Parse(PatroniSettings)!.AsObject() : [];
        settings["failsafe_mode"] = plan.UsesFailsafe;
        settings["postgresql"] = new JsonObject
        {
            ["remove_data_directory_on_rewind_failure"] = true,
            ["parameters"] = new JsonObject { ["shared_buffers"] = "16MB" },
        };
        var hba = new JsonArray(
            "local all all trust",
            $"host {Database} all {network.Subnet} trust", // SCRAM would dominate the CPU time of the clients
            $"host all,replication all {network.Subnet} scram-sha-256"
        );
        return agent.ClusterOptions with
        {
            Network = network,
            TtlSeconds = TtlSeconds,
            LoopWaitSeconds = LoopWaitSeconds,
            RetryTimeoutSeconds = RetryTimeoutSeconds,
            DcsOverrides = settings,
            LocalOverrides = new JsonObject { ["postgresql"] = new JsonObject { ["pg_hba"] = hba } },
        };
    }

    /// <summary>Bootstraps the cluster, creates the database of the clients, and returns the leader.</summary>
    public static async Task<TestNode> StartAsync(TestCluster cluster, PlanMode mode, CancellationToken cancellation)
    {
        var leader = cluster.Nodes[0];
        leader.Start();
        await cluster.WaitForLeaderAsync(SetupTimeout, cancellationToken: cancellation);
        await ExecuteAsync(leader.ConnectionString, $"CREATE DATABASE {Database}");

        // The standbys would otherwise log every write that they reject.
        await ExecuteAsync(leader.ConnectionString, $"ALTER DATABASE {Database} SET log_min_messages = log");
        await ExecuteAsync(
            GetClientTarget(leader),
            $"CREATE TABLE {WriterClient.Table} (id bigint PRIMARY KEY); {WriterWitness.CreateTableSql}; CHECKPOINT"
        );
        foreach (var replica in cluster.Nodes.Skip(1))
        {
            replica.Start();
        }

        var (setting, states) = mode switch
        {
            PlanMode.Asynchronous => ("off", "async,async"),
            PlanMode.Quorum => ("quorum", "quorum,quorum"),
            _ => ("on", "async,sync"),
        };
        await leader.Rest.PatchConfigAsync(
            new JsonObject { ["synchronous_mode"] = setting, ["synchronous_mode_strict"] = mode == PlanMode.Strict }
        );
        await WaitUntilAsync(
            leader,
            $"SELECT string_agg(sync_state, ',' ORDER BY sync_state) = '{states}' FROM pg_stat_replication WHERE replay_lsn IS NOT NULL",
            SetupTimeout,
            cancellation
        );
        await cluster.WaitForReplicasAsync(cluster.Nodes.Count - 1, SetupTimeout, cancellation);
        return leader;
    }

    /// <summary>Returns the connection string of the clients.</summary>
    public static string GetClientTarget(TestNode node) => $"{node.ConnectionString};Database={Database}";

#pragma warning disable CA2100 // the SQL comes from this program
    /// <summary>Runs SQL in a new session, with a timeout that is longer than any plan.</summary>
    public static async Task ExecuteAsync(string target, string sql)
    {
        await using var connection = new NpgsqlConnection($"{target};Timeout=10;Command Timeout=600");
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand(sql, connection);
        await command.ExecuteNonQueryAsync();
    }

    /// <summary>Waits until a query in the database of the clients returns true.</summary>
    public static async Task WaitUntilAsync(TestNode node, string sql, TimeSpan timeout, CancellationToken cancellation)
    {
        await using var connection = new NpgsqlConnection($"{GetClientTarget(node)};Timeout=10");
        await connection.OpenAsync(cancellation);
        await using var query = new NpgsqlCommand(sql, connection);
        await Eventually.HoldsAsync(sql, timeout, async () => await query.ExecuteScalarAsync() is true, cancellation);
    }
#pragma warning restore CA2100
}
