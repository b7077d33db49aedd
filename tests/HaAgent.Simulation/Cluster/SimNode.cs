using System.Text.Json.Nodes;
using HaAgent.Core.Reasons;
using HaAgent.Guard.Deadlines;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Guarding;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Postgres;
using HaAgent.Simulation.PostgresAdapter;

namespace HaAgent.Simulation.Cluster;

/// <summary>A database host with its PostgreSQL server, its lease guard, and an agent that systemd restarts.</summary>
internal sealed class SimNode
{
    /// <summary>
    /// After a host is thawed, its agent or guard runs within 100 ms and needs about 20 ms more to kill the server.
    /// </summary>
    private static readonly TimeSpan ThawGracePeriod = TimeSpan.FromMilliseconds(125);

    private static readonly TimeSpan BootDuration = TimeSpan.FromSeconds(20);

    /// <summary>systemd's <c>RestartSec</c> plus the startup time of the agent.</summary>
    private static readonly TimeSpan AgentRestartDelay = TimeSpan.FromMilliseconds(400);

    private readonly SimCluster _cluster;
    private readonly SimAgentEnvironment _agentEnvironment;

    public SimNode(SimCluster cluster, SimHost host, SimPostgresServer server)
    {
        _cluster = cluster;
        Host = host;
        Server = server;
        MemberKey = $"{SimCluster.Prefix}members/{host.Name}";
        Guard = new(host, server) { Watchdog = CreateWatchdog() };
        PromiseFile = new(host);
        RecordFile = new(server.Faults);
        Cutovers = new(server);
        _agentEnvironment = new()
        {
            Identity = new NodeIdentity(
                new NodeName(host.Name),
                cluster.Plan.RealEtcd?.Scope ?? SimCluster.Scope,
                $"postgres://{host}:5432/postgres",
                $"http://{host}:8008/patroni"
            )
            {
                WalKey = $"key-{host}",
                Site = cluster.Plan.GetSite(host.Name),
            },
            Etcd = cluster.Plan.RealEtcd is { } real ? new() { ["hosts"] = real.Hosts } : BuildEtcdSection(cluster),
            Consul = cluster.Consul,
            Kubernetes = cluster.Kubernetes,
            ZooKeeper = cluster.Plan.HasZooKeeper ? cluster.Etcd : null,
            ConnectToEtcd = cluster.Plan.RealEtcd?.Connect ?? cluster.Etcd.Connect,
            AttachToServer = (process, clock) => new SimPostgresAdapter(server, process, clock),
            Guard = Guard,
            PromiseFile = PromiseFile,
            RecordFile = RecordFile,
            OnWriteRefused = (key, isDelete, call) => cluster.OnWriteRefused(this, key, isDelete, call),
            ScriptBehavior = cluster.Scripts,
            PoolerBehavior = cluster.Poolers,
            OnPrePromoteSucceeded = () => cluster.OnPrePromoteSucceeded(this),
            OnCallback = callback => cluster.OnCallback(this, callback),
            FindAgent = name => cluster.Find(name)?.Agent,
            FindHost = name => cluster.Find(name)?.Host,
            IsServerListening = name => cluster.Find(name)?.Server.Instance is { Postmaster.IsDead: false },
            BootstrapConfig = cluster.Plan.BuildDynamicConfig(),
            GetDirectory = () => server.Directory,
            ReadLocalSettings = () => LocalSettings,
            GetOutdatedPid = () => OutdatedPid,
            Cutovers = Cutovers,
        };
    }

    public SimHost Host { get; }
    public SimPostgresServer Server { get; }
    public SimGuard Guard { get; }
    public SimPromiseFile PromiseFile { get; }
    public SimRecordFile RecordFile { get; }
    public SimCutovers Cutovers { get; }

    /// <summary>The agent's configuration file. The agent reads it at startup and on a reload.</summary>
    public LocalSettings LocalSettings { get; set; } = new(null, null, HasBootstrap: true);

    /// <summary>The agent process, or null if none is running.</summary>
    public SimAgent? Agent { get; private set; }

    public string Name => Host.Name;

    /// <summary>The postmaster that a rollout has to replace, or null.</summary>
    public int? OutdatedPid { get; set; }

    /// <summary>The full path of the node's member key in etcd.</summary>
    public string MemberKey { get; }

    /// <summary>True while the host is powered off.</summary>
    public bool IsDown => Host.IsPoweredOff;

    /// <summary>Whether the host is up, and has an agent that is not frozen.</summary>
    public bool IsAgentActive => !IsDown && !Host.IsFrozen && Agent is { Process.IsFrozen: false };

    /// <summary>Whether there is an agent, and it is frozen.</summary>
    public bool IsAgentFrozen => Agent is { Process.IsFrozen: true };

    /// <summary>True if systemd does not restart the agent when it exits.</summary>
    public bool IsRestartDisabled { get; private set; }

    /// <summary>The latest time at which a requested restart of the server was or will be due.</summary>
    public TimeSpan RestartDueAt { get; set; }

    /// <summary>True if the watchdog device has ever reset the host.</summary>
    public bool WasReset { get; private set; }

    /// <summary>
    /// True if nothing can fence the server: the host is running without a watchdog device, and the agent and the guard
    /// are both dead or frozen.
    /// </summary>
    public bool IsUnguarded =>
        Guard.Watchdog is null
        && !Host.IsFrozen
        && Guard.Process is null or { IsFrozen: true }
        && Agent is null or { Process.IsFrozen: true };

    /// <summary>True just after a thaw of the host, when its guard or agent may not have run yet.</summary>
    public bool HasJustThawed => Host.ThawedAt is { } thawed && World.Time.Now - thawed <= ThawGracePeriod;

    /// <summary>True if the guard is not disarmed and its last lease has expired by the host's clock.</summary>
    public bool IsPastLeaseEnd => Guard.State != DeadlineState.Disarmed && Host.Boottime > Guard.LastLeaseEnd;

    /// <summary>The reason for the last decision, ignoring decisions to wait for a pending DCS request.</summary>
    public ReasonId? LastReason { get; private set; }

    public void StartAgent()
    {
        if (Agent is not null || IsDown)
        {
            return;
        }

        IsRestartDisabled = false;
        var agent = new SimAgent(Host, _agentEnvironment);
        Agent = agent;
        agent.IterationCompleted += OnIterationCompleted;
        agent.EventApplied += (nodeEvent, state) => _cluster.OnEventApplied(agent, nodeEvent, state);
        agent.Process.Died += () => OnDied(agent);
        agent.BetweenSteps = () => _cluster.OnLoopStepped(this);
    }

    /// <summary>Kills the agent process.</summary>
    /// <param name="stayDown">
    /// If true, systemd does not restart the agent until <see cref="StartAgent"/> is called.
    /// </param>
    public void KillAgent(bool stayDown)
    {
        IsRestartDisabled = stayDown;
        Agent?.Process.Kill();
    }

    /// <summary>Shuts the agent and its server down cleanly, as <c>systemctl stop</c> does.</summary>
    public void StopService()
    {
        IsRestartDisabled = true;
        Agent?.RequestShutdown();
    }

    /// <summary>
    /// Starts the agent, as <c>systemctl start</c> does: after its exit if it is still shutting down.
    /// </summary>
    public void StartService()
    {
        IsRestartDisabled = false;
        StartAgent();
    }

    /// <summary>Cuts the power. All processes die, and data that was not flushed to disk is lost.</summary>
    public void PowerOff()
    {
        Host.IsPoweredOff = true;
        Agent?.Process.Kill();
        Server.LosePower();
        Guard.Reboot();
        Host.Thaw();
    }

    public void PowerOn()
    {
        Host.IsPoweredOff = false;
        StartAgent();
    }

    /// <summary>Runs <c>pg_ctl stop -m smart</c> while a client is connected that never disconnects.</summary>
    public void BeginSmartShutdown()
    {
        // No client can be connected to a server that is still starting.
        if (Server.Instance is { HasClients: true } instance)
        {
            instance.Transactions.Open(SimClient.Host);
        }

        Server.StopManually(StopMode.Smart);
    }

    /// <summary>Kills the server and deletes its data directory.</summary>
    public void LoseDirectory()
    {
        Server.KillAllProcesses();
        Server.KillTools();
        Server.Directory.Clear();
        World.Log.Write($"{Name}", "its data directory is lost");
    }

    /// <summary>Stops the agent and the server and restores a backup as a standby, as an operator would.</summary>
    public void RestoreBackupManually(SimDirectory backup)
    {
        KillAgent(stayDown: true);
        Server.KillAllProcesses();
        Server.KillTools();
        Server.RestoreBackup(backup);
        Server.Directory.HasStandbySignal = true;
    }

    /// <summary>A description of the server's state, for failure messages.</summary>
    public string ServerState =>
        Server switch
        {
            { Instance: null, Tool: { } tool } => $"down, {tool.Process.Name} is running",
            { Instance: null } => $"down, {Server.Directory.Content}, {Server.Directory.State}",
            { Instance: { IsInRecovery: true, Receiver.IsStreaming: true } } =>
                $"streaming on {Server.Directory.Branch}",
            { Instance: { IsInRecovery: true } instance } =>
                $"in recovery on {Server.Directory.Branch}, not streaming: {instance.Receiver.Problem}",
            { IsWritable: true } => $"accepts writes on {Server.Directory.Branch}",
            _ => $"does not accept writes on {Server.Directory.Branch}",
        };

    /// <summary>Returns true if the server streams from <paramref name="upstream"/> and is on its timeline.</summary>
    public bool StreamsFrom(SimNode upstream) =>
        Server.Instance is { IsInRecovery: true, Receiver.IsStreaming: true }
        && Server.Directory.UpstreamUrl == upstream.Server.ConnUrl
        && Server.Directory.Branch == upstream.Server.Directory.Branch;

    private SimWorld World => Host.World;

    private static JsonObject BuildEtcdSection(SimCluster cluster)
    {
        var section = new JsonObject
        {
            ["hosts"] = new JsonArray([.. cluster.EtcdHosts.Select(host => (JsonNode)$"{host}:2379")]),
        };
        if (cluster.Plan.HasEtcdAuthentication)
        {
            (section["username"], section["password"]) = SimCluster.EtcdCredentials;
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
            margin < 0
                ? _cluster.Plan.LeaseTerms.GetGuarantee(TimeSpan.FromSeconds(_cluster.Config.Timing.Ttl)) / 2
                : TimeSpan.FromSeconds(margin);
    }

    private void ResetHost()
    {
        WasReset = true;
        World.Log.Write(Name, "its watchdog device resets the host");
        World.Count("a watchdog device reset its host");
        _cluster.PowerOff(this);
        World.Time.After(BootDuration, () => _cluster.PowerOn(this));
    }

    private void OnIterationCompleted(NodeStatus status)
    {
        LastReason = status.Decision.Reason.Id is var reason and not ReasonId.DcsRequestPending ? reason : LastReason;
        _cluster.OnIterationCompleted(this, status);
    }

    private void OnDied(SimAgent agent)
    {
        if (Agent != agent)
        {
            return;
        }

        Agent = null;
        _cluster.OnAgentDied(this, agent);
        if (!IsRestartDisabled && !IsDown)
        {
            _cluster.World.Time.After(AgentRestartDelay, () =>
            {
                if (!IsRestartDisabled)
                {
                    StartAgent();
                }
            });
        }
    }
}
