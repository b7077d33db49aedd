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

/// <summary>A database host with its PostgreSQL server, its lease guard, and an agent that systemd restarts.</summary>
internal sealed class SimNode
{
    /// <summary>
    /// After a thaw, a process runs again within 100 ms. A server that it stops is killed about 20 ms later.
    /// </summary>
    private static readonly TimeSpan FirstStep = TimeSpan.FromMilliseconds(125);

    private static readonly TimeSpan Boot = TimeSpan.FromSeconds(20);

    /// <summary>systemd's <c>RestartSec</c> plus the startup time of the agent.</summary>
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
        Guard = new(host, server) { Watchdog = CreateWatchdog() };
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

    /// <summary>The agent's configuration file. The agent reads it at startup and on a reload.</summary>
    public LocalSettings Local { get; set; } = new(null, null, HasBootstrap: true);

    /// <summary>The agent process, or null if none is running.</summary>
    public SimAgent? Agent { get; private set; }

    public string Name => Host.Name;

    /// <summary>The full path of the node's member key in etcd.</summary>
    public string MemberKey { get; }

    /// <summary>True while the host is powered off.</summary>
    public bool IsDown { get; private set; }

    /// <summary>True if the watchdog device has ever reset the host.</summary>
    public bool WasReset { get; private set; }

    /// <summary>
    /// True if nothing can fence the server: the host is running without a watchdog device, and the agent and the guard
    /// are both dead or stopped.
    /// </summary>
    public bool IsUnwatched =>
        Guard.Watchdog is null
        && !Host.IsFrozen
        && Guard.Process is null or { IsFrozen: true }
        && Agent is null or { Process.IsFrozen: true };

    /// <summary>True just after a thaw of the host, when its guard or agent may not have run yet.</summary>
    public bool HasJustThawed => Host.ThawedAt is { } thawed && World.Time.Now - thawed <= FirstStep;

    /// <summary>True if the guard is not disarmed and its last lease has expired by the host's clock.</summary>
    public bool IsPastLeaseEnd => Guard.State != WordState.Disarmed && Host.Boottime > Guard.LastLeaseEnd;

    /// <summary>The reason for the last decision other than waiting for a lease request, if any.</summary>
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

    /// <param name="stay">If true, systemd does not restart the agent until <see cref="StartAgent"/> is called.</param>
    public void KillAgent(bool stay)
    {
        _maskedByFault = stay;
        Agent?.Process.Kill();
    }

    /// <summary>Cuts the power. All processes die, and data that was not flushed to disk is lost.</summary>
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

    /// <summary>Kills the server and deletes its data directory.</summary>
    public void LoseDirectory()
    {
        Server.KillEverything();
        Server.EndTools();
        Server.Directory.Clear();
        World.Journal.Write($"{Name}", "its data directory is lost");
    }

    /// <summary>Stops the agent and the server and restores a backup as a standby, as an operator would.</summary>
    public void RestoreBackupByHand(SimDirectory backup)
    {
        KillAgent(stay: true);
        Server.KillEverything();
        Server.EndTools();
        Server.RestoreBackup(backup);
        Server.Directory.HasStandbySignal = true;
    }

    /// <summary>A description of the server's state, for failure messages.</summary>
    public string ServerState =>
        Server switch
        {
            { Run: null, Tool: { } tool } => $"down, {tool.Process.Name} is running",
            { Run: null } => $"down, {Server.Directory.Content}, {Server.Directory.State}",
            { Run: { IsInRecovery: true, Receiver.IsStreaming: true } } => $"streaming on {Server.Directory.Branch}",
            { Run: { IsInRecovery: true } run } =>
                $"in recovery on {Server.Directory.Branch}, not streaming: {run.Receiver.Problem}",
            { IsWritable: true } => $"accepts writes on {Server.Directory.Branch}",
            _ => $"does not accept writes on {Server.Directory.Branch}",
        };

    /// <summary>Returns true if the server streams from <paramref name="upstream"/> and is on its timeline.</summary>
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

    private SimWatchdog? CreateWatchdog()
    {
        if (_cluster.Plan.WatchdogMargin is not { } margin)
        {
            return null;
        }

        return new SimWatchdog(Host, GetMargin, ResetHost);

        TimeSpan GetMargin() =>
            margin < 0 ? TimeSpan.FromSeconds(_cluster.Times.Ttl) / 2 : TimeSpan.FromSeconds(margin);
    }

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
