using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.Testing.Cluster;

/// <summary>
/// A real cluster on one machine: etcd, the agents with their PostgreSQL servers, and optionally HAProxy. Each cluster
/// has its own ports and directory.
/// </summary>
public sealed class TestCluster : IAsyncDisposable
{
    /// <summary>
    /// Managed agents spend their first seconds on just-in-time compilation. If many clusters did that at once, the
    /// programs of other tests would miss their timeouts. So only one such cluster starts for every two cores.
    /// </summary>
    private static readonly SemaphoreSlim ManagedStarts = new(Math.Max(1, Environment.ProcessorCount / 2));

    private readonly TempFolder _folder;
    private readonly ClusterOptions _options;
    private readonly List<AgentProcess> _nodes = [];
    private readonly Dictionary<string, SmallVolume> _volumes = [];

    private TestCluster(ClusterOptions options, TempFolder folder) => (_options, _folder) = (options, folder);

    public IReadOnlyList<AgentProcess> Nodes => _nodes;

    public EtcdServers Store { get; private set; } = null!; // set by PrepareAsync

    public HaProxyProcess? HaProxy { get; private set; }

    /// <summary>The witness, or null if it is disabled or the agents have not been started.</summary>
    public WriterWitness? Witness { get; private set; }

    public string Folder => _folder.Path;

    public string Scope => _options.Scope;

    public CtlRunner Ctl => new(_nodes[0].Configuration, _nodes[0].ConfigurationFile);

    public AgentProcess this[string name] => _nodes.Single(n => n.Name == name);

    /// <summary>Starts etcd and writes the configuration files. No agent is started.</summary>
    public static async Task<TestCluster> PrepareAsync(ClusterOptions options)
    {
        var cluster = new TestCluster(options, TempFolder.Create("c", options.WithSpace));
        try
        {
            cluster.Store = options.Store
                ?? await EtcdServers.StartAsync(
                    new EtcdSetup
                    {
                        Members = options.EtcdMembers,
                        Folder = cluster.Folder,
                        FirstPort = options.Prefer.Etcd,
                        Address = options.Network?.StoreAddress ?? "127.0.0.1",
                    }
                );
            foreach (var name in options.Names.Take(options.Nodes))
            {
                cluster._nodes.Add(await cluster.CreateNodeAsync(name));
            }

            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Starts all agents at once with empty data directories, and waits until one node is the leader and the others
    /// stream from it.
    /// </summary>
    /// <exception cref="OperationCanceledException">The start was canceled. No process is left running.</exception>
    public static async Task<TestCluster> StartAsync(ClusterOptions options, CancellationToken stop = default)
    {
        var cluster = await PrepareAsync(options);
        try
        {
            await cluster.StartAgentsAsync(stop);
            return cluster;
        }
        catch (TimeoutException e)
        {
            var report = cluster.Report();
            await cluster.DisposeAsync();
            throw new TimeoutException($"{e.Message}\n{report}", e);
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Starts the agents that are not running yet, as well as HAProxy and the witness if they are enabled, and waits
    /// until the cluster is healthy.
    /// </summary>
    public async Task StartAgentsAsync(CancellationToken stop = default)
    {
        if (AgentBinaries.AreNative)
        {
            await BootstrapAsync(stop);
            return;
        }

        await ManagedStarts.WaitAsync(stop);
        try
        {
            await BootstrapAsync(stop);
        }
        finally
        {
            ManagedStarts.Release();
        }
    }

    private async Task BootstrapAsync(CancellationToken stop)
    {
        foreach (var node in _nodes.Where(n => !n.IsRunning))
        {
            node.Start();
        }

        if (_options.HaProxy)
        {
            HaProxy = HaProxyProcess.Start(
                Path.Combine(Folder, "haproxy"),
                _nodes,
                _options.Prefer.HaProxy ?? new HaProxyPorts()
            );
        }

        var leader = await WaitForLeaderAsync(TimeSpan.FromSeconds(60), stop: stop);
        await WaitForReplicasAsync(_nodes.Count - 1, TimeSpan.FromSeconds(60), stop);
        await leader.QueryAsync($"CREATE TABLE {WriterClient.Table} (id bigint PRIMARY KEY)");
        if (_options.Witness)
        {
            await leader.QueryAsync(WriterWitness.CreateTable);
            Witness = WriterWitness.Start(_nodes);
        }

        await WaitUntilCaughtUpAsync(leader, _nodes.Where(n => n != leader), TimeSpan.FromSeconds(20));
    }

    /// <summary>
    /// Returns the node whose agent reports it as the primary and whose server accepts writes, or null if there is
    /// none.
    /// </summary>
    public async Task<AgentProcess?> LeaderAsync()
    {
        foreach (var node in _nodes.Where(n => n.IsRunning))
        {
            if (await node.Rest.CheckAsync("/primary") == 200 && await node.IsWritableAsync())
            {
                return node;
            }
        }

        return null;
    }

    /// <summary>Waits for a leader that accepts writes.</summary>
    /// <param name="otherThan">A node that does not count as the leader.</param>
    public Task<AgentProcess> WaitForLeaderAsync(
        TimeSpan within,
        AgentProcess? otherThan = null,
        CancellationToken stop = default
    ) =>
        Eventually.YieldsAsync(
            otherThan is null
                ? "some node is the leader and accepts writes"
                : $"a node other than {otherThan.Name} is the leader and accepts writes",
            within,
            async () => await LeaderAsync() is { } leader && leader != otherThan ? leader : null,
            stop
        );

    public Task WaitForLeaderAsync(AgentProcess expected, TimeSpan within) =>
        Eventually.HoldsAsync($"{expected.Name} is the leader and accepts writes", within, async () =>
            await LeaderAsync() == expected
        );

    /// <summary>
    /// Waits until <paramref name="count"/> replicas stream from the leader and pass their health check.
    /// </summary>
    public Task WaitForReplicasAsync(int count, TimeSpan within, CancellationToken stop = default) =>
        Eventually.HoldsAsync(
            $"{count} replicas stream from the leader",
            within,
            async () => (await StreamingAsync()).Count >= count,
            stop
        );

    public Task WaitUntilStreamingAsync(AgentProcess node, TimeSpan within) =>
        Eventually.HoldsAsync($"{node.Name} streams from the leader", within, async () =>
            (await StreamingAsync()).Contains(node.Name)
        );

    /// <summary>Waits until the replicas have replayed the WAL that the leader has flushed so far.</summary>
    public static async Task WaitUntilCaughtUpAsync(
        AgentProcess leader,
        IEnumerable<AgentProcess> replicas,
        TimeSpan within
    )
    {
        var position = await leader.QueryAsync("SELECT pg_current_wal_flush_lsn()");
        foreach (var replica in replicas)
        {
            await Eventually.HoldsAsync($"{replica.Name} has replayed {position}", within, async () =>
                await replica.QueryAsync($"SELECT pg_last_wal_replay_lsn() >= '{position}'") == "t"
            );
        }
    }

    /// <summary>
    /// Returns the names of the nodes that are streaming according to the leader's <c>pg_stat_replication</c> and that
    /// pass the <c>/replica</c> health check.
    /// </summary>
    public async Task<IReadOnlySet<string>> StreamingAsync()
    {
        var streaming = new HashSet<string>();
        if (await LeaderAsync() is not { } leader)
        {
            return streaming;
        }

        var names = await leader.QueryAsync(
            "SELECT string_agg(application_name, ',') FROM pg_stat_replication WHERE state = 'streaming'"
        );
        foreach (var node in _nodes.Where(n => (names ?? "").Split(',').Contains(n.Name)))
        {
            if (await node.Rest.CheckAsync("/replica") == 200)
            {
                streaming.Add(node.Name);
            }
        }

        return streaming;
    }

    /// <summary>Makes every commit wait until one of the replicas has flushed it.</summary>
    /// <remarks>
    /// This sets <c>synchronous_standby_names</c> in the dynamic configuration. It does not use
    /// <c>synchronous_mode</c>.
    /// </remarks>
    public async Task RequireOneReplicaAsync()
    {
        const string Wanted = "ANY 1 (*)";
        var leader = await WaitForLeaderAsync(TimeSpan.FromSeconds(30));
        var answer = await leader.Rest.PatchConfigAsync(
            new JsonObject
            {
                ["postgresql"] = new JsonObject
                {
                    ["parameters"] = new JsonObject { ["synchronous_standby_names"] = Wanted },
                },
            }
        );
        if (answer.Code != 200)
        {
            throw new InvalidOperationException($"PATCH /config returned {answer.Code}: {answer.Body}");
        }

        foreach (var node in _nodes)
        {
            await Eventually.HoldsAsync(
                $"{node.Name} has synchronous_standby_names = {Wanted}",
                TimeSpan.FromSeconds(30),
                async () => await node.QueryAsync("SHOW synchronous_standby_names") == Wanted
            );
        }
    }

    /// <summary>
    /// Returns the volume of a node. It exists only if <see cref="ClusterOptions.VolumeMebibytes"/> is set.
    /// </summary>
    public SmallVolume VolumeOf(AgentProcess node) => _volumes[node.Name];

    /// <summary>Returns the names of the nodes that accept writes now. More than one means split-brain.</summary>
    public async Task<IReadOnlyList<string>> WritableAsync()
    {
        var answers = await Task.WhenAll(_nodes.Select(async n => (n.Name, Writable: await n.IsWritableAsync())));
        return [.. answers.Where(a => a.Writable).Select(a => a.Name)];
    }

    /// <summary>Starts a client that writes to whichever node accepts writes.</summary>
    public WriterClient StartWriter(TimeSpan pace) =>
        WriterClient.Start([.. _nodes.Select(n => n.ConnectionString)], pace);

    /// <summary>Starts a client that writes through the write port of HAProxy.</summary>
    public WriterClient StartWriterThroughHaProxy(TimeSpan pace) =>
        WriterClient.Start([ThroughHaProxy(HaProxy!.WritePort)], pace);

    public string ThroughHaProxy(int port) => AgentProcess.Npgsql(_nodes[0].Configuration, port);

    /// <summary>Reads a key of this cluster from etcd. Returns null if the key does not exist.</summary>
    /// <param name="key">The key without the cluster's prefix, such as <c>leader</c> or <c>members/a</c>.</param>
    public Task<StoredValue?> ReadStoreAsync(string key) => Store.ReadAsync($"/service/{Scope}/{key}");

    /// <summary>
    /// Waits until every running agent has completed <paramref name="count"/> more HA cycles. The DCS must be
    /// available.
    /// </summary>
    /// <remarks>
    /// An agent reports the time of its last DCS read in whole seconds, so cycles within one second count once.
    /// </remarks>
    public Task WaitForCyclesAsync(int count, TimeSpan within) =>
        Task.WhenAll(_nodes.Where(n => n.IsRunning).Select(node => WaitForCyclesAsync(node, count, within)));

    /// <summary>Waits until one agent has completed <paramref name="count"/> more HA cycles.</summary>
    public static Task WaitForCyclesAsync(AgentProcess node, int count, TimeSpan within)
    {
        var looks = new HashSet<long>();
        return Eventually.HoldsAsync($"{node.Name} has read the DCS {count} more times", within, async () =>
        {
            looks.Add((long?)(await node.Rest.StatusAsync())?["dcs_last_seen"] ?? looks.FirstOrDefault());
            return looks.Count > count; // the first value is from before this call
        });
    }

    /// <summary>
    /// Kills a host and revokes its lease at once. This saves waiting for the TTL in a test whose subject is not the
    /// lease. Agents accept a TTL below 20 s only after 200 s, so a test cannot simply configure a short one.
    /// </summary>
    public async Task LoseHostAndLeaseAsync(AgentProcess node)
    {
        await node.LoseHostAsync();

        // The leader key, if the node holds it, is attached to the same lease as its member key.
        var member = await ReadStoreAsync($"members/{node.Name}")
            ?? throw new InvalidOperationException($"{node.Name} has no member key.");
        await Store.EndLeaseAsync(member);
    }

    /// <summary>Reads the leader key.</summary>
    /// <exception cref="InvalidOperationException">The key does not exist.</exception>
    public async Task<StoredValue> LeaderKeyAsync() =>
        await ReadStoreAsync("leader") ?? throw new InvalidOperationException("The leader key does not exist.");

    /// <summary>
    /// Stops the witness and returns one message for each sign of a second writable server. The list is empty only if
    /// the witness has written at least once and found no violation.
    /// </summary>
    public async Task<IReadOnlyList<string>> SecondWriterAsync()
    {
        var witness = Witness ?? throw new InvalidOperationException("This cluster was started without a witness.");
        await witness.StopAsync();
        return witness.Writes.Count > 0
            ? witness.Violations()
            : ["The witness never wrote to any node, so it could not detect a second writer."];
    }

    /// <summary>Returns the last lines of every agent's log, for the message of a failed test.</summary>
    public string Report(int lines = 25) =>
        string.Join(
            '\n',
            _nodes.Select(n =>
                string.Create(CultureInfo.InvariantCulture, $"--- {n.Name} ({n.Condition})\n{n.LastLog(lines)}")
            )
        );

    public async ValueTask DisposeAsync()
    {
        if (Witness is not null)
        {
            await Witness.DisposeAsync();
        }

        if (HaProxy is not null)
        {
            await HaProxy.DisposeAsync();
        }

        // Stop the agents before etcd, so that they do not start to react to a DCS outage.
        foreach (var node in _nodes)
        {
            await node.DisposeAsync();
            Ports.Release(node.Configuration.RestPort);
            Ports.Release(node.Configuration.PostgresPort);
        }

        if (Store is not null && Store != _options.Store)
        {
            await Store.DisposeAsync();
        }

        foreach (var volume in _volumes.Values)
        {
            volume.Dispose();
        }

        _folder.Dispose();
    }

    private async Task<AgentProcess> CreateNodeAsync(string name)
    {
        const UnixFileMode Owner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        var offset = _nodes.Count;
        var folder = _folder.Subfolder(name);
        if (_options.VolumeMebibytes is { } size)
        {
            _volumes.Add(name, await SmallVolume.MountAsync(folder, size));
        }

        var configuration = new AgentConfiguration
        {
            Scope = _options.Scope,
            Name = name,
            Host = _options.Network?[name],
            Clients = _options.Network?.Subnet ?? "127.0.0.1/32",
            RestPort = Ports.Lease(_options.Prefer.Rest + offset),
            PostgresPort = Ports.Lease(_options.Prefer.Postgres + offset),
            EtcdHosts = Store.Endpoints,
            DataDirectory = Path.Combine(folder, "data"),
            RunFolder = ServiceUser.CreateFolder(Path.Combine(folder, "run"), Owner),
            TtlSeconds = _options.TtlSeconds,
            LoopWaitSeconds = _options.LoopWaitSeconds,
            RetryTimeoutSeconds = _options.RetryTimeoutSeconds,
            Certificates = _options.Certificates,
            MoreDcs = _options.MoreDcs,
            MoreLocal = _options.MoreLocal,
        };
        return new AgentProcess(
            _options.Password is { } password ? configuration with { SuperuserPassword = password } : configuration,
            folder,
            _options.CanBeHeld,
            _options.AgentProgram
        );
    }
}
