using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Configuration.Files;
using HaAgent.Postgres.Configuration.Preflight;
using HaAgent.Postgres.Configuration.Reconfiguration;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Provisioning.Bootstrapping;
using HaAgent.Postgres.Provisioning.Directories;
using HaAgent.Postgres.Provisioning.Replicas;
using HaAgent.Postgres.Replication.Rewind;
using HaAgent.Postgres.Replication.Slots;
using HaAgent.Postgres.Replication.StandbyClusters;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Lifecycle;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Server.Processes;
using HaAgent.Postgres.Wal.Archiving;
using HaAgent.Postgres.Wal.Diverged;
using HaAgent.Postgres.Wal.Files;
using Microsoft.Extensions.Logging;

namespace HaAgent.Postgres;

/// <summary>
/// Implements <see cref="IPostgresServer"/> for the PostgreSQL server on this host. This class only delegates to the
/// other classes of this project, and makes no HA decisions.
/// </summary>
/// <remarks>
/// The event loop calls this class from a single-threaded <see cref="SynchronizationContext"/> that must never block.
/// Most operations are therefore started with <c>Task.Run</c>, so the code that they call has no context to capture and
/// needs no <c>ConfigureAwait(false)</c>. A few waits must time out even if the thread pool is exhausted:
/// <see cref="ProbeAsync"/>, <see cref="WaitForExitAsync"/> and calls to the disk thread. These waits start on the
/// caller's thread and use <c>ConfigureAwait(false)</c>.
/// <para>
/// Disposing this object does not stop the server. The server keeps running, and the next agent process adopts it.
/// </para>
/// </remarks>
public sealed class LocalPostgresServer : IPostgresServer, IConfigValidator, IRepairControl, IAsyncDisposable
{
    private static readonly TimeSpan DiskTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LogFileCheckTimeout = TimeSpan.FromSeconds(1);

    private readonly ServerContext _context;
    private readonly ParameterCatalogCache _catalogs;
    private readonly ServerMonitor _monitor;
    private readonly WriteProbe _writeProbe;
    private readonly PostmasterStarter _starter;
    private readonly ConfigurationApplier _applier;
    private readonly SyncStandbyNamesUpdater _syncStandbyNamesUpdater;
    private readonly ServerWaiter _waiter;
    private readonly ShutdownInspector _shutdown;
    private readonly RecoveryWaker _waker;
    private readonly ReplayConflictResolver _replayConflicts;
    private readonly ServerCommands _commands;
    private readonly WalChunkExchange _walChunks;
    private readonly ClusterBootstrapper _bootstrapper;
    private readonly ReplicaCreator _replicaCreator;
    private readonly ArchiveBacklog _backlog;
    private readonly BacklogArchiver _archiver;
    private readonly ArchiveBypass _archiveBypass;
    private readonly PgRewind _rewind;
    private readonly LogicalSlotCopier _slotCopier;
    private readonly DivergenceInspector _divergenceInspector;
    private readonly DataDirectoryManager _directoryManager;
    private readonly ReplacedData _replaced;
    private readonly RemotePrimaryLocator _remotePrimaryLocator;
    private readonly StandbyLeaderName _nameAtSource;
    private readonly DivergedWalSaver _divergedWalSaver;

    private LocalPostgresServer(ServerContext context)
    {
        _context = context;
        _catalogs = new ParameterCatalogCache(context.Binary, context.DataDirectory);
        _monitor = new ServerMonitor(context);
        _writeProbe = new WriteProbe(context, _monitor);
        var planner = new FilePlanner(context);
        _nameAtSource = planner.NameAtSource;
        _starter = new PostmasterStarter(context, _monitor, _catalogs, planner);
        _applier = new ConfigurationApplier(context, _catalogs, planner);
        _syncStandbyNamesUpdater = new SyncStandbyNamesUpdater(context, _monitor);
        _waiter = new ServerWaiter(context);
        _shutdown = new ShutdownInspector(context, _waiter);
        _waker = new RecoveryWaker(context, _waiter);
        _replayConflicts = new ReplayConflictResolver(context, _monitor);
        _commands = new ServerCommands(context);
        _walChunks = new WalChunkExchange(context, _monitor, _waker);
        _directoryManager = new DataDirectoryManager(context);
        _bootstrapper = new ClusterBootstrapper(
            context,
            _directoryManager,
            new CustomBootstrap(context, _directoryManager, planner, _catalogs, ProtectSourceArchiveAsync),
            () => BootstrapCompleting?.Invoke()
        );
        _backlog = new ArchiveBacklog(context);
        _archiver = new BacklogArchiver(context, _backlog, new(context, _backlog, FindArchiveReadCommand));
        InheritedSegments = new InheritedSegments(context, _backlog, _archiver);
        _archiveBypass = new ArchiveBypass(context);
        _replaced = new ReplacedData(context);
        _replicaCreator = new ReplicaCreator(context, _directoryManager, _backlog, _replaced);
        _divergenceInspector = new DivergenceInspector(context);
        _divergedWalSaver = new DivergedWalSaver(context);
        _rewind = new PgRewind(context, _backlog, _applier, _divergedWalSaver);
        _slotCopier = new LogicalSlotCopier(context);
        _remotePrimaryLocator = new RemotePrimaryLocator(context);
    }

    public PostgresReading Latest => _context.Readings.Latest;

    /// <summary>
    /// Returns whether HaAgent has ever started a server from this data directory, as shown by the postmaster log file.
    /// Also returns true if the disk does not respond within one second.
    /// </summary>
    public async Task<bool> WasStartedByAgentAsync()
    {
        try
        {
            return await Task.Run(() => File.Exists(_context.Options.PostmasterLog))
                .WaitAsync(LogFileCheckTimeout, _context.Clock)
                .ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return true;
        }
    }

    public event Action? Changed
    {
        add => _context.Readings.Changed += value;
        remove => _context.Readings.Changed -= value;
    }

    /// <summary>
    /// Raised on a pool thread before a new cluster starts from a backup whose archive it must not use. The handler
    /// must pass <c>haagent.suspend_archiving</c> to <see cref="Configure"/> before it returns.
    /// </summary>
    public event Action? SourceArchiveDetected;

    /// <summary>
    /// Raised on a pool thread after <c>post_bootstrap</c>, while the data directory still counts as incomplete.
    /// </summary>
    public event Action? BootstrapCompleting;

    /// <summary>The access of the optional features to the server.</summary>
    internal ServerStorage Storage => _context;

    internal InheritedSegments InheritedSegments { get; }

    /// <summary>The current result of merging the local and the dynamic configuration.</summary>
    public PostgresEffectiveConfiguration Configuration => _context.Configuration;

    /// <summary>
    /// The parameter catalog last read from the server or from the cache file, or null if there is none.
    /// </summary>
    public IParameterCatalog? Catalog => _catalogs.CompleteCatalog;

    /// <summary>
    /// Creates the instance: kills orphaned processes, adopts a running server, and polls the server's state for the
    /// first time. Performs blocking I/O, so call this method before the event loop starts.
    /// </summary>
    /// <param name="dynamicConfig">The dynamic configuration known so far. Empty if there is none.</param>
    /// <param name="postmasterLog">
    /// The logger for starts and stops of the postmaster. Null to use <paramref name="log"/>.
    /// </param>
    public static async Task<LocalPostgresServer> OpenAsync(
        PostgresOptions options,
        JsonObject dynamicConfig,
        TimeProvider clock,
        ILogger log,
        ILogger? postmasterLog = null
    )
    {
        var server = new LocalPostgresServer(
            new ServerContext(options, dynamicConfig, clock, log, postmasterLog ?? log)
        );
        string[] markers = [PgCtl.MarkerVariable, WalArchiveCommands.MarkerVariable, PgBackRestCommand.MarkerVariable];
        foreach (var process in await OrphanedTools.KillAllAsync(options, clock, markers))
        {
            PgLog.OrphanedToolKilled(log, process);
        }

        server._context.Postmaster.AdoptByScan();
        var orphanCount = await server._context.Postmaster.KillOrphanedBackendsAsync();
        if (orphanCount > 0)
        {
            PgLog.OrphanedBackendsKilled(log, orphanCount);
        }

        var binary = await server._context.Binary.GetInfoAsync(CancellationToken.None);
        if (binary?.Warning is { } warning)
        {
            server._context.Warn(warning);
        }

        await server._catalogs.LoadAsync();
        await server._monitor.PollAsync();

        // A killed agent may have left a bypass. Do not wait for its removal, because the disk may hang.
        server._context.Observe("ending the bypass of the archive", Task.Run(server._archiveBypass.End));
        server._archiver.Wake();
        server._replaced.Wake();
        return server;
    }

    /// <summary>
    /// Stores a new local or dynamic configuration, which takes effect at the next server start or
    /// <see cref="ApplyAsync"/>.
    /// </summary>
    /// <param name="options">The reloaded options. Names and paths keep their values from the agent's startup.</param>
    public void Configure(PostgresOptions options, JsonObject dynamicConfig) =>
        _context.Configure(options, dynamicConfig);

    public void RequestProbe() => _monitor.RequestPoll();

    public void RequestQuery() => _monitor.RequestQuery();

    public Task<PostgresReading> ProbeAsync(Instant deadline, CancellationToken cancellationToken) =>
        _monitor.ProbeAsync(deadline, cancellationToken);

    public async Task<DataDirectory> ReadDirectoryAsync()
    {
        await _monitor.PollAsync().ConfigureAwait(false);
        return Latest.Directory;
    }

    public Task<WriteProbeResult> ProbeWritesAsync(Instant deadline) => _writeProbe.RunAsync(deadline);

    /// <inheritdoc cref="WriteProbe.PassedAt"/>
    public Instant? WriteProbePassedAt => _writeProbe.PassedAt;

    public Task<StepResult> InitializeAsync(CancellationToken cancellationToken) =>
        RunJobAsync(() => _bootstrapper.InitializeAsync(cancellationToken));

    public Task<StepResult> CompleteBootstrapAsync(CancellationToken cancellationToken) =>
        RunJobAsync(() => _bootstrapper.CompleteBootstrapAsync(cancellationToken));

    public Task<StartResult> StartAsync(
        StartPlan plan,
        Instant deadline,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        RunJobAsync(async () =>
        {
            // The operator has restored a backup by hand, and not as a replica.
            var isRestored = Latest.Directory is DataDirectory.Initialized { HasBackupLabel: true };
            if (isRestored && plan is { Timelines.IsNewCluster: true, Follow: null })
            {
                await ProtectSourceArchiveAsync(cancellationToken);
            }

            if (!plan.AsPrimary)
            {
                await _archiver.TakeOverAsync();
            }

            _archiver.Wake();
            _archiveBypass.End(); // pg_rewind copies the marker of its source.
            _context.WalSave.EndWait();
            var result = await _starter.RunAsync(plan, deadline, timeout, cancellationToken);
            _applier.TlsFiles.Refresh();
            return result;
        });

    public void RequestFastShutdown(Instant deadline) => _context.PgCtl.RequestFastShutdown(deadline);

    public bool Signal(StopMode mode) =>
        _context.Postmaster.RequestStop(
            mode switch
            {
                StopMode.Smart => PidFd.SigTerm,
                StopMode.Fast => PidFd.SigInt,
                StopMode.Immediate => PidFd.SigQuit,
                _ => throw new System.Diagnostics.UnreachableException(),
            }
        );

    public void Kill()
    {
        var process = _context.Postmaster.Process;
        if (process is not ServerProcess.Unknown)
        {
            // Fencing repeats the call for as long as an unidentified server runs, which would flood the log.
            PgLog.Killing(_context.PostmasterLog, _context.DataDirectory);
        }

        if (_context.Postmaster.Kill() && process is ServerProcess.Running)
        {
            _context.Readings.Update(before =>
                before.Process == process
                    ? before with
                    {
                        IsKilled = true,
                        Sql = new SqlReading.Unknown("PostgreSQL was killed"),
                    }
                    : before
            );
        }
    }

    public Task<bool> WaitForExitAsync(Instant deadline, CancellationToken cancellationToken) =>
        _waiter.WaitForExitAsync(deadline, cancellationToken);

    public Task<bool> WaitForNoClientBackendsAsync(Instant deadline, CancellationToken cancellationToken) =>
        _waiter.WaitForNoClientsAsync(deadline, cancellationToken);

    public Task<bool> WaitForControlStateAsync(
        ImmutableArray<ControlState> states,
        Instant deadline,
        CancellationToken cancellationToken
    ) => Task.Run(() => _waiter.WaitForControlStateAsync(states, deadline, cancellationToken), CancellationToken.None);

    public Task<ShutdownWait> GetShutdownWaitAsync(Instant deadline, CancellationToken cancellationToken) =>
        Task.Run(() => _shutdown.GetShutdownWaitAsync(deadline), cancellationToken);

    public Task TerminateHungWalSendersAsync(bool keepLast, CancellationToken cancellationToken) =>
        Task.Run(() => _shutdown.TerminateHungWalSendersAsync(keepLast, cancellationToken), cancellationToken);

    public Task<ControlFacts?> ReadControlAsync(CancellationToken cancellationToken) =>
        Task.Run(() => _context.ControlData.ReadFactsAsync(cancellationToken), CancellationToken.None);

    public Task<StepResult> ArchiveShutdownCheckpointAsync(CancellationToken cancellationToken) =>
        RunJobAndPollAsync(() => _archiver.ArchiveShutdownCheckpointAsync(cancellationToken));

    public Task<StepResult> PromoteAsync(Timeline next, Instant deadline, CancellationToken cancellationToken) =>
        RunJobAsync(() =>
        {
            InheritedSegments.Hold();
            var promoter = new ServerPromoter(_context, _waker, _replayConflicts, _archiveBypass);
            return promoter.PromoteAsync(next, deadline, cancellationToken);
        });

    public Task<long> SampleRecoveryActivityAsync() =>
        Task.Run(() => ServerActivity.SampleRecovery(_context.Postmaster, _context.Options.Scope));

    public Task ResumeWalSenderAsync(int pid) =>
        Task.Run(() =>
        {
            if (ServerActivity.ResumeWalSender(_context.Postmaster, pid) is { } title)
            {
                PgLog.WalSenderResumed(_context.PostmasterLog, title);
            }
        });

    public Task<StepResult> CheckpointAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        RunJobAsync(() => new CheckpointRunner(_context).RunAsync(timeout, cancellationToken));

    public Task<StepResult> CreateReplicaAsync(ReplicaCreationPlan plan, CancellationToken cancellationToken) =>
        RunJobAsync(async () =>
        {
            var resolved = plan.Source is { } source
                ? plan with
                {
                    Source = await _remotePrimaryLocator.FindAsync(source, cancellationToken),
                }
                : plan;
            return await _archiver.SuspendForAsync(
                () => _replicaCreator.CreateAsync(resolved, cancellationToken),
                cancellationToken
            );
        });

    public Task<DivergenceFacts> CollectDivergenceFactsAsync(Upstream leader, CancellationToken cancellationToken) =>
        Task.Run(
            async () =>
            {
                var resolved = await _remotePrimaryLocator.FindAsync(leader, cancellationToken);
                var facts = await _divergenceInspector.CollectFactsAsync(resolved, cancellationToken);
                await _archiver.TakeOverAsync(facts);
                return facts;
            },
            CancellationToken.None
        );

    public Task<SourceSurvey> SurveySourceAsync(Upstream source, CancellationToken cancellationToken) =>
        Task.Run(
            () => new SourceSurveyor(_context, _monitor).SurveyAsync(source, cancellationToken),
            CancellationToken.None
        );

    public Task<RemoteServerState> QueryRemoteRoleAsync(string connUrl, TimeSpan timeout)
    {
        var systemIdentifier = (Latest.Directory as DataDirectory.Initialized)?.SystemIdentifier;
        return Task.Run(() =>
            new RemoteRoleQuery(_context.Connections, _context.Clock).RunAsync(connUrl, systemIdentifier, timeout)
        );
    }

    public Task<StepResult> SaveDivergedWalAsync(
        DivergenceFacts facts,
        bool leaderHasAllCommits,
        CancellationToken cancellationToken
    ) =>
        Task.Run(
            () => _divergedWalSaver.SaveAsync(facts, leaderHasAllCommits, cancellationToken),
            CancellationToken.None
        );

    /// <summary>For ten minutes, lets a rewind or a removal of the data discard WAL that cannot be saved.</summary>
    public void AllowWalLoss() => _context.WalSave.Waive();

    public IEnumerable<string> FindNewLockouts(JsonObject proposed) =>
        HbaCheck.FindNewLockouts(Configuration, proposed);

    public IEnumerable<string> FindHiddenChanges(JsonObject changes) =>
        IneffectiveSettings.FindInDynamic(_context.Options, changes);

    public Task<RewindResult?> PrepareRewindAsync(CancellationToken cancellationToken) =>
        RunJobAndPollAsync(() => _rewind.PrepareAsync(cancellationToken));

    public Task<RewindResult> RewindAsync(
        Upstream leader,
        CancellationToken cancellationToken,
        bool leaderHasAllCommits = false
    ) =>
        RunJobAndPollAsync(async () =>
        {
            var resolved = await _remotePrimaryLocator.FindAsync(leader, cancellationToken);
            return await _archiver.SuspendForAsync(
                () => _rewind.RunAsync(resolved, leaderHasAllCommits, cancellationToken),
                cancellationToken
            );
        });

    public Task<string?> SelectProgramsAsync(Upstream source, CancellationToken cancellationToken) =>
        Task.Run(
            async () => (await new ProgramSelector(_context).SelectForAsync(source, cancellationToken))?.Text,
            cancellationToken
        );

    /// <inheritdoc cref="ProgramSelector.CheckForAsync"/>
    public Task<ErrorMessage?> CheckProgramsAsync(Upstream source, CancellationToken cancellationToken) =>
        Task.Run(() => new ProgramSelector(_context).CheckForAsync(source, cancellationToken), cancellationToken);

    public Task<StepResult> DiscardDataDirectoryAsync(
        DiscardReason reason,
        CancellationToken cancellationToken,
        ReplicaCreationPlan? replacement = null
    ) =>
        RunJobAndPollAsync(() =>
            _archiver.SuspendForAsync(
                () => _directoryManager.DiscardAsync(reason, _backlog, _replaced, replacement, cancellationToken),
                cancellationToken
            )
        );

    public Task<ApplyResult> ApplyAsync(ApplyPlan plan, CancellationToken cancellationToken) =>
        RunJobAsync(() => _applier.RunAsync(plan, cancellationToken));

    public Task<StepResult> SetSyncStandbyNamesAsync(string names, CancellationToken cancellationToken) =>
        RunJobAsync(() => _syncStandbyNamesUpdater.RunAsync(names, cancellationToken));

    public Task<StepResult> ChangeSlotsAsync(ImmutableArray<SlotChange> changes, CancellationToken cancellationToken) =>
        RunJobAsync(() => new SlotChanger(_context).ChangeSlotsAsync(changes, cancellationToken));

    public Task<LeaderSlots> QueryLeaderSlotsAsync(
        Upstream leader,
        string physicalSlot,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken cancellationToken
    ) =>
        Task.Run(
            () => _slotCopier.QueryLeaderSlotsAsync(leader, physicalSlot, slots, cancellationToken),
            CancellationToken.None
        );

    public Task<SlotWalFetch> FetchSlotWalAsync(Upstream leader, string slot, CancellationToken cancellationToken) =>
        Task.Run(() => _slotCopier.FetchWalAsync(leader, slot, cancellationToken), CancellationToken.None);

    public Task<StepResult> CopySlotsAsync(
        Upstream leader,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken cancellationToken
    ) => RunJobAsync(() => _slotCopier.CopyAsync(leader, slots, cancellationToken));

    public Task<ByteCount?> GetFreeWalSpaceAsync(CancellationToken cancellationToken)
    {
        var wal = Path.Combine(_context.DataDirectory, "pg_wal");
        return _context.Disk.TryRunAsync<ByteCount?>(
            () => new ByteCount(new DriveInfo(UnixFileSystem.GetRealPath(wal) ?? wal).AvailableFreeSpace),
            DiskTimeout
        );
    }

    public Task<StepResult> ResumeReplayAsync(CancellationToken cancellationToken) =>
        RunJobAsync(() => _commands.ResumeReplayAsync(cancellationToken));

    public Task<StepResult> TerminateReplayBlockersAsync(CancellationToken cancellationToken) =>
        RunJobAsync(() => _replayConflicts.TerminateBlockersAsync(cancellationToken));

    public Task<StepResult> EndReplayDelayAsync(CancellationToken cancellationToken) =>
        RunJobAsync(() => new ReplayDelayOverride(_context).ApplyAsync(cancellationToken));

    /// <summary>Ends the TCP sessions of other programs, if the server is in recovery.</summary>
    public Task<StepResult> DisconnectStandbyClientsAsync() => Task.Run(_commands.DisconnectStandbyClientsAsync);

    public Task WakeRecoveryAsync(CancellationToken cancellationToken) =>
        Task.Run(_waker.WakeStartupProcess, cancellationToken);

    public Task<WalChunk?> ReadWalAsync(WalPosition start, Lsn finalLsn, CancellationToken cancellationToken) =>
        Task.Run(() => _walChunks.ReadAsync(start, finalLsn), cancellationToken);

    public Task<StepResult> AppendWalAsync(WalChunk chunk, CancellationToken cancellationToken) =>
        Task.Run(() => _walChunks.AppendAsync(chunk, cancellationToken), cancellationToken);

    public Task<bool> RefreshNameAtSourceAsync(Upstream source, CancellationToken cancellationToken) =>
        Task.Run(
            () => _nameAtSource.RefreshAsync(WalSource.FromUpstream(source)!, cancellationToken),
            cancellationToken
        );

    public void SetArchiveUse(ArchiveUse use) => _archiveBypass.SetUse(use);

    public Task RestoreHistoryAsync(OwnTimelines own, CancellationToken cancellationToken) =>
        StepRunner.RunAsync(_context, "restoring the timeline history", logOnlyFailure: true, async () =>
        {
            await Task.Run(
                () => new ArchivedTimelines(_context).RestoreAsync(own, cancellationToken),
                cancellationToken
            );
            return null;
        });

    public Task<HistoryFile?> ReadHistoryAsync(Timeline timeline, CancellationToken cancellationToken) =>
        Task.Run(() => TimelineHistory.ReadFile(_context.DataDirectory, timeline), cancellationToken);

    public async ValueTask DisposeAsync()
    {
        await _archiver.DisposeAsync().ConfigureAwait(false);
        InheritedSegments.Dispose();
        _archiveBypass.Dispose();
        _replaced.Dispose();
        _divergedWalSaver.Dispose();
        _writeProbe.Dispose();
        _replayConflicts.Dispose();
        await _monitor.DisposeAsync().ConfigureAwait(false);
        _context.Dispose();
    }

    /// <summary>pgBackRest can read its archive even if no <c>restore_command</c> is configured.</summary>
    private string? FindArchiveReadCommand()
    {
        if (_context.FindRestoreCommand() is { Length: > 0 } configured)
        {
            return configured;
        }

        return PgBackRestCommand.FromArchiveCommand(_context) is { } pgBackRest
            ? PgBackRestCommand.GetRestoreCommand(pgBackRest, _context.DataDirectory)
            : null;
    }

    /// <summary>
    /// Runs a job that changes the data directory, and completes only after the directory has been read again.
    /// Otherwise the next decision would use the directory's old state, in which a successful rewind would still look
    /// unfinished.
    /// </summary>
    private async Task<T> RunJobAndPollAsync<T>(Func<Task<T>> job)
    {
        var result = await RunJobAsync(job).ConfigureAwait(false);
        await _monitor.PollAsync().ConfigureAwait(false);
        return result;
    }

    /// <summary>Runs a job on the thread pool, then requests a new poll of the server's state.</summary>
    private async Task<T> RunJobAsync<T>(Func<Task<T>> job)
    {
        try
        {
            return await Task.Run(job, CancellationToken.None).ConfigureAwait(false);
        }
        finally
        {
            _monitor.RequestFreshPoll();
        }
    }

    private async Task ProtectSourceArchiveAsync(CancellationToken cancellationToken)
    {
        if (!_context.Options.ReplacesSource && await new SourceArchiveCheck(_context).IsSharedAsync(cancellationToken))
        {
            _context.Warn(
                "Suspending WAL archiving, because this cluster has the archive of the one that was backed up"
            );
            SourceArchiveDetected?.Invoke();
        }
    }
}
