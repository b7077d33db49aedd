using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using HaAgent.Core.Node;
using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Consul;
using HaAgent.Simulation.Etcd;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Kubernetes;
using HaAgent.Simulation.Postgres;
using SimServer = HaAgent.Simulation.Postgres.SimPostgresServer;

namespace HaAgent.Simulation.Cluster;

/// <summary>A simulated cluster: database nodes with their agents and lease guards, and an etcd cluster.</summary>
internal sealed class SimCluster
{
    public const string Scope = "sim";
    public const string Prefix = "/service/sim/";

    private readonly Dictionary<string, SimNode> _byName = [];
    private bool _hasHadLeader;

    public SimCluster(SimWorld world, ClusterPlan plan)
    {
        World = world;
        Plan = plan;
        Config = new(this);
        Operator = new(this);
        Violations = new(world);
        Scripts = new(plan.ScriptDuration) { CanFailRandomly = plan.ScriptDuration is null };
        var rates = world.CreateRandom("clock rates");
        var hosts = Enumerable
            .Range(1, plan.ServerCount)
            .Select(i => new SimHost(world, $"n{i}", 1 + (((rates.NextDouble() * 2) - 1) * plan.MaxClockDrift)))
            .ToArray();
        EtcdHosts =
        [
            .. Enumerable
                .Range(0, plan.EtcdMemberCount)
                .Select(i =>
                    !plan.HasDedicatedEtcdHosts && i < hosts.Length ? hosts[i] : new SimHost(world, $"etcd{i + 1}")
                ),
        ];
        Etcd = new(world, EtcdHosts) { Version = plan.HasOldEtcd ? "3.5.9" : "3.5.29", IsConsul = plan.HasConsul };
        Consul = plan.HasConsul ? new(Etcd, plan.ConsulConsistency) : null;
        Kubernetes = plan.HasKubernetes ? new(Etcd, usesEndpoints: plan.HasDedicatedEtcdHosts) : null;
        KeyMirror = Kubernetes is null ? null : new SimKeyMirror(Kubernetes, Prefix);
        if (plan.HasEtcdAuthentication)
        {
            Etcd.Auth.User = EtcdCredentials;
        }

        Etcd.KeyChanged += change => _hasHadLeader |= change.Path == Prefix + "leader" && change.After is not null;
        Etcd.KeyChanged += TrackOperations;
        Etcd.KeyChanged += Config.TrackCommittedSettings;
        Postgres = new(world) { Archive = null };
        Nodes = [.. hosts.Select(host => new SimNode(this, host, new SimServer(Postgres, host, host.Name)))];
        foreach (var node in Nodes)
        {
            _byName.Add(node.Name, node);
            KeyMirror?.RunKubelet(node.Name, () =>
                node.IsAgentActive && node.Agent is { Process.IsDead: false } && Etcd.IsQuorumReachableFrom(node.Name)
            );
        }
    }

    /// <summary>The credentials for clusters in which etcd requires authentication.</summary>
    public static (string Name, string Password) EtcdCredentials => ("haagent", "secret");

    public SimWorld World { get; }
    public ClusterPlan Plan { get; }
    public SimDynamicConfig Config { get; }
    public SimOperator Operator { get; }
    public ViolationCollector Violations { get; }
    public SimScriptBehavior Scripts { get; }
    public SimPoolerBehavior Poolers { get; } = new();

    /// <summary>The servers of the DCS, also if the agents reach them through <see cref="Consul"/>.</summary>
    public SimEtcd Etcd { get; }

    /// <summary>Null if the agents use etcd.</summary>
    public SimConsul? Consul { get; }

    public SimKubernetes? Kubernetes { get; }

    public SimKeyMirror? KeyMirror { get; }
    public ImmutableArray<SimHost> EtcdHosts { get; }
    public SimPostgresEnvironment Postgres { get; }
    public IReadOnlyList<SimNode> Nodes { get; }

    /// <summary>Raised between any two steps of an agent's event loop.</summary>
    public event Action<SimNode>? LoopStepped;

    public event Action<SimNode, NodeStatus>? IterationCompleted;

    public event Action<SimNode, SimAgent>? AgentDied;

    /// <summary>Raised for each node event, with the node state after the event.</summary>
    public event Action<SimAgent, NodeEvent, NodeState>? EventApplied;

    /// <summary>
    /// Raised when an agent's write is refused, with the key name and whether the write was a delete.
    /// </summary>
    public event Action<SimNode, string, bool, TrackedDcsCall>? WriteRefused;

    public event Action<SimNode>? PrePromoteSucceeded;

    public event Action<SimNode, Callback>? CallbackRun;

    /// <summary>
    /// Raised when a whole disk is reverted, including the node record. The second argument is a copy of the data
    /// directory before the revert.
    /// </summary>
    public event Action<SimNode, SimDirectory>? WholeDiskReverted;

    /// <summary>True if all agents run, every standby streams from a writable leader, and etcd has a quorum.</summary>
    public bool IsHealthy =>
        Etcd.HasQuorum
        && LeaderNode is { Server.IsWritable: true } leader
        && Nodes.All(node =>
            node.Agent is { IsShutdownRequested: false } && (node == leader || node.StreamsFrom(leader))
        );

    /// <summary>The committed value of the leader key, or null if the key does not exist.</summary>
    public string? Leader => Etcd.FindLeaderName(Prefix);

    /// <summary>The committed values of the keys of the operations.</summary>
    public OperationRecords Operations { get; private set; } = OperationRecords.None;

    public SimNode? LeaderNode => Leader is { } name ? Find(name) : null;

    /// <summary><c>maximum_lag_on_failover</c> in bytes.</summary>
    public long MaximumLag => Plan.MaximumLag;

    /// <summary>True if there has been a leader, and <c>/initialize</c> has a value.</summary>
    public bool IsInitialized => _hasHadLeader && Etcd.Find(Prefix + "initialize") is { Value: not "" };

    /// <summary>Returns whether the node's server belongs to a bootstrap that has not finished.</summary>
    public bool IsBootstrapping(SimNode node) => !_hasHadLeader || node.Server.Directory.HasCreationMarker;

    /// <summary>Returns the committed contents of the DCS.</summary>
    public ClusterState ReadDcs()
    {
        var paths = Etcd
            .Keyspace.Keys.Select(key => key.Key.ToStringUtf8())
            .Where(path => path.StartsWith(Prefix, StringComparison.Ordinal));
        return ClusterStateParser.Parse([
            .. paths.Select(path => Etcd.Find(path)! with { Name = path[Prefix.Length..] }),
        ]);
    }

    /// <summary>Returns whether <c>/failsafe</c> exists and lists the node.</summary>
    public bool IsListedInFailsafeKey(SimNode node)
    {
        if (Etcd.Find(Prefix + "failsafe") is not { } stored)
        {
            return false;
        }

        using var list = JsonDocument.Parse(stored.Value);
        return list.RootElement.TryGetProperty(node.Name, out _);
    }

    /// <summary>Returns whether <c>/failsafe</c> exists and omits the node. A missing key omits no node.</summary>
    public bool IsOmittedFromFailsafeKey(SimNode node) =>
        Etcd.Find(Prefix + "failsafe") is not null && !IsListedInFailsafeKey(node);

    public SimNode? Find(string name) => _byName.GetValueOrDefault(name);

    /// <summary>Starts all agents within two seconds, in random order.</summary>
    public void Start()
    {
        var random = World.CreateRandom("start");
        foreach (var node in Nodes)
        {
            World.Time.After(random.Milliseconds(0, 2000), node.StartAgent);
        }
    }

    /// <summary>Powers off the node's host, including an etcd member that runs on it.</summary>
    public void PowerOff(SimNode node)
    {
        node.PowerOff();
        FindEtcdMemberOn(node)?.Kill();
    }

    public void PowerOn(SimNode node)
    {
        node.PowerOn();
        if (FindEtcdMemberOn(node) is { } member)
        {
            StartEtcd(member);
        }
    }

    /// <summary>Powers the node off and reverts its disk. The node stays down until <see cref="PowerOn"/>.</summary>
    public void RevertDisk(SimNode node, DiskSnapshot snapshot, RevertScope scope)
    {
        PowerOff(node);
        var directory = node.Server.Directory;
        var before = new SimDirectory();
        before.CopyFrom(directory);
        directory.CopyFrom(snapshot.Directory);
        directory.IsReverted = directory.WasReplaced = true;
        node.Server.Log($"is reverted from {before.WalEnd} to {directory.WalEnd} ({scope})");
        if (scope == RevertScope.DataDirectory)
        {
            directory.CopyId = Postgres.NewCopyId();
            return;
        }

        node.RecordFile.Saved = snapshot.Record;
        WholeDiskReverted?.Invoke(node, before);
    }

    /// <summary>Starts the etcd member, unless it is running or its host is powered off.</summary>
    public void StartEtcd(SimEtcdMember member)
    {
        if (
            member.Process.IsDead && Nodes.FirstOrDefault(node => node.Host == member.Host) is null or { IsDown: false }
        )
        {
            member.Start();
        }
    }

    private void TrackOperations(KeyChange change)
    {
        var before = Operations;
        var none = OperationRecords.None;
        var json = OperationJson.Default;
        Operations = change.Path switch
        {
            Prefix + "haagent/operation" => before with { Runbook = Read(json.RunbookRecord) ?? none.Runbook },
            Prefix + "haagent/backup" => before with { Backups = Read(json.BackupRecord) ?? none.Backups },
            Prefix + "haagent/state" => before with { State = Read(json.LastingState) ?? none.State },
            _ => before,
        };
        if (!ReferenceEquals(Operations.Runbook, before.Runbook))
        {
            World.Log.Write("operation", $"{Operations.Last?.Current?.Action} {Operations.Last?.Describe()}");
        }

        T? Read<T>(JsonTypeInfo<T> type) =>
            JsonSerializer.Deserialize(change.After?.Value.ToStringUtf8() ?? "null", type);
    }

    private SimEtcdMember? FindEtcdMemberOn(SimNode node) =>
        Etcd.Members.FirstOrDefault(member => member.Host == node.Host);

    internal void OnLoopStepped(SimNode node) => LoopStepped?.Invoke(node);

    internal void OnWriteRefused(SimNode node, string key, bool isDelete, TrackedDcsCall call) =>
        WriteRefused?.Invoke(node, key, isDelete, call);

    internal void OnPrePromoteSucceeded(SimNode node) => PrePromoteSucceeded?.Invoke(node);

    internal void OnCallback(SimNode node, Callback callback)
    {
        World.Count($"callback {callback}");
        World.Log.Write(node.Name, $"runs callback {callback}");
        CallbackRun?.Invoke(node, callback);
    }

    internal void OnEventApplied(SimAgent agent, NodeEvent nodeEvent, NodeState state) =>
        EventApplied?.Invoke(agent, nodeEvent, state);

    internal void OnIterationCompleted(SimNode node, NodeStatus status)
    {
        World.Count($"{DecisionKind.CoveragePrefix}{DecisionKind.From(status.Decision)}");
        IterationCompleted?.Invoke(node, status);
    }

    internal void OnAgentDied(SimNode node, SimAgent agent)
    {
        if (agent.UnhandledException is { } exception)
        {
            Violations.Add("code", $"the agent of {node} threw an exception: {exception}");
        }

        if (agent.ForeignPostStackTrace is { } stack)
        {
            Violations.Add("code", $"another thread posted to the event loop of {node}: {stack}");
        }

        AgentDied?.Invoke(node, agent);
    }
}
