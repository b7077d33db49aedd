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

/// <summary>What an agent is made of besides itself.</summary>
internal sealed record AgentSurroundings
{
    public required NodeIdentity Identity { get; init; }

    /// <summary>The <c>etcd3</c> section.</summary>
    public required JsonObject Etcd { get; init; }
    public required Func<SimProcess, Uri, IGrpcChannel> ConnectToEtcd { get; init; }
    public required Func<SimProcess, TimeProvider, IPostgresServer> AttachToServer { get; init; }
    public required SimGuard Guard { get; init; }
    public required SimPromises Promises { get; init; }
    public required SimRecordFile Record { get; init; }

    /// <summary>See <see cref="WatchedDcs"/>.</summary>
    public required Action<string, bool, Errand> Refused { get; init; }

    /// <summary>The operator's scripts were told something.</summary>
    public required Action<Callback> Told { get; init; }

    /// <summary>The operator's <c>pre_promote</c> script has agreed.</summary>
    public required Action Agreed { get; init; }
    public required ScriptHabits Habits { get; init; }
    public required Func<string, SimAgent?> FindAgent { get; init; }
    public required Func<string, SimHost?> FindHost { get; init; }
    public required string BootstrapConfig { get; init; }
    public required Func<SimDirectory> Directory { get; init; }

    /// <summary>The configuration file, as it is now.</summary>
    public required Func<LocalSettings> Local { get; init; }
}

/// <summary>One agent process: the product's loop and pump, its core and its etcd client, over simulated parts.</summary>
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

    /// <summary>The wall clock of its host, as it sees it.</summary>
    public DateTimeOffset UtcNow => _clock.GetUtcNow();

    /// <summary>Of the last turn's decision; null before the first.</summary>
    public ReasonId? LastReason => Board.Latest?.Decision.Reason.Id;

    /// <summary>When it last made a turn with an answer of the store before it.</summary>
    public TimeSpan HeardTheStoreAt { get; private set; } = TimeSpan.MinValue / 2;

    /// <summary>How the agent ended by itself; null while it runs.</summary>
    public int? ExitCode { get; private set; }

    /// <summary>An exception that ended it; null: none.</summary>
    public Exception? Broken { get; private set; }

    public string? ForeignPost => _pump.ForeignPost;

    /// <summary>Called between any two steps of the pump.</summary>
    public Action? BetweenSteps
    {
        get => _pump.BetweenSteps;
        set => _pump.BetweenSteps = value;
    }

    /// <summary>Each turn's status, as it is published.</summary>
    public event Action<NodeStatus>? Turned;

    /// <summary>Each event of the node, with what it knows then.</summary>
    public event Action<NodeEvent, NodeState>? Happened;

    /// <summary>Raised when the process ended by itself.</summary>
    public event Action? Exited;

    /// <summary>It ends as soon as it can, which may be long after.</summary>
    public bool IsToldToEnd { get; private set; }

    public void RequestShutdown() =>
        Process.Deliver(() =>
        {
            IsToldToEnd = _loop is not null;
            _loop?.RequestShutdown();
        });

    /// <summary>GET /patroni, as the product's REST server answers it: with a position measured now.</summary>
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

    /// <summary>POST /failsafe, as the product's REST server answers it.</summary>
    /// <param name="reply">For how long it leads nowhere, null for a refusal, and why.</param>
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

    private static PeerAnswer Answer(NodeStatus status, PostgresReading reading, Instant asked) =>
        reading.IsRunning
        && reading.Sql is SqlReading.Answered sql
        && sql.AskedAt >= asked
        && !(sql.InRecovery && status.WithholdsPosition)
            ? new PeerAnswer.Answered(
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
            }
            : new PeerAnswer.Unreachable(PeerSilence.NoPosition);

    private void OnPublished(NodeStatus status)
    {
        HeardTheStoreAt = _dcs?.Latest is DcsReading.Answered ? Process.Host.World.Time.Now : HeardTheStoreAt;
        Turned?.Invoke(status);
    }

    /// <summary>As the product's host does it.</summary>
    private void Save(NodeStatus status, SimSettings settings)
    {
        if (status.State == PostgresState.Running)
        {
            _around.Directory().DynamicConfig = settings.DynamicJson;
        }

        _around.Directory().IsSynchronous = settings.Current.Sync.IsOn; // what writes the server's files knows it at once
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

    /// <summary>What changed nothing is not worth a line.</summary>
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
        catch (Exception broken) // shown with the run, which it fails
        {
            Broken = broken;
            ExitCode = -1;
        }

        Process.Host.World.Journal.Write($"{Process.Host}", $"the agent ended with code {ExitCode}");
        Process.Kill();
        Exited?.Invoke();
    }
}
