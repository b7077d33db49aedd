using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Settings;
using HaAgent.Core.Upkeep;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Checkers;
using HaAgent.Simulation.Etcd;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Postgres;
using SimServer = HaAgent.Simulation.Postgres.SimServer;

namespace HaAgent.Simulation.Cluster;

/// <summary>
/// A simulated cluster: database nodes with their agents and lease guards, and an etcd cluster. It also provides the
/// actions of an operator.
/// </summary>
internal sealed class SimCluster
{
    public const string Scope = "sim";
    public const string Prefix = "/service/sim/";

    private readonly List<(SimAgent Agent, Ticket Pending)> _asked = [];
    private readonly Dictionary<string, SimNode> _byName = [];
    private bool _paused;
    private bool _wasEverLed;

    public SimCluster(SimWorld world, ClusterPlan plan)
    {
        World = world;
        Plan = plan;
        Times = (plan.Ttl, plan.LoopWait, plan.RetryTimeout);
        Synchronous = (plan.SyncMode, plan.IsStrict, plan.SyncNodes);
        // The agents start with Patroni's minimum if ttl is lower.
        LongestTtl = Math.Max(plan.Ttl, ClusterPlan.ShortestOfPeers);
        IsFailsafe = plan.Failsafe;
        Violations = new(world);
        Scripts = new(plan.ScriptsTake) { MayRefuse = plan.ScriptsTake is null };
        var rates = world.Stream("clock rates");
        var hosts = Enumerable
            .Range(1, plan.Servers)
            .Select(i => new SimHost(world, $"n{i}", 1 + (((rates.Fraction() * 2) - 1) * plan.Drift)))
            .ToArray();
        EtcdHosts =
        [
            .. Enumerable
                .Range(0, plan.EtcdMembers)
                .Select(i => !plan.EtcdApart && i < hosts.Length ? hosts[i] : new SimHost(world, $"etcd{i + 1}")),
        ];
        Etcd = new(world, EtcdHosts) { Version = plan.OldEtcd ? "3.5.9" : "3.5.17" };
        if (plan.HasLogin)
        {
            Etcd.Auth.User = EtcdLogin;
        }

        Etcd.KeyChanged += change => _wasEverLed |= change.Path == Prefix + "leader" && change.After is not null;
        Servers = new(world) { Archive = null };
        Nodes = [.. hosts.Select(host => new SimNode(this, host, new SimServer(Servers, host, host.Name)))];
        foreach (var node in Nodes)
        {
            _byName.Add(node.Name, node);
        }
    }

    /// <summary>The credentials for clusters in which etcd requires authentication.</summary>
    public static (string Name, string Password) EtcdLogin => ("haagent", "secret");

    public SimWorld World { get; }
    public ClusterPlan Plan { get; }
    public Violations Violations { get; }
    public ScriptHabits Scripts { get; }
    public SimEtcd Etcd { get; }
    public ImmutableArray<SimHost> EtcdHosts { get; }
    public SimHistory Servers { get; }
    public IReadOnlyList<SimNode> Nodes { get; }

    /// <summary>The timing settings last written to <c>/config</c>, in seconds.</summary>
    public (int Ttl, int LoopWait, int RetryTimeout) Times { get; private set; }

    /// <summary>
    /// The last written <c>synchronous_mode</c>, <c>synchronous_mode_strict</c> and <c>synchronous_node_count</c>.
    /// </summary>
    public (string Mode, bool IsStrict, int Nodes) Synchronous { get; private set; }

    /// <summary><c>failsafe_mode</c> as last written to <c>/config</c>.</summary>
    public bool IsFailsafe { get; private set; }

    /// <summary>The time at which the operator's last request was made or is due to take effect.</summary>
    public TimeSpan LastRequestAt { get; private set; } = TimeSpan.MinValue / 2;

    /// <summary>Raised between any two steps of an agent's event loop.</summary>
    public event Action<SimNode>? Stepped;

    public event Action<SimNode, NodeStatus>? Turned;

    public event Action<SimNode, SimAgent>? AgentDied;

    /// <summary>Raised for each node event, with the node state after the event.</summary>
    public event Action<SimAgent, NodeEvent, NodeState>? Happened;

    /// <summary>Raised when an agent's write is refused, with the key name and whether it was a delete.</summary>
    public event Action<SimNode, string, bool, Errand>? Refused;

    public event Action<SimNode>? Agreed;

    public event Action<SimNode, Callback>? Told;

    /// <summary>
    /// Raised when a disk is reverted, including the node record. The second argument is a copy of the data directory
    /// before the revert.
    /// </summary>
    public event Action<SimNode, SimDirectory>? WholeDiskReverted;

    /// <summary>True if all agents run, every standby streams from a writable leader, and etcd has a quorum.</summary>
    public bool IsHealthy =>
        Etcd.HasQuorum
        && LeaderNode is { Server.IsWritable: true } leader
        && Nodes.All(node => node.Agent is { IsToldToEnd: false } && (node == leader || node.StreamsFrom(leader)));

    /// <summary>The committed value of the leader key, or null if the key does not exist.</summary>
    public string? Leader => Etcd.Leader(Prefix);

    public SimNode? LeaderNode => Leader is { } name ? Find(name) : null;

    /// <summary><c>maximum_lag_on_failover</c> in bytes.</summary>
    public long MaximumLag => Plan.MaximumLag;

    /// <summary>True if there has been no leader yet, or if the <c>/initialize</c> key is missing or empty.</summary>
    public bool IsFounding => Etcd.Find(Prefix + "initialize") is null or { Value: "" } || !_wasEverLed;

    public SimNode? Find(string name) => _byName.GetValueOrDefault(name);

    /// <summary>Starts all agents within two seconds, in random order.</summary>
    public void Start()
    {
        var chance = World.Stream("start");
        foreach (var node in Nodes)
        {
            World.Time.After(chance.Milliseconds(0, 2000), node.StartAgent);
        }
    }

    /// <summary>Powers off the node's host, including an etcd member that runs on it.</summary>
    public void PowerOff(SimNode node)
    {
        node.PowerOff();
        MemberOn(node)?.Kill();
    }

    public void PowerOn(SimNode node)
    {
        node.PowerOn();
        if (MemberOn(node) is { } member)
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
        directory.WentBack = directory.WasReplaced = true;
        node.Server.Write($"is reverted from {before.WalEnd} to {directory.WalEnd} ({scope})");
        if (scope == RevertScope.DataDirectory)
        {
            directory.CopyId = Servers.NewCopyId();
            return;
        }

        node.Record.Saved = snapshot.Record;
        WholeDiskReverted?.Invoke(node, before);
    }

    /// <summary>Starts the etcd member, unless it is running or its host is powered off.</summary>
    public void StartEtcd(SimMember member)
    {
        if (
            member.Process.IsDead && Nodes.FirstOrDefault(node => node.Host == member.Host) is null or { IsDown: false }
        )
        {
            member.Start();
        }
    }

    private SimMember? MemberOn(SimNode node) => Etcd.Members.FirstOrDefault(member => member.Host == node.Host);

    /// <summary>Sends <c>POST /switchover</c> to the leader's agent.</summary>
    /// <param name="candidate">The new leader, or null for any eligible member.</param>
    public void Switchover(SimNode leader, SimNode? candidate)
    {
        Ask(
            leader,
            new OperatorRequest.Switchover(new(leader.Name), candidate is null ? NodeName.Nobody : new(candidate.Name))
        );
    }

    /// <summary>The largest <c>ttl</c> that has been in effect, in seconds. No lease lasts longer.</summary>
    public int LongestTtl { get; private set; }

    /// <summary>True once an operator has written the leader key directly.</summary>
    public bool LeaderWasNamedByHand { get; set; }

    /// <summary>The requests that the operator has sent, with the agents that received them.</summary>
    public IReadOnlyList<(SimAgent Agent, Ticket Pending)> Asked => _asked;

    /// <summary>Queues a request at the node's agent, as its REST API does.</summary>
    /// <param name="takesEffectAfter">For a scheduled request, the delay until it is due.</param>
    public void Ask(SimNode node, OperatorRequest request, TimeSpan takesEffectAfter = default)
    {
        LastRequestAt = World.Time.Now + takesEffectAfter;
        if (node.Agent is { } agent && agent.Mailbox.Post(request) is { } ticket)
        {
            _asked.Add((agent, ticket));
        }
    }

    /// <summary>Sends <c>POST /failover</c> to the leader's agent or, without a leader, to the candidate's.</summary>
    public void Failover(SimNode candidate)
    {
        Ask(LeaderNode ?? candidate, new OperatorRequest.Failover(new(candidate.Name)));
    }

    /// <summary>Clears a scheduled switchover, as <c>DELETE /switchover</c> does.</summary>
    public void WithdrawSwitchover()
    {
        if (
            Etcd.Find(Prefix + "failover") is { Value: var value }
            && value.Contains("scheduled_at", StringComparison.Ordinal)
        )
        {
            Etcd.Faults.Put(Prefix + "failover", "{}");
        }
    }

    /// <summary>True if <c>/config</c> contains the <c>pause</c> setting.</summary>
    public bool ShowsPause =>
        Etcd.Find(Prefix + "config")?.Value.Contains("\"pause\"", StringComparison.Ordinal) == true;

    /// <summary>Writes <c>/config</c> as <c>haagentctl edit-config</c> does. Network faults do not affect it.</summary>
    public void PutConfig(bool pause)
    {
        LastRequestAt = World.Time.Now;
        _paused = pause;
        var document = (
            Plan with
            {
                Ttl = Times.Ttl,
                LoopWait = Times.LoopWait,
                RetryTimeout = Times.RetryTimeout,
                SyncMode = Synchronous.Mode,
                IsStrict = Synchronous.IsStrict,
                SyncNodes = Synchronous.Nodes,
                Failsafe = IsFailsafe,
            }
        ).Config(pause);
        Etcd.Faults.Put(Prefix + "config", document);
        World.Time.After(TimeSpan.FromSeconds(2), () =>
        {
            if (_paused == pause && Etcd.Find(Prefix + "config") is { } stored && stored.Value != document)
            {
                PutConfig(_paused); // The operator checks the result and retries if the write was lost.
            }
        });
    }

    /// <summary>
    /// Ends a pause that the operator has already canceled. A write made while etcd had no quorum can take effect much
    /// later, and an agent may restore an old configuration after the DCS has lost its data.
    /// </summary>
    public void EndBelatedPause()
    {
        if (!_paused && ShowsPause)
        {
            World.Count("pause took effect after it was canceled");
            PutConfig(pause: false);
        }
    }

    public void ChangeTimes((int Ttl, int LoopWait, int RetryTimeout) times)
    {
        Times = times;
        LongestTtl = Math.Max(LongestTtl, times.Ttl);
        PutConfig(_paused);
    }

    public void SwitchFailsafe()
    {
        IsFailsafe = !IsFailsafe;
        PutConfig(_paused);
    }

    public void ChangeSynchronous((string Mode, bool IsStrict, int Nodes) to)
    {
        SynchronousModeEnded |= to.Mode == "off";
        Synchronous = to;
        PutConfig(_paused);
    }

    /// <summary>True if synchronous mode was turned off at any time, which ends the guarantee of S4.</summary>
    public bool SynchronousModeEnded { get; private set; }

    internal void BetweenSteps(SimNode node) => Stepped?.Invoke(node);

    internal void OnRefused(SimNode node, string key, bool deletes, Errand errand) =>
        Refused?.Invoke(node, key, deletes, errand);

    internal void OnAgreed(SimNode node) => Agreed?.Invoke(node);

    internal void OnTold(SimNode node, Callback news)
    {
        World.Count($"callback {news}");
        World.Journal.Write(node.Name, $"runs callback {news}");
        Told?.Invoke(node, news);
    }

    internal void OnHappened(SimAgent agent, NodeEvent happened, NodeState after) =>
        Happened?.Invoke(agent, happened, after);

    internal void OnTurned(SimNode node, NodeStatus status)
    {
        World.Count($"{Deed.Counted}{Deed.Of(status.Decision)}");
        Turned?.Invoke(node, status);
    }

    internal void OnAgentDied(SimNode node, SimAgent agent)
    {
        if (agent.Broken is { } broken)
        {
            Violations.Add("code", $"the agent of {node} threw an exception: {broken}");
        }

        if (agent.ForeignPost is { } stack)
        {
            Violations.Add("code", $"another thread posted to the event loop of {node}: {stack}");
        }

        AgentDied?.Invoke(node, agent);
    }
}
