using System.Text.Json.Nodes;
using HaAgent.Bench.Agents;
using HaAgent.Bench.Compare.Plans;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;

namespace HaAgent.Bench.Compare.Clusters;

/// <summary>The hosts on which a plan runs against one agent, in their own network.</summary>
internal sealed class CompareCluster(MeasuredAgent agent, PlanSettings settings, Action<string> log) : IAsyncDisposable
{
    public const string Description =
        "Both agents read the same file: slots, and a base backup if `pg_rewind` fails. Unless a plan has the default timing, it sets `ttl` 20, `loop_wait` 2, `retry_timeout` 9, `primary_start_timeout` 0 and `primary_stop_timeout` 5, with which Patroni fails over soonest. In the mix `defaults`, the file has none of this, so HaAgent replicates synchronously and Patroni does not; every lost row then counts as a synchronous one. An agent that exits is started again. There is no watchdog device, with which Patroni would fence the primary of a dead or frozen agent.";

    private static readonly string[] MemberHosts = ["a", "b", "c"];
    private static readonly TimeSpan SetupTimeout = TimeSpan.FromMinutes(3);

    private readonly TempDirectory _shared = TempDirectory.Create("shared");

    // StartAsync sets these fields. They remain null if it fails.
    private TestNetwork _network = null!;
    private TestCluster _cluster = null!;

    public MeasuredAgent Agent => agent;

    public PlanSettings Settings => settings;

    public string Scope => _cluster.Scope;

    public EtcdServers Etcd => _cluster.Etcd;

    /// <summary>The snapshot of etcd from before the first step.</summary>
    public string EtcdSnapshot => _shared.GetFilePath("etcd.snapshot");

    public IReadOnlyList<PlanHost> Hosts { get; private set; } = [];

    /// <summary>The hosts with an agent. The first one is the primary when the plan begins.</summary>
    public IReadOnlyList<PlanHost> Members => [.. Hosts.Where(host => host.IsMember)];

    public Action<string> Log => log;

    /// <summary>Returns the value of <c>synchronous_mode</c> for a mode.</summary>
    public static string GetSynchronousMode(PlanMode mode) =>
        mode switch
        {
            PlanMode.Asynchronous => "false",
            PlanMode.Quorum => "quorum",
            _ => "true",
        };

    /// <summary>Bootstraps the cluster with the tables of the clients, and waits until the standbys stream.</summary>
    public async Task StartAsync(CancellationToken cancellation)
    {
        var etcdHosts = settings.EtcdLeader is null ? ["etcd"] : MemberHosts;
        var names = MemberHosts.Take(settings.Members).Union(etcdHosts).ToList();
        _network = await TestNetwork.CreateAsync(names);
        _cluster = await TestCluster.PrepareAsync(BuildOptions([.. etcdHosts.Select(name => _network[name])]));
        Hosts =
        [
            .. names.Select(name => new PlanHost(
                name,
                _network,
                _cluster.Nodes.FirstOrDefault(node => node.Name == name),
                Etcd.Members.ElementAtOrDefault(Array.IndexOf(etcdHosts, name)),
                log
            )),
        ];

        var leader = _cluster.Nodes[0];
        leader.Start();
        await _cluster.WaitForLeaderAsync(SetupTimeout, cancellationToken: cancellation);
        await CreateDatabaseAsync(leader);
        _cluster.Nodes.Skip(1).ToList().ForEach(replica => replica.Start());
        await _cluster.WaitForReplicasAsync(settings.Members - 1, SetupTimeout, cancellation);
        await SetModeAsync(leader, cancellation);
        if (settings.EtcdLeader is { } index)
        {
            // Either agent may choose another synchronous standby, so the hosts are numbered by their roles.
            var synchronous = await ReadSynchronousStandbyAsync(Members[0]);
            var byRole = Hosts.OrderBy(host => (host != Hosts[0], host.Name != synchronous));
            await Etcd.MoveLeaderAsync(byRole.ElementAt(index).Etcd!);
        }
    }

    /// <summary>Returns the name of a primary's synchronous standby, or null if it has none or is down.</summary>
    public static async Task<string?> ReadSynchronousStandbyAsync(PlanHost primary) =>
        await PlanSql.TryQueryAsync(
            primary.Node,
            "SELECT application_name FROM pg_stat_replication WHERE sync_state = 'sync'"
        ) as string;

    public async ValueTask DisposeAsync()
    {
        IAsyncDisposable?[] resources = [_cluster, _network];
        foreach (var resource in resources.OfType<IAsyncDisposable>())
        {
            await resource.DisposeAsync();
        }

        _shared.Dispose();
    }

    private static async Task CreateDatabaseAsync(TestNode leader)
    {
        await PlanSql.ExecuteAsync(leader.ConnectionString, $"CREATE DATABASE {PlanSql.Database}");

        // The standbys would otherwise log every write that they reject.
        await PlanSql.ExecuteAsync(
            leader.ConnectionString,
            $"ALTER DATABASE {PlanSql.Database} SET log_min_messages = log"
        );

        // The WAL of a row fills a packet, so that replication notices a link that drops large ones.
        const string Columns = "id bigint PRIMARY KEY, padding text DEFAULT repeat('x', 1500)";
        await PlanSql.ExecuteAsync(
            PlanSql.GetTarget(leader),
            $"CREATE TABLE {WriterClient.Table} ({Columns}); {WriterWitness.CreateTableSql}; CHECKPOINT"
        );
    }

    /// <summary>The mode is set last, because strict mode would block the creation of the database.</summary>
    private async Task SetModeAsync(TestNode leader, CancellationToken cancellation)
    {
        if (!settings.UsesDefaults)
        {
            var mode = GetSynchronousMode(settings.Mode);
            await leader.Rest.PatchConfigAsync(
                new JsonObject
                {
                    ["synchronous_mode"] = bool.TryParse(mode, out var isOn) ? isOn : mode,
                    ["synchronous_mode_strict"] = settings.Mode == PlanMode.Strict,
                }
            );
        }

        var expected = settings.Mode switch
        {
            _ when settings.UsesDefaults && agent.IsPatroni => 0,
            PlanMode.Asynchronous => 0,
            PlanMode.Quorum => settings.Members - 1,
            _ => 1,
        };
        var sql = $"SELECT count(*) = {expected} FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum')";
        await Eventually.HoldsAsync(sql, SetupTimeout, () => PlanSql.ConfirmsAsync(leader, sql), cancellation);
    }

    private ClusterOptions BuildOptions(TestHost[] etcdHosts) =>
        agent.ClusterOptions with
        {
            Nodes = settings.Members,
            Network = _network,
            Dcs = TestDcsKind.Etcd,
            DcsMembers = etcdHosts.Length,
            DcsHosts = etcdHosts,
            TtlSeconds = settings.TtlSeconds,
            LoopWaitSeconds = settings.LoopWaitSeconds,
            RetryTimeoutSeconds = (settings.TtlSeconds - settings.LoopWaitSeconds) / 2,
            DcsOverrides = BuildDynamicSettings(),
        };

    private JsonObject BuildDynamicSettings()
    {
        // With mmap, a killed server leaves its dynamic shared memory in its data directory instead of /dev/shm.
        var parameters = new JsonObject { ["shared_buffers"] = "16MB", ["dynamic_shared_memory_type"] = "mmap" };
        var postgresql = new JsonObject { ["parameters"] = parameters };
        if (settings.UsesArchive)
        {
            // Like pgBackRest, the command stores a file atomically, and accepts it again only with the same contents.
            var file = Path.Join(_shared.CreateSubdirectory("archive"), "%f");
            parameters["archive_mode"] = "on";
            parameters["archive_command"] = $"cp %p {file}.$$ && mv -n {file}.$$ {file}; cmp -s %p {file}";
            postgresql["recovery_conf"] = new JsonObject { ["restore_command"] = $"cp {file} %p 2>/dev/null" };
        }

        var dynamic = new JsonObject { ["postgresql"] = postgresql };
        if (settings.UsesDefaults)
        {
            // A null removes the value that the file of a test cluster would have.
            string[] keys = ["ttl", "loop_wait", "retry_timeout", "maximum_lag_on_failover", "synchronous_mode"];
            Array.ForEach(keys, key => dynamic[key] = null);
            postgresql["use_pg_rewind"] = null;
            postgresql["use_slots"] = null;
            parameters["wal_log_hints"] = null;
            return dynamic;
        }

        dynamic["failsafe_mode"] = settings.UsesFailsafe;
        postgresql["use_pg_rewind"] = settings.UsesRewind;
        postgresql["remove_data_directory_on_rewind_failure"] = true;
        if (!settings.HasDefaultTiming)
        {
            dynamic["primary_start_timeout"] = 0;
            dynamic["primary_stop_timeout"] = 5;
        }

        if (settings.UsesTakeover)
        {
            dynamic["haagent"] = new JsonObject { ["early_takeover"] = "on" };
        }

        return dynamic;
    }
}
