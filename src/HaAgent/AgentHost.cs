using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Loop;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;
using HaAgent.Core.Settings;
using HaAgent.Dcs.Etcd;
using HaAgent.Guard;
using HaAgent.Guarding;
using HaAgent.Logging;
using HaAgent.Naming;
using HaAgent.Postgres;
using HaAgent.Rest;
using HaAgent.Runtime;
using HaAgent.Scripts;
using HaAgent.Systemd;

namespace HaAgent;

/// <summary>Creates and connects all components of the agent, and runs the agent until it exits.</summary>
internal sealed class AgentHost : IAsyncDisposable, ISettingsUser
{
    /// <summary>How long the shutdown waits for pending callbacks. systemd is asked to wait 50% longer.</summary>
    private static readonly TimeSpan LastCallbacks = TimeSpan.FromSeconds(10);
    private static readonly TimeProvider Clock = BoottimeTimeProvider.Instance;

    private readonly NodeIdentity _identity;
    private readonly AgentLog _log;
    private readonly ILogger _logger;
    private readonly Random _random;
    private readonly InstanceLock _instance;
    private readonly LeaseGuard _guard;
    private readonly EtcdDcs _dcs;
    private readonly LocalPostgresServer _postgres;
    private readonly PeersOverHttp _peers;
    private readonly OperatorScripts _scripts;
    private readonly AlarmThread _alarms = new();
    private readonly StatusBoard _board = new();
    private readonly Mailbox _mailbox;
    private readonly SettingsSource _settings;
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();
    private bool _stopAsked;
    private readonly AgentOptions _options;
    private volatile Agent? _loop;
    private readonly RestService _rest;

    private AgentHost(
        AgentOptions options,
        AgentLog log,
        SettingsSource settings,
        InstanceLock instance,
        LocalPostgresServer postgres
    )
    {
        _options = options;
        _log = log;
        _logger = log.CreateLogger("HaAgent.Host");
        Status = new ServiceStatus(SdNotify.FromEnvironment(), Clock, _logger);
        ThreadPoolFloor.Raise();
        var seed = Environment.TickCount ^ Environment.ProcessId;
        _random = new Random(seed);
        _settings = settings;
        _settings.User = this;
        _settings.Catalog = () => postgres.Catalog;
        _instance = instance;
        _postgres = postgres;
        var server = postgres.Configuration;
        _identity = new NodeIdentity(
            options.Local.Name,
            options.Local.Scope,
            server.ConnUrl,
            options.Rest.ApiUrl,
            server.ProxyUrl
        );
        _guard = LeaseGuard.Open(options, () => _settings.Current.Ttl, Clock, log.CreateLogger("HaAgent.Guard"));
        _mailbox = new Mailbox(Clock);
        _dcs = EtcdDcs.Start(
            options.Etcd,
            Timing(_settings.Current),
            Clock,
            new Random(_random.Next()),
            log.CreateLogger("HaAgent.Dcs")
        );
        _dcs.WritingMemberKey += _guard.RecordMemberLease;
        _peers = new PeersOverHttp(Clock, log, options.Ctl);
        _scripts = new OperatorScripts(Clock, log.CreateLogger("HaAgent.Scripts"));
        _rest = new RestService(BuildRestDependencies(), options.Rest, settings.Publish);
        HostLog.Starting(
            _logger,
            ProductVersion.Own,
            _identity.Name.Value,
            _identity.Scope,
            options.RunDirectory,
            seed
        );
    }

    /// <summary>Locks the data directory against other agents, and creates the components.</summary>
    /// <exception cref="ConfigurationException">The agent cannot start. Nothing was changed.</exception>
    public static async Task<AgentHost> OpenAsync(AgentOptions options, AgentLog log)
    {
        var settings = new SettingsSource(options, log.CreateLogger("HaAgent.Settings"));
        var instance = InstanceLock.Take(options.RunDirectory, options.Postgres.DataDirectory);
        var postgres = await LocalPostgresServer.OpenAsync(
            options.Postgres,
            settings.Dynamic,
            Clock,
            log.CreateLogger("HaAgent.Postgres"),
            log.CreateLogger("HaAgent.Postgres.Postmaster")
        );
        return new AgentHost(options, log, settings, instance, postgres);
    }

    /// <summary>Reports the state of the agent to systemd.</summary>
    public ServiceStatus Status { get; }

    /// <summary>Runs the startup checks and then the HA loop.</summary>
    /// <returns>The exit code of the process.</returns>
    public async Task<int> RunAsync()
    {
        try
        {
            // A server that is already running may be a primary whose lease is about to expire, so the HA loop must
            // start at once, even if the DCS is unreachable. Only a node without a running server can wait.
            var name = new NameCheck(_dcs, _dcs, _peers, DescribeNode(), Clock, _logger);
            var context = new StartupContext(Status, Clock, _logger);
            var hasPredecessor = _guard.Predecessor is not null || await _postgres.WasStartedByAnAgentAsync();
            var oldStore = new OldStoreGate(_dcs, _options.Etcd, hasPredecessor, context);
            if (_postgres.Latest.IsRunning)
            {
                // Both checks run concurrently, because each may take a second.
                var isTaken = name.IsTakenBesideServerAsync(_stop.Token);
                await oldStore.PassBesideServerAsync(_stop.Token);
                if (await isTaken)
                {
                    return ExitCodes.ConfigurationError; // PostgreSQL keeps running.
                }
            }

            var refusedWith = _postgres.Latest.IsRunning
                ? null
                : await new Joining(_dcs, oldStore, _postgres, name, context).RefusedWithAsync(_rest, _stop.Token);
            return refusedWith ?? await RunLoopAsync(name);
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            return 0;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _rest.DisposeAsync();
        _loop?.Dispose();
        _alarms.Dispose();
        await _dcs.DisposeAsync();
        await _postgres.DisposeAsync();
        _peers.Dispose();
        Status.Dispose();
        _guard.Dispose();
        _instance.Dispose();
        _stop.Dispose();
    }

    void ISettingsUser.ReloadBegins() => Status.ReloadBegins();

    void ISettingsUser.Configure(PostgresOptions local, JsonObject dynamicConfig) =>
        _postgres.Configure(local, dynamicConfig);

    async Task ISettingsUser.TakeOverAsync(AgentOptions reloaded)
    {
        _log.Apply(reloaded.Log);
        _guard.Watchdog.Use(reloaded.Watchdog);
        _peers.Use(reloaded.Ctl);
        await _rest.ApplyAsync(reloaded.Rest, _stop.Token);
        await _dcs.UseAsync(reloaded.Etcd, _stop.Token);
    }

    void ISettingsUser.ReloadEnds() => Status.ReloadEnds();

    private RestInputs BuildRestDependencies() =>
        new()
        {
            Name = _identity.Name,
            Scope = _identity.Scope,
            Board = _board,
            Dcs = _dcs,
            Postgres = _postgres,
            Mailbox = _mailbox,
            Clock = Clock,
            Logs = _log,
            LogQueueLength = () => _log.QueueLength,
            LogRecordsLost = () => _log.RecordsLost,
            StoreRoundTrips = () => _dcs.RoundTrips,
            Catalog = () => _postgres.Catalog,
            ReleaseMemory = ProcessResources.ReleaseMemory,
        };

    private AgentParts BuildLoopParts(NodeRecordFile record) =>
        new()
        {
            Identity = _identity,
            Dcs = _dcs,
            Postgres = _postgres,
            Peers = _peers,
            Guard = _guard,
            Promises = new PromiseFile(_options.Postgres, Clock),
            Record = record,
            Scripts = _scripts,
            Settings = _settings,
            Board = _board,
            Mailbox = _mailbox,
            Clock = Clock,
            Alarms = _alarms,
            Random = new Random(_random.Next()),
            Loggers = _log,
        };

    private LocalNode DescribeNode() =>
        new(
            _identity,
            new ListenAddress(_options.Rest.ListenHost, _options.Rest.ListenPort),
            new ListenAddress(_options.Postgres.ListenAddresses, _options.Postgres.Port)
        )
        {
            RecordedLeases = _guard.PredecessorLeases,
            IsApiListening = () => _rest.IsListening,
            IsServerRunning = () => _postgres.Latest.IsRunning,
        };

    private async Task<int> RunLoopAsync(NameCheck name)
    {
        using var record = await NodeRecordFile.OpenAsync(
            _options.Postgres,
            Clock,
            _log.CreateLogger("HaAgent.Postgres")
        );
        using var loop = new Agent(BuildLoopParts(record));
        loop.CycleCompleted += OnCycleCompleted;
        bool stopAsked;
        lock (_gate)
        {
            _loop = loop;
            stopAsked = _stopAsked;
        }

        if (stopAsked)
        {
            loop.RequestShutdown(); // The shutdown was requested before the loop existed.
        }

        // Without a running server, the agent refuses to start if the REST API cannot listen. With a running server,
        // the HA loop must start first.
        var serves = _postgres.Latest.IsRunning;
        if (!serves)
        {
            await _rest.StartAsync(_stop.Token);
        }

        _settings.Changed += loop.Wake;
        _board.Published += OnPublished;
        var code = 1;
        var running = LoopThread.Start("haagent-loop", () =>
        {
            using var pump = new LoopContext();
            pump.Run(async () => code = await loop.RunAsync());
        });
        var named = name.TellLaterAsync(loop.EndForTakenName, _stop.Token);
        if (serves)
        {
            await Task.WhenAny(running, _rest.KeepStartingAsync(_stop.Token));
        }

        await running;
        await TellTheLastAsync();
        await _stop.CancelAsync();
        await named;
        _board.Published -= OnPublished;
        HostLog.Ended(_logger, code);
        return code;
    }

    /// <summary>
    /// Waits for the callbacks that report the last state change. If PostgreSQL keeps running, the agent exits at once
    /// instead, so that it does not delay the agent that takes over.
    /// </summary>
    private async Task TellTheLastAsync()
    {
        if (!_postgres.Latest.IsRunning && _scripts.EndAsync(LastCallbacks) is { IsCompleted: false } told)
        {
            Status.StillStopping("PostgreSQL is stopped; waiting for callbacks", LastCallbacks * 1.5);
            await told;
        }
    }

    /// <summary>
    /// Handles SIGHUP. The reload bypasses the request queue, because the queue may be full and a signal is not
    /// retried.
    /// </summary>
    public void Reload() => _settings.ReloadLocal();

    /// <summary>
    /// Starts the shutdown. <see cref="RunAsync"/> returns when the shutdown is complete. May be called more than once.
    /// </summary>
    public void Stop()
    {
        HostLog.ShuttingDown(_logger);
        Status.Stopping("shutting down");
        Agent? loop;
        lock (_gate)
        {
            _stopAsked = true;
            loop = _loop;
        }

        if (loop is not null)
        {
            loop.RequestShutdown();
        }
        else
        {
            _stop.Cancel();
        }
    }

    private void OnPublished(NodeStatus status)
    {
        if (status.State == PostgresState.Running)
        {
            _settings.SaveIfChanged();
        }
    }

    private void OnCycleCompleted()
    {
        if (_board.Latest is { } status)
        {
            var text = $"{Wire.RoleText(status.Role)}, {Wire.StateText(status.State)}: {status.ReasonText}";
            Status.TurnCompleted(text, status.Settings.LoopWait);
            if (status.Cluster is { } cluster)
            {
                _peers.LookAfter(cluster, _identity.Name);
            }
        }
    }

    private static EtcdTiming Timing(HaSettings settings) =>
        new(settings.Ttl, settings.LoopWait, settings.RetryTimeout);
}
