using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Guard;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.DivergedWal;
using HaAgent.Postgres.Rejoin;
using Microsoft.Extensions.Logging;

namespace HaAgent.Postgres;

/// <summary>
/// Implements <see cref="IPostgresServer"/> for the PostgreSQL server on this host. It only delegates to the other
/// classes of this project, and makes no HA decisions.
/// </summary>
/// <remarks>
/// The event loop calls this class from a single-threaded <see cref="SynchronizationContext"/> that must never block.
/// Jobs are therefore started with <c>Task.Run</c>, and the code below them has no context to capture and needs no
/// <c>ConfigureAwait(false)</c>. The exceptions are the waits whose timeouts must work even if the thread pool is
/// exhausted: <see cref="ProbeAsync"/>, <see cref="WaitForExitAsync"/> and calls to the disk thread. They start on the
/// caller's thread and use <c>ConfigureAwait(false)</c>.
/// <para>
/// Disposing does not stop the server. It keeps running, and the next agent adopts it.
/// </para>
/// </remarks>
public sealed class LocalPostgresServer : IPostgresServer
{
    private static readonly TimeSpan DiskAnswersWithin = TimeSpan.FromSeconds(5);

    private readonly ServerContext _context;
    private readonly ParameterKnowledge _knowledge;
    private readonly Observer _observer;
    private readonly PostmasterStart _start;
    private readonly ConfigurationApply _apply;
    private readonly CommitNamesChange _commitNames;
    private readonly ServerWaits _waits;
    private readonly SqlCommands _commands;
    private readonly ClusterCreation _creation;
    private readonly ReplicaCreation _replica;
    private readonly PgRewind _rewind;
    private readonly LogicalSlotCopy _slotCopy;
    private readonly Divergence _divergence;
    private readonly DataDirectoryRemoval _removal;
    private readonly RemotePrimary _remote;
    private readonly DivergedWalSaver _divergedWal;

    private LocalPostgresServer(ServerContext context)
    {
        _context = context;
        _knowledge = new ParameterKnowledge(context.Binary, context.DataDirectory);
        _observer = new Observer(context);
        var planner = new FilePlanner(context);
        _start = new PostmasterStart(context, _observer, _knowledge, planner);
        _apply = new ConfigurationApply(context, _knowledge, planner);
        _commitNames = new CommitNamesChange(context, _observer);
        _waits = new ServerWaits(context);
        _commands = new SqlCommands(context);
        _removal = new DataDirectoryRemoval(context);
        _creation = new ClusterCreation(context, _removal, new CustomBootstrap(context, _removal, planner, _knowledge));
        _replica = new ReplicaCreation(context, _removal);
        _divergence = new Divergence(context);
        _divergedWal = new DivergedWalSaver(context);
        _rewind = new PgRewind(context, SaveDivergedWalAsync);
        _slotCopy = new LogicalSlotCopy(context);
        _remote = new RemotePrimary(context);
    }

    public PostgresReading Latest => _context.Board.Latest;

    /// <summary>
    /// Whether HaAgent has started a server from this data directory before, as shown by the postmaster log file. Also
    /// true if the disk does not respond within one second.
    /// </summary>
    public async Task<bool> WasStartedByAnAgentAsync()
    {
        try
        {
            return await Task.Run(() => File.Exists(_context.Options.PostmasterLog))
                .WaitAsync(TimeSpan.FromSeconds(1), _context.Clock)
                .ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return true;
        }
    }

    public event Action? Changed
    {
        add => _context.Board.Changed += value;
        remove => _context.Board.Changed -= value;
    }

    /// <summary>The current result of merging the local and the dynamic configuration.</summary>
    public PostgresEffectiveConfiguration Configuration => _context.Configuration;

    /// <summary>The server's parameter catalog as last read, or null if no server has been queried yet.</summary>
    public IParameterCatalog? Catalog => _knowledge.Complete;

    /// <summary>
    /// Kills orphaned processes, adopts a running server, and takes the first reading. Performs blocking I/O, so call
    /// it before the event loop starts.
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
        foreach (var tool in await OrphanedTools.EndAsync(options.DataDirectory, clock))
        {
            PgLog.OrphanEnded(log, tool);
        }

        server._context.Postmaster.AdoptByScan();
        if (await server._context.Postmaster.EndLeftoversAsync() is > 0 and var left)
        {
            PgLog.LeftoversEnded(log, left);
        }

        await server._knowledge.LoadAsync();
        await server._observer.LookAsync();
        return server;
    }

    /// <summary>
    /// Stores a new local or dynamic configuration. It takes effect at the next start or <see cref="ApplyAsync"/>.
    /// </summary>
    /// <param name="options">The reloaded options. Names, addresses and paths keep their values from startup.</param>
    public void Configure(PostgresOptions options, JsonObject dynamicConfig) =>
        _context.Configure(options, dynamicConfig);

    public void ProbeSoon() => _observer.LookSoon();

    public Task<PostgresReading> ProbeAsync(Instant notAfter, CancellationToken stop) =>
        _observer.AnswerAsync(notAfter, stop);

    public Task<StepResult> InitializeAsync(CancellationToken stop) => JobAsync(() => _creation.InitializeAsync(stop));

    public Task<StepResult> FinishInitializeAsync(CancellationToken stop) =>
        JobAsync(() => _creation.FinishInitializeAsync(stop));

    public Task<StartResult> StartAsync(StartPlan plan, Instant notAfter, TimeSpan timeout, CancellationToken stop) =>
        JobAsync(() => _start.RunAsync(plan, notAfter, timeout, stop));

    public bool Signal(StopMode mode) =>
        _context.Postmaster.Signal(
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
        PgLog.Killing(_context.PostmasterLog, _context.DataDirectory);
        _context.Postmaster.Kill();
    }

    public Task<bool> WaitForExitAsync(Instant notAfter, CancellationToken stop) => _waits.ForExitAsync(notAfter, stop);

    public Task<bool> WaitForNoClientBackendsAsync(Instant notAfter, CancellationToken stop) =>
        Task.Run(() => _waits.ForNoClientsAsync(notAfter, stop), CancellationToken.None);

    public Task<bool> WaitForControlStateAsync(
        ImmutableArray<ControlState> states,
        Instant notAfter,
        CancellationToken stop
    ) => Task.Run(() => _waits.ForControlStateAsync(states, notAfter, stop), CancellationToken.None);

    public Task<string> WhatKeepsAStopAsync(Instant notAfter, CancellationToken stop) =>
        Task.Run(() => _waits.WhatKeepsAStopAsync(notAfter), stop);

    public Task EndHungWalSendersAsync(CancellationToken stop) =>
        Task.Run(() => _waits.EndHungWalSendersAsync(stop), stop);

    public Task<ControlFacts?> ReadControlAsync(CancellationToken stop) =>
        Task.Run(() => _context.ControlData.FactsAsync(stop), CancellationToken.None);

    public Task<StepResult> PromoteAsync(Timeline next, Instant notAfter, CancellationToken stop) =>
        JobAsync(async () =>
        {
            var issued = await _commands.PromoteAsync(next, notAfter, stop);
            if (issued.Done)
            {
                await _waits.ForPromotionAsync();
            }

            return issued;
        });

    public Task<StepResult> CheckpointAsync(TimeSpan timeout, CancellationToken stop) =>
        JobAsync(() => _commands.CheckpointAsync(timeout, stop));

    public Task<StepResult> CloneAsync(CopyPlan plan, CancellationToken stop) =>
        JobAsync(async () =>
        {
            var resolved = plan.Source is { } source
                ? plan with
                {
                    Source = await _remote.FindAsync(source, stop),
                }
                : plan;
            return await _replica.CloneAsync(resolved, stop);
        });

    public Task<DivergenceFacts> CompareAsync(Upstream leader, CancellationToken stop) =>
        Task.Run(
            async () => await _divergence.CompareAsync(await _remote.FindAsync(leader, stop), stop),
            CancellationToken.None
        );

    public Task<SourceSurvey> SurveySourceAsync(Upstream source, CancellationToken stop) =>
        Task.Run(() => new SourceSurveyor(_context, _observer).SurveyAsync(source, stop), CancellationToken.None);

    public Task<StepResult> SaveDivergedWalAsync(DivergenceFacts facts, CancellationToken stop) =>
        Task.Run(() => _divergedWal.SaveAsync(facts, stop), CancellationToken.None);

    public Task<RewindResult?> PrepareRewindAsync(CancellationToken stop) =>
        SeenJobAsync(() => _rewind.PrepareAsync(stop));

    public Task<RewindResult> RewindAsync(Upstream leader, CancellationToken stop) =>
        SeenJobAsync(async () => await _rewind.RunAsync(await _remote.FindAsync(leader, stop), stop));

    public Task<StepResult> DiscardDataDirectoryAsync(DiscardReason reason, CancellationToken stop) =>
        SeenJobAsync(() => _removal.DiscardAsync(reason));

    public Task<ApplyResult> ApplyAsync(ApplyPlan plan, CancellationToken stop) =>
        JobAsync(() => _apply.RunAsync(plan, stop));

    public Task<StepResult> SetCommitNamesAsync(string names, CancellationToken stop) =>
        JobAsync(() => _commitNames.RunAsync(names, stop));

    public Task<StepResult> ChangeSlotsAsync(ImmutableArray<SlotChange> changes, CancellationToken stop) =>
        JobAsync(() => _commands.ChangeSlotsAsync(changes, stop));

    public Task<LeaderSlots> AskSlotsAsync(
        Upstream leader,
        string own,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken stop
    ) => Task.Run(() => _slotCopy.AskAsync(leader, own, slots, stop), CancellationToken.None);

    public Task<SlotWalFetch> FetchSlotWalAsync(Upstream leader, string slot, CancellationToken stop) =>
        Task.Run(() => _slotCopy.FetchWalAsync(leader, slot, stop), CancellationToken.None);

    public Task<StepResult> CopySlotsAsync(
        Upstream leader,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken stop
    ) => JobAsync(() => _slotCopy.CopyAsync(leader, slots, stop));

    public async Task<ByteCount?> RoomForWalAsync(CancellationToken stop)
    {
        try
        {
            var wal = Path.Combine(_context.DataDirectory, "pg_wal");
            return await _context
                .Disk.AskAsync(
                    () => new ByteCount(new DriveInfo(UnixFile.Canonical(wal) ?? wal).AvailableFreeSpace),
                    DiskAnswersWithin
                )
                .ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or TimeoutException)
        {
            return null;
        }
    }

    public Task<StepResult> ResumeReplayAsync(CancellationToken stop) =>
        JobAsync(() => _commands.ResumeReplayAsync(stop));

    public Task<HistoryFile?> ReadHistoryAsync(Timeline timeline, CancellationToken stop) =>
        Task.Run(() => TimelineHistory.ReadFile(_context.DataDirectory, timeline), stop);

    public async ValueTask DisposeAsync()
    {
        _divergedWal.Dispose();
        await _observer.DisposeAsync().ConfigureAwait(false);
        _context.Dispose();
    }

    /// <summary>
    /// Runs a job that changes the data directory, and completes only after the directory has been read again.
    /// Otherwise the next decision would use a stale reading, and a successful rewind would appear to be interrupted.
    /// </summary>
    private async Task<T> SeenJobAsync<T>(Func<Task<T>> job)
    {
        var result = await JobAsync(job).ConfigureAwait(false);
        await _observer.LookAsync().ConfigureAwait(false);
        return result;
    }

    /// <summary>Runs a job on the thread pool, then requests a new reading.</summary>
    private async Task<T> JobAsync<T>(Func<Task<T>> job)
    {
        try
        {
            return await Task.Run(job, CancellationToken.None).ConfigureAwait(false);
        }
        finally
        {
            _observer.LookAgain();
        }
    }
}
