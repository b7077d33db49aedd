using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Loop;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Upkeep;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Grpc;
using HaAgent.Simulation.Etcd;
using HaAgent.Simulation.Guarding;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Postgres;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Simulation.Agents;

/// <summary>The simulated resources and the callbacks that a node provides to each of its agent processes.</summary>
internal sealed record AgentSurroundings
{
    public required NodeIdentity Identity { get; init; }

    /// <summary>The <c>etcd3</c> section of the configuration file.</summary>
    public required JsonObject Etcd { get; init; }
    public required Func<SimProcess, Uri, IGrpcChannel> ConnectToEtcd { get; init; }
    public required Func<SimProcess, TimeProvider, IPostgresServer> AttachToServer { get; init; }
    public required SimGuard Guard { get; init; }
    public required SimPromises Promises { get; init; }
    public required SimRecordFile Record { get; init; }

    /// <summary>Called when the DCS refuses a write. <see cref="WatchedDcs"/> describes the arguments.</summary>
    public required Action<string, bool, Errand> Refused { get; init; }

    /// <summary>Called when the agent runs a callback script.</summary>
    public required Action<Callback> Told { get; init; }

    /// <summary>Called when the <c>pre_promote</c> script exits with code 0.</summary>
    public required Action Agreed { get; init; }
    public required ScriptHabits Habits { get; init; }
    public required Func<string, SimAgent?> FindAgent { get; init; }
    public required Func<string, SimHost?> FindHost { get; init; }
    public required string BootstrapConfig { get; init; }
    public required Func<SimDirectory> Directory { get; init; }

    /// <summary>Returns the current contents of the configuration file.</summary>
    public required Func<LocalSettings> Local { get; init; }
}

/// <summary>One agent process. It runs the real HA loop and the real etcd client on simulated resources.</summary>
internal sealed class SimAgent
{
    private readonly AgentSurroundings _around;
    private readonly SimContext _pump;
    private readonly SimClock _clock;
    private readonly IPostgresServer _postgres;
    private Agent? _loop;
    private IDcs? _dcs;
    private NodeState? _known;

    public SimAgent(SimHost host, AgentSurroundings around)
    {
        _around = around;
        Process = host.Start("haagent");
        _clock = new(Process);
        _pump = new(Process);
        Mailbox = new(_clock);
        _postgres = around.AttachToServer(Process, _clock);
        Board.Published += OnPublished;
        _pump.Begin(Run);
    }

    public SimProcess Process { get; }
    public StatusBoard Board { get; } = new();
    public Mailbox Mailbox { get; }

    /// <summary>The wall-clock time on the agent's host.</summary>
    public DateTimeOffset UtcNow => _clock.GetUtcNow();

    /// <summary>The reason for the latest decision, or null before the first decision.</summary>
    public ReasonId? LastReason => Board.Latest?.Decision.Reason.Id;

    /// <summary>The simulation time of the last iteration that had a successful DCS reading.</summary>
    public TimeSpan HeardTheStoreAt { get; private set; } = TimeSpan.MinValue / 2;

    /// <summary>The exit code, or null if the agent is running or was killed.</summary>
    public int? ExitCode { get; private set; }

    /// <summary>The exception that terminated the agent, if any.</summary>
    public Exception? Broken { get; private set; }

    public string? ForeignPost => _pump.ForeignPost;

    /// <summary>Called between any two steps of the event loop.</summary>
    public Action? BetweenSteps
    {
        get => _pump.BetweenSteps;
        set => _pump.BetweenSteps = value;
    }

    /// <summary>Raised with the status that each iteration of the HA loop publishes.</summary>
    public event Action<NodeStatus>? Turned;

    /// <summary>Raised for each node event, with the node state after the event.</summary>
    public event Action<NodeEvent, NodeState>? Happened;

    /// <summary>Raised when the agent exits without being killed.</summary>
    public event Action? Exited;

    /// <summary>True once the agent has received a shutdown request. The shutdown itself may take long.</summary>
    public bool IsToldToEnd { get; private set; }

    public void RequestShutdown() =>
        Process.Deliver(() =>
        {
            IsToldToEnd = _loop is not null;
            _loop?.RequestShutdown();
        });

    /// <summary>Handles <c>GET /patroni</c>. Like the real REST server, it queries the current WAL position.</summary>
    public void GiveAnswer(Action<PeerAnswer> reply)
    {
        if (Board.Latest is not { } status || status.IsStale(Instant.Now(_clock)))
        {
            reply(new PeerAnswer.Unreachable(PeerSilence.NoPosition));
            return;
        }

        var asked = Instant.Now(_clock);
        var probe = _postgres.ProbeAsync(asked + TimeSpan.FromSeconds(1), CancellationToken.None);
        _ = probe.ContinueWith(
            answered => reply(Answer(status, answered.Result, asked)),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default
        );
    }

    /// <summary>Handles <c>POST /failsafe</c> as the real REST server does.</summary>
    /// <param name="asks">The leader that requests the failsafe promise.</param>
    /// <param name="reply">Receives the duration of the promise (null for a refusal) and an error text.</param>
    public void GivePromise(NodeName asks, Action<TimeSpan?, string> reply)
    {
        if (
            Board.Latest is not { Settings: { Failsafe: true, Ttl: var ttl } }
            || Mailbox.Post(new OperatorRequest.Promise(asks, ttl)) is not { } ticket
        )
        {
            reply(null, "502");
            return;
        }

        _pump.Begin(() => _ = ReplyAsync(ticket, ttl, reply));
    }

    private async Task ReplyAsync(Ticket ticket, TimeSpan ttl, Action<TimeSpan?, string> reply)
    {
        var isAccepted = await ticket.Finished is TicketState.Finished { Code: 200 };
        reply(isAccepted ? ttl : null, isAccepted ? "" : "refused");
    }

    private static PeerAnswer Answer(NodeStatus status, PostgresReading reading, Instant asked)
    {
        if (!reading.IsRunning || reading.Sql is not SqlReading.Answered sql)
        {
            return new PeerAnswer.Unreachable(PeerSilence.NoPosition);
        }

        if (sql.AskedAt < asked || (sql.InRecovery && status.WithholdsPosition))
        {
            return new PeerAnswer.Unreachable(PeerSilence.NoPosition);
        }

        return new PeerAnswer.Answered(
            sql.InRecovery,
            sql.Position,
            sql.Timeline,
            status.Settings.Tags,
            WatchdogFailed: false,
            Wire.StateText(status.State),
            Wire.RoleText(status.Role)
        )
        {
            ReplayPaused = sql.ReplayPaused,
            ReplaysOwnWal = sql.ReplaysOwnWal,
            HasMoreToReplay = sql.HasMoreToReplay,
            IsStreaming = sql.ReplicationState == "streaming",
            ClusterTimeline = status.ClusterTimeline,
        };
    }

    private void OnPublished(NodeStatus status)
    {
        HeardTheStoreAt = _dcs?.Latest is DcsReading.Answered ? Process.Host.World.Time.Now : HeardTheStoreAt;
        Turned?.Invoke(status);
    }

    /// <summary>Saves the dynamic configuration in the data directory, as the real agent does.</summary>
    private void Save(NodeStatus status, SimSettings settings)
    {
        if (status.State == PostgresState.Running)
        {
            _around.Directory().DynamicConfig = settings.DynamicJson;
        }

        // The code that writes postgresql.conf sees a change of the mode immediately.
        _around.Directory().IsSynchronous = settings.Current.Sync.IsOn;
    }

    private void Run()
    {
        var world = Process.Host.World;
        var chance = world.Stream($"agent {Process} {world.Time.Now.Ticks}");
        var settings = new SimSettings(_around.BootstrapConfig, _around.Directory().DynamicConfig, _around.Local);
        Board.Published += status => Save(status, settings);
        var loggers = new SimLoggers(world.Journal, Process.Host.Name);
        var options = EtcdOptions.Read(_around.Etcd, _around.Identity.Scope, null, _around.Identity.Name.Value);
        var current = settings.Current;
        var connection = new EtcdConnection(
            options,
            new(current.Ttl, current.LoopWait, current.RetryTimeout),
            _clock,
            chance.ToRandom(),
            NullLogger.Instance,
            address => _around.ConnectToEtcd(Process, address)
        );
        _dcs = new WatchedDcs(
            EtcdDcs.Start(options, connection, _clock, loggers.CreateLogger("HaAgent.Dcs")),
            _around.Identity.Name,
            _around.Refused
        );
        _loop = new Agent(
            new AgentParts
            {
                Identity = _around.Identity,
                Dcs = _dcs,
                Postgres = _postgres,
                Peers = new SimPeers(Process, _clock, _around.FindAgent, _around.FindHost),
                Guard = new SimLeaseGuard(_around.Guard, Process),
                Promises = _around.Promises.Of(Process, _clock),
                Record = _around.Record.Of(Process, _clock),
                Scripts = new SimScripts(
                    _around.Habits,
                    world.Stream($"scripts {Process} {world.Time.Now.Ticks}"),
                    _clock,
                    _around.Told,
                    _around.Agreed
                ),
                Settings = settings,
                Board = Board,
                Mailbox = Mailbox,
                Clock = _clock,
                Alarms = _clock,
                Random = chance.ToRandom(),
                Loggers = loggers,
            }
        );
        _loop.Happened += OnHappened;
        _ = RunLoopAsync(_loop);
    }

    /// <summary>Logs the event if it changed the node state, and forwards it to the subscribers.</summary>
    private void OnHappened(NodeEvent happened, NodeState after)
    {
        if (after != _known)
        {
            Process.Host.World.Journal.Remark(Process.Host.Name, () => EventText.Of(happened));
        }

        _known = after;
        Happened?.Invoke(happened, after);
    }

    private async Task RunLoopAsync(Agent loop)
    {
        try
        {
            ExitCode = await loop.RunAsync();
        }
        catch (Exception broken) // The cluster reports the exception as a violation.
        {
            Broken = broken;
            ExitCode = -1;
        }

        Process.Host.World.Journal.Write($"{Process.Host}", $"the agent exited with code {ExitCode}");
        Process.Kill();
        Exited?.Invoke();
    }
}
