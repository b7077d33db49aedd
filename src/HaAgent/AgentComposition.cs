using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Dcs.Contracts;
using HaAgent.Hosting.AgentProcess;
using HaAgent.Hosting.Events;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Guarding;
using HaAgent.Hosting.Logging;
using HaAgent.Hosting.LostQuorum;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.Rest;
using HaAgent.Hosting.Rest.Endpoints;
using HaAgent.Hosting.Rest.PeerClient;
using HaAgent.Hosting.Rest.Status;
using HaAgent.Hosting.Rest.WalTransfer;
using HaAgent.Hosting.Scripts;
using HaAgent.Hosting.SelfRestart;
using HaAgent.Hosting.Settings;
using HaAgent.Hosting.Startup;
using HaAgent.Hosting.Systemd;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Platform.Network;
using HaAgent.Platform.Threading;
using HaAgent.Postgres;
using HaAgent.Postgres.Configuration.Preflight;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Provisioning.Replicas;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Server.Persistence;
using HaAgent.Registration;
using HaAgent.Runtime.Loop;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Requests;
using HaAgent.Runtime.Status;
using HaAgent.Runtime.Threading;

namespace HaAgent;

/// <summary>The composition root: creates, connects, runs and disposes the components of the agent.</summary>
/// <remarks>
/// The agent's life has four phases. <see cref="OpenAsync"/> takes the instance lock and creates the components.
/// <see cref="RunAsync"/> checks that the node may join its cluster, and then runs the HA loop and the REST API.
/// <see cref="Stop"/> asks the HA loop to shut down; the loop then stops PostgreSQL and releases the leader lock.
/// <see cref="DisposeAsync"/> closes the components, and releases the instance lock last.
/// <para>
/// The features and the REST API live in the .NET host (<see cref="AddServices"/>). The other components outlive the
/// host: safety depends on both their creation order and their disposal order, and one is not the reverse of the other.
/// </para>
/// </remarks>
internal sealed class AgentComposition : IAsyncDisposable, ISettingsListener
{
    /// <summary>How long the shutdown waits for pending callbacks. systemd is asked to wait 50% longer.</summary>
    private static readonly TimeSpan CallbackDrainTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeoutClock Clock = new();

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
    private readonly NodeRecordFile _nodeRecord;
    private readonly IAgentDcs _dcs;
    private readonly IServiceRegistry? _serviceRegistry;
    private readonly HttpPeerClient _peers;
    private readonly OperatorScripts _scripts;
    private readonly EventRecorder _events;
    private readonly AlarmThread _alarms = new();

    // The REST API and the features read the status that the HA loop publishes, and queue requests for the loop.
    private readonly StatusCache _publishedStatus = new();
    private readonly RequestQueue _requestQueue = new(Clock);

    private readonly PostmasterLogForwarder _postmasterOutput;
    private readonly ShutdownSignal _shutdown = new();
    private readonly InPlaceRestart _inPlaceRestart;

    // ResolveServices sets these before a reload can occur.
    private RestService _rest = null!;
    private List<IReloadable> _reloadables = [];

    /// <summary>Reports the state of the agent to systemd.</summary>
    public ServiceStatus Status { get; }

    public required PromiseFile Promise { get; init; }

    private ImmutableArray<NewerRecord> FilesOfLaterVersion { get; init; }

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
                Clock,
                log.CreateLogger("HaAgent.Postgres"),
                log.CreateLogger("HaAgent.Postgres.Postmaster")
            );
        }
        catch
        {
            instanceLock.Dispose();
            throw;
        }

        var nodeRecord = await NodeRecordFile.OpenAsync(
            options.Postgres,
            options.ClusterPrefix,
            Clock,
            log.CreateLogger("HaAgent.Postgres")
        );
        var promise = new PromiseFile(options.Postgres, options.ClusterPrefix, Clock);
        return new AgentComposition(options, log, settings, instanceLock, postgres, nodeRecord)
        {
            Promise = promise,
            FilesOfLaterVersion = await NewerFiles.FindAsync(options.Postgres, nodeRecord, promise, Clock),
        };
    }

    private AgentComposition(
        AgentOptions options,
        AgentLog log,
        SettingsSource settings,
        InstanceLock instanceLock,
        LocalPostgresServer postgres,
        NodeRecordFile nodeRecord
    )
    {
        _options = options;
        _log = log;
        _settings = settings;
        _instanceLock = instanceLock;
        _postgres = postgres;
        _nodeRecord = nodeRecord;
        _logger = log.CreateLogger("HaAgent.Host");
        _identity = CreateIdentity();
        Status = new ServiceStatus(SdNotify.FromEnvironment(), Clock, _logger);
        var seed = Environment.TickCount ^ Environment.ProcessId;
        _random = new Random(seed);
        _settings.Listener = this;
        _settings.Catalog = () => postgres.Catalog;
        postgres.SourceArchiveDetected += _settings.SuspendArchiving;
        postgres.BootstrapCompleting += _settings.OnBootstrapCompleting;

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

        _peers = new HttpPeerClient(Clock, log, options.Ctl) { FindTlsKey = FindTlsKey };
        _scripts = new OperatorScripts(Clock, log.CreateLogger("HaAgent.Scripts"));
        _events = CreateEventRecorder();
        _inPlaceRestart = new InPlaceRestart(options.Local, _logger);
        HostLog.Starting(
            _logger,
            ProductVersion.Current,
            _identity.Name.Value,
            _identity.Scope,
            options.RunDirectory,
            seed
        );
        _postmasterOutput = PostmasterLogForwarder.Start(
            options.Postgres.PostmasterLog,
            log.CreateLogger("HaAgent.Postgres.Postmaster")
        );
    }

    /// <summary>Registers the features, the REST API, and the components that they may use.</summary>
    public void AddServices(IServiceCollection services)
    {
        // Register instances, because the container would dispose what a factory returns.
        services.AddSingleton(_identity).AddSingleton(new ScopedMemberName(_identity.Scope, _identity.Name));
        services.AddSingleton(_options).AddSingleton(_settings).AddSingleton<ISettingsSource>(_settings);
        services.AddSingleton<TimeProvider>(Clock).AddSingleton(_log).AddSingleton<ILogStatistics>(_log);
        services.AddSingleton(_publishedStatus).AddSingleton(_requestQueue).AddSingleton(_settings.ReloadResults);
        services.AddSingleton<IDcs>(_dcs).AddSingleton(_guard.Watchdog).AddSingleton(_peers);
        services.AddSingleton(_events).AddSingleton<IRequestJournal>(_events).AddSingleton(_events.Routing);
        services.AddSingleton(_postgres).AddSingleton<IServerProbe>(_postgres).AddSingleton<IServerWal>(_postgres);
        services.AddSingleton<IConfigValidator>(_postgres).AddSingleton<IRepairControl>(_postgres);
        services.AddSingleton<ServerSettings>(_postgres.Storage).AddSingleton<ServerClient>(_postgres.Storage);

        // The REST API has a clock of its own, because each client connection may have a timer.
        services.AddSingleton(
            new RestHostOptions(BoottimeTimeProvider.Instance) { ReleaseMemory = ProcessResources.ReleaseMemory }
        );
        services.AddSingleton<IRestEndpoints, EventEndpoints>();
        services.AddSingleton(provider => new RestService(provider, _options.Rest, _settings.SetApi));

        foreach (var feature in AgentFeatures.All)
        {
            feature.AddServices(services);
        }
    }

    /// <summary>Finds the services that a reload updates. Call it before <see cref="Reload"/> can be called.</summary>
    public void ResolveServices(IServiceProvider services)
    {
        // The container disposes in the reverse order of creation, and the API must close before its endpoints.
        _ = services.GetServices<IRestEndpoints>();
        _rest = services.GetRequiredService<RestService>();
        _reloadables = [.. services.GetServices<IReloadable>()];
        _inPlaceRestart.FindOperationObstacle = services.GetService<RestartObstacle>();
    }

    /// <summary>Runs the startup checks and then the HA loop.</summary>
    /// <returns>The exit code of the process.</returns>
    public async Task<int> RunAsync(IServiceProvider services)
    {
        BackgroundTask.ProcessLogger = _logger;
        using var credentials = CredentialFiles.Shared.Watch(Clock, _logger, _settings.ReloadCredentials);
        try
        {
            var nameCheck = CreateNameCheck();
            var joinCheck = await CreateJoinCheckAsync(nameCheck);
            if (!await joinCheck.CanJoinAsync(_shutdown.Token))
            {
                return ExitCodes.ConfigurationError;
            }

            return await RunLoopAsync(nameCheck, services);
        }
        catch (OperationCanceledException) when (_shutdown.Token.IsCancellationRequested)
        {
            return 0;
        }
    }

    private async Task<int> RunLoopAsync(DuplicateNameCheck nameCheck, IServiceProvider services)
    {
        using var loop = CreateLoop(services);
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
        services.GetService<IFloatingIp>()?.Changed += loop.Wake;
        _publishedStatus.Published += OnPublished;
        var loopTask = LoopThread.Start("haagent-loop", () => RunOnEventLoop(loop));
        var nameCheckTask = nameCheck.NotifyIfTakenAsync(loop.ExitOnDuplicateName, _shutdown.Token);
        if (isServerRunning)
        {
            await Task.WhenAny(loopTask, _rest.StartWithRetryAsync(_shutdown.Token));
        }

        var exitCode = await loopTask;

        await Task.WhenAll(DrainCallbacksAsync(), _events.DrainAsync(_postgres.Latest.IsRunning));
        await _shutdown.CancelAsync();
        await nameCheckTask;
        _publishedStatus.Published -= OnPublished;
        HostLog.Exited(_logger, exitCode);
        return exitCode;
    }

    private static int RunOnEventLoop(HaLoop loop)
    {
        using var eventLoop = new LoopContext();
        return eventLoop.RunForResult(loop.RunAsync);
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
        _reloadables.FindAll(service => !service.UsesCredentials).ForEach(service => service.Apply(reloaded));
        await ApplyCredentialsAsync(reloaded);
    }

    public async Task ApplyCredentialsAsync(AgentOptions reloaded)
    {
        _peers.ApplyOptions(reloaded.Ctl);
        _events.ApplyOptions(reloaded.Events);
        _reloadables.FindAll(service => service.UsesCredentials).ForEach(service => service.Apply(reloaded));

        // These steps come last, because they can wait for DNS or for the DCS.
        await _rest.ApplyAsync(reloaded.Rest, _shutdown.Token);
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
        if (_postgres.Latest.IsRunning)
        {
            return;
        }

        var draining = _scripts.DrainCallbacksAsync(CallbackDrainTimeout);
        if (!draining.IsCompleted)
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
        _alarms.Dispose();
        _nodeRecord.Dispose();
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

    private NodeIdentity CreateIdentity() =>
        new(_options.Local.Name, _options.Local.Scope, _postgres.Configuration.ConnUrl, _options.Rest.ApiUrl)
        {
            WalKey = WalCipher.ForThisProcess.PublicKey,
            Site = MemberSchema.Site.Read(_options.Local.Root),
        };

    /// <remarks>A member that publishes no key any longer has returned to Patroni or to an earlier release.</remarks>
    private string? FindTlsKey(NodeName name)
    {
        var status = _publishedStatus.Latest;
        if ((status?.Cluster ?? status?.LastCluster)?.FindMember(name) is { IsUnreadable: false } member)
        {
            return member.TlsKey;
        }

        var known = status?.View is null ? _nodeRecord.Read()?.KnownMembers : status.KnownMembers;
        return known?.Find(other => other.Name == name)?.TlsKey;
    }

    private TimeSpan GetLeaseGuarantee() => _publishedStatus.Latest?.LeaseTiming.Ttl ?? _settings.Current.Ttl;

    private IAgentDcs StartDcsClient()
    {
        var current = _settings.Current;

        // A primary that was left with a short lease cannot wait long for an unreachable DCS server.
        var retryTimeout = (current.ShortTiming ?? current.Timing).RetryTimeout;
        var timing = new Timing(current.Ttl, current.LoopWait, retryTimeout);
        var record = _nodeRecord.Read() ?? new();
        var backend = _options.Dcs.WithRecordedMark(record.Dcs, record.PreviousDcs);
        return backend.Start(timing, Clock, new Random(_random.Next()), _log.CreateLogger("HaAgent.Dcs"));
    }

    private EventRecorder CreateEventRecorder()
    {
        var file = EventJournalFile.GetDefaultLocation(_options.Postgres, Environment.GetEnvironmentVariable("HOME"));
        var site = new EventSite(_identity.Name, _identity.Scope, _options.Postgres.DataDirectory, file);
        return new EventRecorder(_options.Events, site, _peers.GetAsync, Clock, _log.CreateLogger("HaAgent.Events"));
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
        return new ClusterJoinCheck(_dcs, backendCheck, _postgres, nameCheck, _rest, context)
        {
            NewClusterObstacle = _settings.NewClusterObstacle,
            Configuration = _options.Local,
        };
    }

    private HaLoop CreateLoop(IServiceProvider services)
    {
        var dependencies = new HaLoopDependencies
        {
            Identity = _identity,
            Dcs = _dcs,
            Postgres = _postgres,
            Peers = _peers,
            Guard = _guard,
            FloatingIp = services.GetService<IFloatingIp>(),
            PromiseFile = Promise,
            NodeRecordFile = _nodeRecord,
            NewerFiles = FilesOfLaterVersion,
            WaitsForPeerAfterBoot = BootWaitMarker.BeginWait(_options, _publishedStatus, _logger),
            Scripts = _scripts,
            Poolers = services.GetService<IConnectionPoolers>(),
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

        if (status.State == PostgresState.Running && !status.IsServerUnrelated)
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
            _inPlaceRestart.OnCycleCompleted(status, _scripts.HasUnfinishedCallbacks);
        }
    }
}
