using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Loop;
using HaAgent.Core.Model;
using HaAgent.Core.Requests;
using HaAgent.Core.Settings;
using HaAgent.Core.Status;
using HaAgent.Core.Threading;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Guarding;
using HaAgent.Logging;
using HaAgent.Postgres;
using HaAgent.Postgres.Persistence;
using HaAgent.Postgres.Settings;
using HaAgent.ProcessOptions;
using HaAgent.Rest;
using HaAgent.Rest.PeerClient;
using HaAgent.Runtime;
using HaAgent.Scripts;
using HaAgent.Settings;
using HaAgent.Startup;
using HaAgent.Systemd;

namespace HaAgent;

/// <summary>Creates and connects all components of the agent, and runs the agent until it exits.</summary>
internal sealed class AgentComposition : IAsyncDisposable, ISettingsListener
{
    /// <summary>How long the shutdown waits for pending callbacks. systemd is asked to wait 50% longer.</summary>
    private static readonly TimeSpan CallbackDrainTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeProvider Clock = BoottimeTimeProvider.Instance;

    private readonly NodeIdentity _identity;
    private readonly AgentLog _log;
    private readonly ILogger _logger;
    private readonly Random _random;
    private readonly InstanceLock _instanceLock;
    private readonly LeaseGuard _guard;
    private readonly EtcdDcs _dcs;
    private readonly LocalPostgresServer _postgres;
    private readonly HttpPeerClient _peers;
    private readonly OperatorScripts _scripts;
    private readonly AlarmThread _alarms = new();
    private readonly StatusCache _publishedStatus = new();
    private readonly RequestQueue _requestQueue;
    private readonly SettingsSource _settings;
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _lock = new();
    private bool _isStopRequested;
    private readonly AgentOptions _options;
    private volatile HaLoop? _loop;
    private readonly RestService _rest;

    private AgentComposition(
        AgentOptions options,
        AgentLog log,
        SettingsSource settings,
        InstanceLock instanceLock,
        LocalPostgresServer postgres
    )
    {
        _options = options;
        _log = log;
        _logger = log.CreateLogger("HaAgent.Host");
        Status = new ServiceStatus(SdNotify.FromEnvironment(), Clock, _logger);
        ThreadPoolMinimum.Raise();
        var seed = Environment.TickCount ^ Environment.ProcessId;
        _random = new Random(seed);
        _settings = settings;
        _settings.Listener = this;
        _settings.Catalog = () => postgres.Catalog;
        _instanceLock = instanceLock;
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
        _requestQueue = new RequestQueue(Clock);
        _dcs = EtcdDcs.Start(
            options.Etcd,
            ToEtcdTiming(_settings.Current),
            Clock,
            new Random(_random.Next()),
            log.CreateLogger("HaAgent.Dcs")
        );
        _dcs.WritingMemberKey += _guard.RecordMemberLease;
        _peers = new HttpPeerClient(Clock, log, options.Ctl);
        _scripts = new OperatorScripts(Clock, log.CreateLogger("HaAgent.Scripts"));
        _rest = new RestService(BuildRestDependencies(), options.Rest, settings.SetApiUrl);
        HostLog.Starting(
            _logger,
            ProductVersion.Current,
            _identity.Name.Value,
            _identity.Scope,
            options.RunDirectory,
            seed
        );
    }

    /// <summary>Locks the data directory against other agents, and creates the components.</summary>
    /// <exception cref="ConfigurationException">The agent cannot start. Nothing was changed.</exception>
    public static async Task<AgentComposition> OpenAsync(AgentOptions options, AgentLog log)
    {
        var settings = new SettingsSource(options, log.CreateLogger("HaAgent.Settings"));
        var instanceLock = InstanceLock.Acquire(options.RunDirectory, options.Postgres.DataDirectory);
        var postgres = await LocalPostgresServer.OpenAsync(
            options.Postgres,
            settings.Dynamic,
            Clock,
            log.CreateLogger("HaAgent.Postgres"),
            log.CreateLogger("HaAgent.Postgres.Postmaster")
        );
        return new AgentComposition(options, log, settings, instanceLock, postgres);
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
            var nameCheck = new DuplicateNameCheck(_dcs, _dcs, _peers, DescribeNode(), Clock, _logger);
            var context = new StartupContext(Status, Clock, _logger);
            var hasPredecessor = _guard.InheritedDeadline is not null || await _postgres.WasStartedByAgentAsync();
            var etcdV2Check = new EtcdV2Check(_dcs, _options.Etcd, hasPredecessor, context);
            if (_postgres.Latest.IsRunning)
            {
                // Both checks run concurrently, because each may take a second.
                var isTaken = nameCheck.IsTakenWithRunningServerAsync(_stop.Token);
                await etcdV2Check.WaitWithRunningServerAsync(_stop.Token);
                if (await isTaken)
                {
                    return ExitCodes.ConfigurationError; // PostgreSQL keeps running.
                }
            }

            var refusalExitCode = _postgres.Latest.IsRunning
                ? null
                : await new ClusterJoinCheck(_dcs, etcdV2Check, _postgres, nameCheck, context).RunAsync(
                    _rest,
                    _stop.Token
                );
            return refusalExitCode ?? await RunLoopAsync(nameCheck);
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
        _instanceLock.Dispose();
        _stop.Dispose();
    }

    void ISettingsListener.OnReloadStarted() => Status.OnReloadStarted();

    void ISettingsListener.ConfigurePostgres(PostgresOptions local, JsonObject dynamicConfig) =>
        _postgres.Configure(local, dynamicConfig);

    async Task ISettingsListener.ApplyReloadedOptionsAsync(AgentOptions reloaded)
    {
        _log.Apply(reloaded.Log);
        _guard.Watchdog.ApplyOptions(reloaded.Watchdog);
        _peers.ApplyOptions(reloaded.Ctl);
        await _rest.ApplyAsync(reloaded.Rest, _stop.Token);
        await _dcs.ReloadCredentialsAsync(reloaded.Etcd, _stop.Token);
    }

    void ISettingsListener.OnReloadFinished() => Status.OnReloadFinished();

    private RestDependencies BuildRestDependencies() =>
        new()
        {
            Name = _identity.Name,
            Scope = _identity.Scope,
            PublishedStatus = _publishedStatus,
            Dcs = _dcs,
            Postgres = _postgres,
            RequestQueue = _requestQueue,
            Clock = Clock,
            LoggerFactory = _log,
            LogQueueLength = () => _log.QueueLength,
            LogRecordsLost = () => _log.RecordsLost,
            DcsRoundTrips = () => _dcs.RoundTrips,
            Catalog = () => _postgres.Catalog,
            ReleaseMemory = ProcessResources.ReleaseMemory,
        };

    private HaLoopDependencies BuildLoopParts(NodeRecordFile nodeRecord) =>
        new()
        {
            Identity = _identity,
            Dcs = _dcs,
            Postgres = _postgres,
            Peers = _peers,
            Guard = _guard,
            PromiseFile = new PromiseFile(_options.Postgres, Clock),
            NodeRecordFile = nodeRecord,
            Scripts = _scripts,
            Settings = _settings,
            StatusCache = _publishedStatus,
            Requests = _requestQueue,
            Clock = Clock,
            AlarmClock = _alarms,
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

    private async Task<int> RunLoopAsync(DuplicateNameCheck nameCheck)
    {
        using var nodeRecord = await NodeRecordFile.OpenAsync(
            _options.Postgres,
            Clock,
            _log.CreateLogger("HaAgent.Postgres")
        );
        using var loop = new HaLoop(BuildLoopParts(nodeRecord));
        loop.CycleCompleted += OnCycleCompleted;
        bool isStopRequested;
        lock (_lock)
        {
            _loop = loop;
            isStopRequested = _isStopRequested;
        }

        if (isStopRequested)
        {
            loop.RequestShutdown(); // The shutdown was requested before the loop existed.
        }

        // Without a running server, the agent refuses to start if the REST API cannot listen. With a running server,
        // the HA loop must start first.
        var isServerRunning = _postgres.Latest.IsRunning;
        if (!isServerRunning)
        {
            await _rest.StartAsync(_stop.Token);
        }

        _settings.Changed += loop.Wake;
        _publishedStatus.Published += OnPublished;
        var exitCode = 1;
        var loopTask = LoopThread.Start("haagent-loop", () =>
        {
            using var eventLoop = new LoopContext();
            eventLoop.Run(async () => exitCode = await loop.RunAsync());
        });
        var nameCheckTask = nameCheck.NotifyIfTakenAsync(loop.ExitOnDuplicateName, _stop.Token);
        if (isServerRunning)
        {
            await Task.WhenAny(loopTask, _rest.StartWithRetryAsync(_stop.Token));
        }

        await loopTask;
        await DrainCallbacksAsync();
        await _stop.CancelAsync();
        await nameCheckTask;
        _publishedStatus.Published -= OnPublished;
        HostLog.Exited(_logger, exitCode);
        return exitCode;
    }

    /// <summary>
    /// Waits for the callbacks that report the last state change. If PostgreSQL keeps running, the agent exits at once
    /// instead, so that it does not delay the agent that takes over.
    /// </summary>
    private async Task DrainCallbacksAsync()
    {
        if (
            !_postgres.Latest.IsRunning
            && _scripts.DrainCallbacksAsync(CallbackDrainTimeout) is { IsCompleted: false } draining
        )
        {
            Status.ExtendStopTimeout("PostgreSQL is stopped; waiting for callbacks", CallbackDrainTimeout * 1.5);
            await draining;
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
        Status.OnStopping("shutting down");
        HaLoop? loop;
        lock (_lock)
        {
            _isStopRequested = true;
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
        if (_publishedStatus.Latest is { } status)
        {
            var text = $"{WireFormat.RoleText(status.Role)}, {WireFormat.StateText(status.State)}: {status.ReasonText}";
            Status.OnCycleCompleted(text, status.Settings.LoopWait);
            if (status.Cluster is { } cluster)
            {
                _peers.CheckPeersIfDue(cluster, _identity.Name);
            }
        }
    }

    private static EtcdTiming ToEtcdTiming(HaSettings settings) =>
        new(settings.Ttl, settings.LoopWait, settings.RetryTimeout);
}
