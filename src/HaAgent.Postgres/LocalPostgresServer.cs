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

/// <summary>The PostgreSQL of this host. This class combines the parts, and none of them decides anything.</summary>
/// <remarks>
/// Jobs run on the thread pool, so that a slow disk never blocks the caller. Disposing does not stop the server: it continues to run, and the
/// next agent takes it over.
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
        var knowledge = _knowledge = new ParameterKnowledge(context.Binary, context.DataDirectory);
        _observer = new(context);
        var planner = new FilePlanner(context);
        _start = new(context, _observer, knowledge, planner);
        _apply = new(context, knowledge, planner);
        _commitNames = new(context, _observer);
        _waits = new(context);
        _commands = new(context);
        _removal = new(context);
        _creation = new(context, _removal, new(context, _removal, planner, knowledge));
        _replica = new(context, _removal);
        _divergence = new(context);
        _divergedWal = new(context);
        _rewind = new(context, SaveDivergedWalAsync);
        _slotCopy = new(context);
        _remote = new(context);
    }

    public PostgresReading Latest => _context.Board.Latest;

    /// <summary>
    /// HaAgent has started a server from this data directory before, because the log of that start lies beside it. Also true when the disk does
    /// not answer in time.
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

    /// <summary>What the configuration amounts to now.</summary>
    public PostgresEffectiveConfiguration Configuration => _context.Configuration;

    /// <summary>The server's parameter catalog as last read; null if no server has answered yet.</summary>
    public IParameterCatalog? Catalog => _knowledge.Complete;

    /// <summary>Opens it, and looks at the server once. A server that runs already is taken over.</summary>
    /// <param name="dynamicConfig">The dynamic configuration known so far; empty if none.</param>
    /// <param name="postmasterLog">Of the postmaster's coming and going; null: the other one.</param>
    public static async Task<LocalPostgresServer> OpenAsync(
        PostgresOptions options,
        JsonObject dynamicConfig,
        TimeProvider clock,
        ILogger log,
        ILogger? postmasterLog = null
    )
    {
        var server = new LocalPostgresServer(new(options, dynamicConfig, clock, log, postmasterLog ?? log));
        foreach (var tool in await OrphanedTools.EndAsync(options.DataDirectory, clock).ConfigureAwait(false))
        {
            PgLog.OrphanEnded(log, tool);
        }

        server._context.Postmaster.AdoptByScan();
        if (await server._context.Postmaster.EndLeftoversAsync().ConfigureAwait(false) is > 0 and var left)
        {
            PgLog.LeftoversEnded(log, left);
        }

        await server._knowledge.LoadAsync().ConfigureAwait(false);
        await server._observer.LookAsync().ConfigureAwait(false);
        return server;
    }

    /// <summary>
    /// New configuration, local or dynamic. The next start or <see cref="ApplyAsync"/> uses it; nothing else happens.
    /// </summary>
    /// <param name="options">
    /// Settings of the section and credentials are taken over. Names, addresses and paths stay those of the start.
    /// </param>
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
            var issued = await _commands.PromoteAsync(next, notAfter, stop).ConfigureAwait(false);
            if (issued.Done)
            {
                await _waits.ForPromotionAsync().ConfigureAwait(false);
            }

            return issued;
        });

    public Task<StepResult> CheckpointAsync(TimeSpan timeout, CancellationToken stop) =>
        JobAsync(() => _commands.CheckpointAsync(timeout, stop));

    public Task<StepResult> CloneAsync(CopyPlan plan, CancellationToken stop) =>
        JobAsync(async () =>
            await _replica
                .CloneAsync(
                    plan.Source is { } source
                        ? plan with
                        {
                            Source = await _remote.FindAsync(source, stop).ConfigureAwait(false),
                        }
                        : plan,
                    stop
                )
                .ConfigureAwait(false)
        );

    public Task<DivergenceFacts> CompareAsync(Upstream leader, CancellationToken stop) =>
        Task.Run(
            async () =>
                await _divergence
                    .CompareAsync(await _remote.FindAsync(leader, stop).ConfigureAwait(false), stop)
                    .ConfigureAwait(false),
            CancellationToken.None
        );

    public Task<SourceSurvey> SurveySourceAsync(Upstream source, CancellationToken stop) =>
        Task.Run(() => new SourceSurveyor(_context, _observer).SurveyAsync(source, stop), CancellationToken.None);

    public Task<StepResult> SaveDivergedWalAsync(DivergenceFacts facts, CancellationToken stop) =>
        Task.Run(() => _divergedWal.SaveAsync(facts, stop), CancellationToken.None);

    public Task<RewindResult?> PrepareRewindAsync(CancellationToken stop) =>
        SeenJobAsync(() => _rewind.PrepareAsync(stop));

    public Task<RewindResult> RewindAsync(Upstream leader, CancellationToken stop) =>
        SeenJobAsync(async () =>
            await _rewind
                .RunAsync(await _remote.FindAsync(leader, stop).ConfigureAwait(false), stop)
                .ConfigureAwait(false)
        );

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
    /// A job that changes the data directory. It ends only when the directory was looked at again. Otherwise the next decision would use the old
    /// state, and a rewind that has just succeeded would count as interrupted.
    /// </summary>
    private async Task<T> SeenJobAsync<T>(Func<Task<T>> job)
    {
        var result = await JobAsync(job).ConfigureAwait(false);
        await _observer.LookAsync().ConfigureAwait(false);
        return result;
    }

    /// <summary>
    /// Runs a job on another thread, and makes sure that the next reading shows its result.
    /// </summary>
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
