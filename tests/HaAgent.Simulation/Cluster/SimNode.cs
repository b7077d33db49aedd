using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Settings;
using HaAgent.Guard;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Guarding;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Cluster;

/// <summary>A database host: its server, its guard, and the agent that systemd keeps running there.</summary>
internal sealed class SimNode
{
    /// <summary>Within 100 ms of a thaw the scheduler runs a process again, and a server that it ends has 20 ms to heed it before it is killed.</summary>
    private static readonly TimeSpan FirstStep = TimeSpan.FromMilliseconds(125);

    private static readonly TimeSpan Boot = TimeSpan.FromSeconds(20);

    /// <summary>systemd's RestartSec and the start of the program.</summary>
    private static readonly TimeSpan Restart = TimeSpan.FromMilliseconds(400);

    private readonly SimCluster _cluster;
    private readonly AgentSurroundings _around;
    private bool _maskedByFault;

    public SimNode(SimCluster cluster, SimHost host, SimServer server)
    {
        _cluster = cluster;
        Host = host;
        Server = server;
        MemberKey = $"{SimCluster.Prefix}members/{host.Name}";
        Guard = new(host, server)
        {
            Watchdog = cluster.Plan.WatchdogMargin is not { } margin
                ? null
                : new(
                    host,
                    () => margin < 0 ? TimeSpan.FromSeconds(cluster.Times.Ttl) / 2 : TimeSpan.FromSeconds(margin),
                    ResetHost
                ),
        };
        Promises = new(host);
        Record = new(server.Faults);
        _around = new()
        {
            Identity = new NodeIdentity(
                new NodeName(host.Name),
                SimCluster.Scope,
                $"postgres://{host}:5432/postgres",
                $"http://{host}:8008/patroni",
                null
            ),
            Etcd = EtcdSection(cluster),
            ConnectToEtcd = (process, address) => cluster.Etcd.Connect(process, address),
            AttachToServer = (process, clock) => new SimPostgres(server, process, clock),
            Guard = Guard,
            Promises = Promises,
            Record = Record,
            Refused = (key, deletes, errand) => cluster.OnRefused(this, key, deletes, errand),
            Habits = cluster.Scripts,
            Agreed = () => cluster.OnAgreed(this),
            Told = news => cluster.OnTold(this, news),
            FindAgent = name => cluster.Find(name)?.Agent,
            FindHost = name => cluster.Find(name)?.Host,
            BootstrapConfig = cluster.Plan.Config(),
            Directory = () => server.Directory,
            Local = () => Local,
        };
    }

    public SimHost Host { get; }
    public SimServer Server { get; }
    public SimGuard Guard { get; }
    public SimPromises Promises { get; }
    public SimRecordFile Record { get; }

    /// <summary>The agent's configuration file; it is read when the agent starts, and when an operator has it reloaded.</summary>
    public LocalSettings Local { get; set; } = new(null, null, HasBootstrap: true);

    /// <summary>Null while none runs.</summary>
    public SimAgent? Agent { get; private set; }

    public string Name => Host.Name;

    /// <summary>The full path of its member record in etcd.</summary>
    public string MemberKey { get; }

    /// <summary>The machine is off.</summary>
    public bool IsDown { get; private set; }

    /// <summary>By its watchdog device, at any time.</summary>
    public bool WasReset { get; private set; }

    /// <summary>Agent and guard are both dead or stopped, while the machine runs, and no watchdog device would reset it.</summary>
    public bool IsUnwatched =>
        Guard.Watchdog is null
        && !Host.IsFrozen
        && Guard.Process is null or { IsFrozen: true }
        && Agent is null or { Process.IsFrozen: true };

    /// <summary>The whole host was frozen, and its guard or agent may not have made its first step yet.</summary>
    public bool HasJustThawed => Host.ThawedAt is { } thawed && World.Time.Now - thawed <= FirstStep;

    /// <summary>The end of the lease that the guard was last told of has passed, by the own clock.</summary>
    public bool IsPastLeaseEnd => Guard.State != WordState.Disarmed && Host.Boottime > Guard.LastLeaseEnd;

    /// <summary>Of the last decision that was more than to wait for the store; null before the first.</summary>
    public ReasonId? LastReason { get; private set; }

    public void StartAgent()
    {
        if (Agent is not null || IsDown)
        {
            return;
        }

        _maskedByFault = false;
        var agent = new SimAgent(Host, _around);
        Agent = agent;
        agent.Turned += OnTurned;
        agent.Happened += (happened, after) => _cluster.OnHappened(agent, happened, after);
        agent.Process.Died += () => OnDied(agent);
        agent.BetweenSteps = () => _cluster.BetweenSteps(this);
    }

    /// <param name="stay">It is not started again before <see cref="StartAgent"/>.</param>
    public void KillAgent(bool stay)
    {
        _maskedByFault = stay;
        Agent?.Process.Kill();
    }

    /// <summary>The machine loses power: everything on it, the unwritten part of its memory too.</summary>
    public void PowerOff()
    {
        IsDown = true;
        Agent?.Process.Kill();
        Server.PowerLoss();
        Guard.Reboot();
        Host.Thaw();
    }

    public void PowerOn()
    {
        IsDown = false;
        StartAgent();
    }

    /// <summary>Somebody removes the data directory, with the server that ran from it.</summary>
    public void LoseDirectory()
    {
        Server.KillEverything();
        Server.EndTools();
        Server.Directory.Clear();
        World.Journal.Write($"{Name}", "its data directory is lost");
    }

    /// <summary>An operator stops the agent and the server, and restores a backup as a standby.</summary>
    public void RestoreBackupByHand(SimDirectory backup)
    {
        KillAgent(stay: true);
        Server.KillEverything();
        Server.EndTools();
        Server.RestoreBackup(backup);
        Server.Directory.HasStandbySignal = true;
    }

    /// <summary>For a report.</summary>
    public string ServerState =>
        Server switch
        {
            { Run: null, Tool: not null } => "a tool works on its directory",
            { Run: null } => $"down, {Server.Directory.Content}, {Server.Directory.State}",
            { Run: { IsInRecovery: true } run } =>
                $"in recovery on {Server.Directory.Branch}, {(run.Receiver.IsStreaming ? "streaming" : $"not streaming: {run.Receiver.Problem}")}",
            { IsWritable: true } => $"takes writes on {Server.Directory.Branch}",
            _ => $"takes no writes on {Server.Directory.Branch}",
        };

    /// <summary>In recovery, and fed by that one.</summary>
    public bool StreamsFrom(SimNode upstream) =>
        Server.Run is { IsInRecovery: true, Receiver.IsStreaming: true }
        && Server.Directory.UpstreamUrl == upstream.Server.ConnUrl
        && Server.Directory.Branch == upstream.Server.Directory.Branch;

    private SimWorld World => Host.World;

    private static JsonObject EtcdSection(SimCluster cluster)
    {
        var section = new JsonObject
        {
            ["hosts"] = new JsonArray([.. cluster.EtcdHosts.Select(host => (JsonNode)$"{host}:2379")]),
        };
        if (cluster.Plan.HasLogin)
        {
            (section["username"], section["password"]) = SimCluster.EtcdLogin;
        }

        return section;
    }

    public override string ToString() => Name;

    private void ResetHost()
    {
        WasReset = true;
        World.Journal.Write(Name, "its watchdog device resets the host");
        World.Count("a watchdog device reset its host");
        _cluster.PowerOff(this);
        World.Time.After(Boot, () => _cluster.PowerOn(this));
    }

    private void OnTurned(NodeStatus status)
    {
        LastReason = status.Decision.Reason.Id is var reason and not ReasonId.LeaseRequestUnderWay
            ? reason
            : LastReason;
        _cluster.OnTurned(this, status);
    }

    private void OnDied(SimAgent agent)
    {
        if (Agent != agent)
        {
            return;
        }

        Agent = null;
        _cluster.OnAgentDied(this, agent);
        if (!_maskedByFault && !IsDown)
        {
            _cluster.World.Time.After(Restart, () =>
            {
                if (!_maskedByFault)
                {
                    StartAgent();
                }
            });
        }
    }
}
