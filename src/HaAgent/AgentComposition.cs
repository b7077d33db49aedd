using System.Text.Json.Nodes;
using HaAgent.Dcs.Contracts;
using HaAgent.Doctor;
using HaAgent.Events;
using HaAgent.Guarding;
using HaAgent.Logging;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Net;
using HaAgent.Platform;
using HaAgent.Postgres;
using HaAgent.Postgres.Persistence;
using HaAgent.Postgres.Runtime;
using HaAgent.Postgres.Settings;
using HaAgent.ProcessOptions;
using HaAgent.Rest;
using HaAgent.Rest.Endpoints;
using HaAgent.Rest.PeerClient;
using HaAgent.Rest.Status;
using HaAgent.Rest.WalTransfer;
using HaAgent.Routing.FloatingIp;
using HaAgent.Routing.HaProxy;
using HaAgent.Routing.PgBouncer;
using HaAgent.Runtime.Loop;
using HaAgent.Runtime.Requests;
using HaAgent.Runtime.Status;
using HaAgent.Runtime.Threading;
using HaAgent.Scripts;
using HaAgent.Settings;
using HaAgent.Startup;
using HaAgent.Systemd;
using HaAgent.Upgrade;
using HaAgent.Web;

namespace HaAgent;

/// <summary>The composition root: creates, connects, runs and disposes the components of the agent.</summary>
/// <remarks>
/// The agent's life has four phases. <see cref="OpenAsync"/> takes the instance lock and creates the components.
/// <see cref="RunAsync"/> checks that the node may join its cluster, and then runs the HA loop and the REST API.
/// <see cref="Stop"/> asks the HA loop to shut down; the loop then stops PostgreSQL and releases the leader lock.
/// <see cref="DisposeAsync"/> closes the components, and releases the instance lock last.
/// <para>
/// The .NET host's dependency injection container does not own the components. It would create them on first use and
/// dispose them in reverse order. Safety depends on both the creation order and the disposal order, and one is not the
/// reverse of the other.
/// </para>
/// </remarks>
internal sealed class AgentComposition : IAsyncDisposable, ISettingsListener
{
    /// <summary>How long the shutdown waits for pending callbacks. systemd is asked to wait 50% longer.</summary>
    private static readonly TimeSpan CallbackDrainTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeProvider Clock = BoottimeTimeProvider.Instance;
    private static readonly TimeoutClock AdapterClock = new();

    private readonly AgentOptions _options;
    private readonly NodeIdentity _identity;
    private readonly AgentLog _log;
    private readonly ILogger _logger;
    private readonly Random _random;
    private readonly SettingsSource _settings;

    // The instance lock allows only one agent per data directory. The lease guard and its watchdog fence PostgreSQL if
    // this agent hangs.
    private readonly InstanceLock _instanceLock;
    private readonly LeaseGuard _guard;

    // The adapters through which the HA loop observes and acts.
    private readonly LocalPostgresServer _postgres;
    private readonly IAgentDcs _dcs;
    private readonly IServiceRegistry? _serviceRegistry;
    private readonly FloatingIpService _floatingIp;
    private readonly HttpPeerClient _peers;
    private readonly OperatorScripts _scripts;
    private readonly EventRecorder _events;
    private readonly PgBouncerService _poolers;
    private readonly AlarmThread _alarms = new();

    // The REST API reads the status that the HA loop publishes, and queues requests for the loop.
    private readonly RestService _rest;
    private readonly WebService _web;
    private readonly HaProxyRouter _haProxy;
    private readonly NodeDoctor _doctor;
    private readonly StatusCache _publishedStatus = new();
    private readonly RequestQueue _requestQueue = new(Clock);

    private readonly PostmasterLogForwarder _postmasterOutput;
    private readonly ShutdownSignal _shutdown = new();
    private readonly InPlaceRestart _inPlaceRestart;

    /// <summary>Reports the state of the agent to systemd.</summary>
    public ServiceStatus Status { get; }

    /// <summary>Locks the data directory against other agents, and creates the components.</summary>
    /// <exception cref="ConfigurationException">The agent cannot start. Nothing was changed.</exception>
    public static async Task<AgentComposition> OpenAsync(AgentOptions options, AgentLog log)
    {
        var settings = new SettingsSource(options, log.CreateLogger("HaAgent.Settings"));

        // Take the instance lock first. Opening LocalPostgresServer kills the processes that a previous agent left
        // behind, which is safe only if that agent has exited.
        var instanceLock = InstanceLock.Acquire(options.RunDirectory, options.Postgres.DataDirectory);
        LocalPostgresServer postgres;
        try
        {
            postgres = await LocalPostgresServer.OpenAsync(
                options.Postgres,
                settings.Dynamic,
                AdapterClock,
                log.CreateLogger("HaAgent.Postgres"),
                log.CreateLogger("HaAgent.Postgres.Postmaster")
            );
        }
        catch
        {
            instanceLock.Dispose();
            throw;
        }

        return new AgentComposition(options, log, settings, instanceLock, postgres);
    }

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
        _settings = settings;
        _instanceLock = instanceLock;
        _postgres = postgres;
        _logger = log.CreateLogger("HaAgent.Host");
        _identity = CreateIdentity();
        Status = new ServiceStatus(SdNotify.FromEnvironment(), Clock, _logger);
        ThreadPoolMinimum.Raise();
        var seed = Environment.TickCount ^ Environment.ProcessId;
        _random = new Random(seed);
        _settings.Listener = this;
        _settings.Catalog = () => postgres.Catalog;

        // Open the guard before the DCS client starts, because the guard must record each lease that the member key
        // uses.
        _guard = LeaseGuard.Open(
            options.Local.Root,
            options.RunDirectory,
            GetLeaseGuarantee,
            Clock,
            log.CreateLogger("HaAgent.Guard")
        );
        _dcs = StartDcsClient();
        _dcs.WritingMemberKey += _guard.RecordMemberLease;
        _serviceRegistry = _dcs.StartServiceRegistry(() =>
            ServiceDescriber.Describe(_publishedStatus.Latest, _identity, Instant.Now(Clock))
        );

        _peers = new HttpPeerClient(Clock, log, options.Ctl);
        _scripts = new OperatorScripts(Clock, log.CreateLogger("HaAgent.Scripts"));
        _events = CreateEventRecorder();
        _poolers = new PgBouncerService(
            new(_dcs, _publishedStatus, Clock, log.CreateLogger(PgBouncerLog.Category)) { Progress = _events.Routing }
        );
        _doctor = new NodeDoctor(
            options,
            new(_postgres, _dcs, _peers, _guard, _settings, log, _events.Journal, _poolers),
            Clock
        );
        _rest = CreateRestService();
        _web = new WebService(new(_identity, _dcs, _publishedStatus, _settings, Clock), _rest.Started, log);
        _inPlaceRestart = new InPlaceRestart(options.Local, _logger);
        HostLog.Starting(
            _logger,
            ProductVersion.Current,
            _identity.Name.Value,
            _identity.Scope,
            options.RunDirectory,
            seed
        );
        _poolers.Apply(options.PgBouncer);
        _haProxy = StartHaProxyRouter();
        _floatingIp = StartFloatingIp();
        _postmasterOutput = PostmasterLogForwarder.Start(
            options.Postgres.PostmasterLog,
            log.CreateLogger("HaAgent.Postgres.Postmaster")
        );
    }

    /// <summary>Runs the startup checks and then the HA loop.</summary>
    /// <returns>The exit code of the process.</returns>
    public async Task<int> RunAsync()
    {
        using var credentials = CredentialFiles.Shared.Watch(Clock, _logger, _settings.ReloadCredentials);
        try
        {
            _web.Apply(_options.Web, _options.Ctl, _options.Dcs);
            var nameCheck = CreateNameCheck();
            var joinCheck = await CreateJoinCheckAsync(nameCheck);
            if (!await joinCheck.CanJoinAsync(_shutdown.Token))
            {
                return ExitCodes.ConfigurationError;
            }

            return await RunLoopAsync(nameCheck);
        }
        catch (OperationCanceledException) when (_shutdown.Token.IsCancellationRequested)
        {
            return 0;
        }
    }

    private async Task<int> RunLoopAsync(DuplicateNameCheck nameCheck)
    {
        using var nodeRecord = await NodeRecordFile.OpenAsync(
            _options.Postgres,
            _options.ClusterPrefix,
            Clock,
            _log.CreateLogger("HaAgent.Postgres")
        );
        using var loop = CreateLoop(nodeRecord);
        loop.CycleCompleted += OnCycleCompleted;
        _shutdown.ForwardTo(loop.RequestShutdown);

        // If PostgreSQL is not running, start the REST API first, so that the agent refuses to start if the API cannot
        // listen. A running PostgreSQL must be managed even without the API, so in that case the HA loop starts first.
        var isServerRunning = _postgres.Latest.IsRunning;
        if (!isServerRunning)
        {
            await _rest.StartAsync(_shutdown.Token);
        }

        _settings.Changed += loop.Wake;
        _inPlaceRestart.Changed += loop.Wake;
        _floatingIp.Changed += loop.Wake;
        _publishedStatus.Published += OnPublished;
        var exitCode = 1;
        var loopTask = LoopThread.Start("haagent-loop", () =>
        {
            using var eventLoop = new LoopContext();
            eventLoop.Run(async () => exitCode = await loop.RunAsync());
        });
        var nameCheckTask = nameCheck.NotifyIfTakenAsync(loop.ExitOnDuplicateName, _shutdown.Token);
        if (isServerRunning)
        {
            await Task.WhenAny(loopTask, _rest.StartWithRetryAsync(_shutdown.Token));
        }

        await loopTask;

        await Task.WhenAll(DrainCallbacksAsync(), _events.DrainAsync(_postgres.Latest.IsRunning));
        await _shutdown.CancelAsync();
        await nameCheckTask;
        _publishedStatus.Published -= OnPublished;
        HostLog.Exited(_logger, exitCode);
        return exitCode;
    }

    /// <summary>
    /// Handles SIGHUP. The reload bypasses the request queue, because the queue may be full and a signal is not
    /// retried.
    /// </summary>
    public void Reload() => _settings.ReloadLocal();

    /// <summary>Handles SIGUSR2, which a package upgrade sends.</summary>
    public void RestartInPlace() => _inPlaceRestart.Request();

    void ISettingsListener.OnReloadStarted() => Status.OnReloadStarted();

    void ISettingsListener.ConfigurePostgres(PostgresOptions local, JsonObject dynamicConfig) =>
        _postgres.Configure(local, dynamicConfig);

    async Task ISettingsListener.ApplyReloadedOptionsAsync(AgentOptions reloaded)
    {
        _log.Apply(reloaded.Log);
        _guard.Watchdog.ApplyOptions(reloaded.Watchdog);
        _floatingIp.ApplyOptions(reloaded.FloatingIps);
        _haProxy.Apply(reloaded.HaProxy, reloaded.Rest);
        await ApplyCredentialsAsync(reloaded);
    }

    public async Task ApplyCredentialsAsync(AgentOptions reloaded)
    {
        _peers.ApplyOptions(reloaded.Ctl);
        _events.ApplyOptions(reloaded.Events);
        _poolers.Apply(reloaded.PgBouncer);
        _doctor.ApplyOptions(reloaded);
        await _rest.ApplyAsync(reloaded.Rest, _shutdown.Token);
        _web.Apply(reloaded.Web, reloaded.Ctl, reloaded.Dcs);
        await _dcs.ReloadAsync(reloaded.Dcs, _shutdown.Token);
        if (_publishedStatus.Latest is not null)
        {
            _serviceRegistry?.Refresh();
        }
    }

    void ISettingsListener.OnReloadFinished() => Status.OnReloadFinished();

    /// <summary>
    /// Starts the shutdown. <see cref="RunAsync"/> returns when the shutdown is complete. May be called more than once.
    /// </summary>
    public void Stop()
    {
        _inPlaceRestart.Disable();
        HostLog.ShuttingDown(_logger);
        Status.OnStopping("shutting down");
        _shutdown.Request();
    }

    /// <summary>
    /// Waits for the callbacks that report the last state change. Does not wait if PostgreSQL is left running, because
    /// that would delay the next agent on this node.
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
    /// Closes the components. Call this method only after the HA loop has exited, or if the loop was never started.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        // A primary that keeps running also keeps its addresses for the next agent, until their lifetime ends.
        await (_postgres.Latest.IsRunning ? Task.CompletedTask : _floatingIp.RemoveAsync());

        // These close early, because they use the DCS client. The requests of the REST API also use PostgreSQL.
        await _poolers.DisposeAsync();
        await _web.DisposeAsync();
        await _rest.DisposeAsync();
        await _haProxy.DisposeAsync();
        _alarms.Dispose();
        await (_serviceRegistry?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _dcs.DisposeAsync();
        await _postgres.DisposeAsync();
        _postmasterOutput.Dispose();
        _events.Dispose();
        _peers.Dispose();
        Status.Dispose();

        // Release the instance lock after closing the guard. The next agent must not open the guard's deadline record
        // or the watchdog while this agent still has them open.
        _guard.Dispose();
        _instanceLock.Dispose();
        _shutdown.Dispose();
    }

    private NodeIdentity CreateIdentity()
    {
        var server = _postgres.Configuration;
        return new NodeIdentity(
            _options.Local.Name,
            _options.Local.Scope,
            server.ConnUrl,
            _options.Rest.ApiUrl,
            server.ProxyUrl
        )
        {
            WalKey = WalCipher.ForThisProcess.PublicKey,
        };
    }

    private TimeSpan GetLeaseGuarantee() => _publishedStatus.Latest?.LeaseTiming.Ttl ?? _settings.Current.Ttl;

    private IAgentDcs StartDcsClient()
    {
        var current = _settings.Current;

        // A primary that was left with a short lease cannot wait long for an unreachable DCS server.
        var retryTimeout = (current.ShortTiming ?? current.Timing).RetryTimeout;
        var timing = new Timing(current.Ttl, current.LoopWait, retryTimeout);
        return _options.Dcs.Start(timing, AdapterClock, new Random(_random.Next()), _log.CreateLogger("HaAgent.Dcs"));
    }

    private EventRecorder CreateEventRecorder()
    {
        var file = EventJournalFile.GetDefaultLocation(_options.Postgres, Environment.GetEnvironmentVariable("HOME"));
        var site = new EventSite(_identity.Name, _identity.Scope, _options.Postgres.DataDirectory, file);
        return new EventRecorder(_options.Events, site, _peers.GetAsync, Clock, _log.CreateLogger("HaAgent.Events"));
    }

    private HaProxyRouter StartHaProxyRouter()
    {
        var logger = _log.CreateLogger("HaAgent.HaProxy");
        var router = new HaProxyRouter(_identity, _publishedStatus, _settings.SetHaProxyUsage, Clock, logger)
        {
            Progress = _events.Routing,
        };
        router.Apply(_options.HaProxy, _options.Rest);
        return router;
    }

    private FloatingIpService StartFloatingIp() =>
        new(_options.FloatingIps, _publishedStatus, _events.Routing, Clock, _log.CreateLogger("HaAgent.FloatingIp"));

    private RestService CreateRestService()
    {
        var dependencies = new RestDependencies
        {
            Name = _identity.Name,
            Scope = _identity.Scope,
            PublishedStatus = _publishedStatus,
            Dcs = _dcs,
            Postgres = _postgres,
            RequestQueue = _requestQueue,
            NoteRequest = _events.NoteRequest,
            RecordRequest = _events.RecordRequest,
            Clock = Clock,
            LoggerFactory = _log,
            LogQueueLength = () => _log.QueueLength,
            LogRecordsLost = () => _log.RecordsLost,
            DcsRoundTrips = () => _dcs.RoundTrips,
            Catalog = () => _postgres.Catalog,
            Endpoints = [new EventEndpoints(_events), new DoctorEndpoints(_doctor, _publishedStatus, Clock)],
            ReleaseMemory = ProcessResources.ReleaseMemory,
        };
        return new RestService(dependencies, _options.Rest, _settings.SetApiUrl);
    }

    private DuplicateNameCheck CreateNameCheck()
    {
        var node = new LocalNode(
            _identity,
            Api: new ListenAddress(_options.Rest.ListenHost, _options.Rest.ListenPort),
            Postgres: new ListenAddress(_options.Postgres.ListenAddresses, _options.Postgres.Port)
        )
        {
            RecordedLeases = _guard.PredecessorLeases,
            IsApiListening = () => _rest.IsListening,
            IsServerRunning = () => _postgres.Latest.IsRunning,
        };
        return new DuplicateNameCheck(_dcs, conflictDcs: _dcs, _peers, node, Clock, _logger);
    }

    private async Task<ClusterJoinCheck> CreateJoinCheckAsync(DuplicateNameCheck nameCheck)
    {
        var context = new StartupContext(Status, Clock, _logger);
        var hasPredecessor = _guard.InheritedDeadline is not null || await _postgres.WasStartedByAgentAsync();
        var backendCheck = new JoinCheckRunner(_dcs, hasPredecessor, context);
        return new ClusterJoinCheck(_dcs, backendCheck, _postgres, nameCheck, _rest, context);
    }

    private HaLoop CreateLoop(NodeRecordFile nodeRecord)
    {
        var dependencies = new HaLoopDependencies
        {
            Identity = _identity,
            Dcs = _dcs,
            Postgres = _postgres,
            Peers = _peers,
            Guard = _guard,
            FloatingIp = _floatingIp,
            PromiseFile = new PromiseFile(_options.Postgres, _options.ClusterPrefix, Clock),
            NodeRecordFile = nodeRecord,
            Scripts = _scripts,
            Poolers = _poolers,
            Settings = _settings,
            StatusCache = _publishedStatus,
            Requests = _requestQueue,
            Events = _events,
            Clock = Clock,
            AlarmClock = _alarms,
            Random = new Random(_random.Next()),
            Loggers = _log,
        };
        return new HaLoop(dependencies);
    }

    private void OnPublished(NodeStatus status)
    {
        // Without this condition, each restart of the primary's agent would briefly withdraw its DNS record.
        if (!ServiceDescriber.IsConfirmingLock(status))
        {
            _serviceRegistry?.Refresh();
        }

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
            Status.ReportProgress(text, status.Settings.LoopWait);
            HostAddresses.Prefetch(status.LastCluster?.Members ?? []);
            if (status.Cluster is { } cluster)
            {
                _peers.CheckPeersIfDue(cluster, _identity.Name);
            }

            _inPlaceRestart.OnCycleCompleted(status, _scripts.HasUnfinishedCallbacks);
        }
    }
}
