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

/// <summary>A whole cluster: databases with agents and guards, etcd, and clients that write to whatever takes it.</summary>
internal sealed class SimCluster
{
    public const string Scope = "sim";
    public const string Prefix = "/service/sim/";

    private readonly List<(SimAgent Agent, Ticket Ticket)> _asked = [];
    private readonly Dictionary<string, SimNode> _byName = [];
    private bool _paused;
    private bool _wasEverLed;

    public SimCluster(SimWorld world, ClusterPlan plan)
    {
        World = world;
        Plan = plan;
        Times = (plan.Ttl, plan.LoopWait, plan.RetryTimeout);
        Synchronous = (plan.SyncMode, plan.IsStrict, plan.SyncNodes);
        LongestTtl = Math.Max(plan.Ttl, ClusterPlan.ShortestOfPeers); // shorter ones are raised at first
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

    /// <summary>Of clusters that need one.</summary>
    public static (string Name, string Password) EtcdLogin => ("haagent", "secret");

    public SimWorld World { get; }
    public ClusterPlan Plan { get; }
    public Violations Violations { get; }
    public ScriptHabits Scripts { get; }
    public SimEtcd Etcd { get; }
    public ImmutableArray<SimHost> EtcdHosts { get; }
    public SimHistory Servers { get; }
    public IReadOnlyList<SimNode> Nodes { get; }

    /// <summary>As last written to <c>/config</c>; seconds.</summary>
    public (int Ttl, int LoopWait, int RetryTimeout) Times { get; private set; }

    /// <summary>synchronous_mode, synchronous_mode_strict and synchronous_node_count as last written.</summary>
    public (string Mode, bool IsStrict, int Nodes) Synchronous { get; private set; }

    /// <summary><c>failsafe_mode</c> as last written to <c>/config</c>.</summary>
    public bool IsFailsafe { get; private set; }

    /// <summary>When an operator last asked for anything.</summary>
    public TimeSpan LastRequestAt { get; private set; } = TimeSpan.MinValue / 2;

    /// <summary>Called between any two steps of an agent's pump.</summary>
    public event Action<SimNode>? Stepped;

    public event Action<SimNode, NodeStatus>? Turned;

    public event Action<SimNode, SimAgent>? AgentDied;

    /// <summary>Each event of an agent, with what its node knows then.</summary>
    public event Action<SimAgent, NodeEvent, NodeState>? Happened;

    /// <summary>An agent was told that its write of a key, or its deletion, was refused.</summary>
    public event Action<SimNode, string, bool, Errand>? Refused;

    /// <summary>The <c>pre_promote</c> script of a node has agreed.</summary>
    public event Action<SimNode>? Agreed;

    /// <summary>An agent had the operator's scripts told something.</summary>
    public event Action<SimNode, Callback>? Told;

    /// <summary>A node's disk was reverted with its record; with a copy of its data directory from before.</summary>
    public event Action<SimNode, SimDirectory>? WholeDiskReverted;

    /// <summary>All agents run, every standby streams from a writable leader, and etcd has a quorum.</summary>
    public bool IsHealthy =>
        Etcd.HasQuorum
        && LeaderNode is { Server.IsWritable: true } leader
        && Nodes.All(node => node.Agent is { IsToldToEnd: false } && (node == leader || node.StreamsFrom(leader)));

    /// <summary>The leader key's value in the store's true state; null when there is none.</summary>
    public string? Leader => Etcd.Leader(Prefix);

    public SimNode? LeaderNode => Leader is { } name ? Find(name) : null;

    /// <summary><c>maximum_lag_on_failover</c>, bytes.</summary>
    public long MaximumLag => Plan.MaximumLag;

    /// <summary>There was no leader yet, or a founder's claim is open: what becomes writable now founds the cluster.</summary>
    public bool IsFounding => Etcd.Find(Prefix + "initialize") is null or { Value: "" } || !_wasEverLed;

    /// <summary>Nobody has led yet.</summary>
    public bool IsUntouched => !_wasEverLed;

    public SimNode? Find(string name) => _byName.GetValueOrDefault(name);

    /// <summary>The agents start, one soon after the other.</summary>
    public void Start()
    {
        var chance = World.Stream("start");
        foreach (var node in Nodes)
        {
            World.Time.After(chance.Milliseconds(0, 2000), node.StartAgent);
        }
    }

    /// <summary>The machine loses power, with the member of etcd that may run on it.</summary>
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

    /// <summary>Unless its machine is off, or it runs.</summary>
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

    /// <summary>POST /switchover to the leader's agent.</summary>
    /// <param name="candidate">Null: anybody.</param>
    public void Switchover(SimNode leader, SimNode? candidate)
    {
        Ask(
            leader,
            new OperatorRequest.Switchover(new(leader.Name), candidate is null ? NodeName.Nobody : new(candidate.Name))
        );
    }

    /// <summary>Of all that were in force, seconds: a lease may be as long.</summary>
    public int LongestTtl { get; private set; }

    /// <summary>An operator has put the leader key himself.</summary>
    public bool LeaderWasNamedByHand { get; set; }

    /// <summary>What operators left in agents' mailboxes, and with whom.</summary>
    public IReadOnlyList<(SimAgent Agent, Ticket Ticket)> Asked => _asked;

    /// <summary>Leaves a request with an agent, as its REST API does.</summary>
    /// <param name="takesEffectAfter">When a stop that it asks for is to be expected.</param>
    public void Ask(SimNode node, OperatorRequest request, TimeSpan takesEffectAfter = default)
    {
        LastRequestAt = World.Time.Now + takesEffectAfter;
        if (node.Agent is { } agent && agent.Mailbox.Post(request) is { } ticket)
        {
            _asked.Add((agent, ticket));
        }
    }

    /// <summary>POST /failover to whichever agent answers.</summary>
    public void Failover(SimNode candidate)
    {
        Ask(LeaderNode ?? candidate, new OperatorRequest.Failover(new(candidate.Name)));
    }

    /// <summary>DELETE /switchover: one that still waits for its time is emptied.</summary>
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

    /// <summary>What haagentctl goes by.</summary>
    public bool ShowsPause =>
        Etcd.Find(Prefix + "config")?.Value.Contains("\"pause\"", StringComparison.Ordinal) == true;

    /// <summary>haagentctl edit-config, by an operator whose own way to etcd is never cut.</summary>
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
                PutConfig(_paused); // an operator looks whether it was taken, and tries again
            }
        });
    }

    /// <summary>
    /// A pause that was written while etcd had no majority may take effect long after it was taken back, and one that the store had lost is
    /// written down again: whoever looks at the cluster then sees it, and ends it.
    /// </summary>
    public void EndBelatedPause()
    {
        if (!_paused && ShowsPause)
        {
            World.Count("a pause took effect after it was taken back");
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

    /// <summary>An operator changes what clients are promised.</summary>
    public void ChangeSynchronous((string Mode, bool IsStrict, int Nodes) to)
    {
        SynchronousModeEnded |= to.Mode == "off";
        Synchronous = to;
        PutConfig(_paused);
    }

    /// <summary>At some time nobody was bound any more by what had been promised.</summary>
    public bool SynchronousModeEnded { get; private set; }

    internal void BetweenSteps(SimNode node) => Stepped?.Invoke(node);

    internal void OnRefused(SimNode node, string key, bool deletes, Errand errand) =>
        Refused?.Invoke(node, key, deletes, errand);

    internal void OnAgreed(SimNode node) => Agreed?.Invoke(node);

    internal void OnTold(SimNode node, Callback news)
    {
        World.Count($"told {news}");
        World.Journal.Write(node.Name, $"scripts are told {news}");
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
            Violations.Add("code", $"the agent of {node} broke: {broken}");
        }

        if (agent.ForeignPost is { } stack)
        {
            Violations.Add("code", $"something was posted to the pump of {node} from a foreign thread: {stack}");
        }

        AgentDied?.Invoke(node, agent);
    }
}
