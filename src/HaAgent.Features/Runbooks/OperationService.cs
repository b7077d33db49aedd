using System.Text.Json;
using HaAgent.Configuration.Options;
using HaAgent.Features.Health.Scheduling;
using HaAgent.Features.Runbooks.Backup;
using HaAgent.Features.Runbooks.Restore;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.Rest.PeerClient;
using HaAgent.Hosting.Settings;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Operations;
using HaAgent.Operations.Execution;
using HaAgent.Operations.Plans;
using HaAgent.Operations.Steps;
using HaAgent.Postgres;
using HaAgent.Runtime.Ports;

namespace HaAgent.Features.Runbooks;

/// <summary>Runs this member's part of the operations on the thread pool.</summary>
internal sealed class OperationService : BackgroundService, IOperationHost
{
    /// <summary>No real operation has this number, because theirs are derived from the time.</summary>
    private const long DryRunGeneration = 1;

    private static readonly TimeSpan ScheduleInterval = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan ApprovalTimeout = TimeSpan.FromSeconds(3);

    private readonly LocalPostgresServer _postgres;
    private readonly SettingsSource _settings;
    private readonly CheckRunner _checks;
    private readonly HttpPeerClient _peers;
    private readonly LocalMember _member;
    private readonly BackupSchedule _schedule = new();
    private readonly OperationReporter _reporter;

    /// <summary>Keeps a dry run and the cleanup from using the same scratch directory at once.</summary>
    private readonly SemaphoreSlim _scratch = new(1);
    private readonly RepeatFilter _cleanUpErrors = new();

    public OperationService(
        LocalMember member,
        LocalPostgresServer postgres,
        SettingsSource settings,
        CheckRunner checks,
        HttpPeerClient peers,
        OperationReporter reporter
    )
    {
        _member = member;
        _postgres = postgres;
        _settings = settings;
        _checks = checks;
        _peers = peers;
        _reporter = reporter;
        Runners = Enum.GetValues<OperationSlot>()
            .ToDictionary(slot => slot, slot => new OperationRunner(slot, _member, this));
        foreach (var runner in Runners.Values)
        {
            runner.Written += reporter.Report;
        }
    }

    public IReadOnlyDictionary<OperationSlot, OperationRunner> Runners { get; }

    public IPeers Peers => _peers;

    /// <summary>The local configuration as of the last reload.</summary>
    private AgentOptions Options => _checks.Options;

    private OperationRecords? Records => _member.Statuses.Latest?.LastCluster?.Operations;

    public BackupTool Backups => new(_postgres.Storage, Options.Local.Root) { Records = Records };

    public LocalOperations Local => new(_postgres.Storage, Options.Local.Root);

    /// <summary>Whether a record in the DCS is enough to discard data; see <c>haagent.commands_from_dcs</c>.</summary>
    public bool TrustsDcs => CommandPolicy.Read(Options.Local.Root).AllowsFromDcs;

    public IStepTools OpenTools(ClusterOperation operation) => Local.OpenTools(operation, Records);

    public bool IsApproved(ClusterOperation operation) => TrustsDcs || IsApprovedDirectly(operation);

    public bool IsApprovedDirectly(ClusterOperation operation) => Local.IsApproved(operation);

    /// <inheritdoc cref="LocalOperations.Approve"/>
    public void Approve(ClusterOperation operation)
    {
        // Even a member that trusts the DCS needs a direct approval before it accepts another database system.
        if (!TrustsDcs || operation.IsCutover)
        {
            Local.Approve(operation);
        }
    }

    /// <summary>Approves a client's restore or upgrade on all members, unless the client must do that itself.</summary>
    /// <remarks>Failures are ignored: a member that needs the approval reports that it is missing.</remarks>
    public async Task ForwardApprovalAsync(ClusterState cluster, ClusterOperation operation)
    {
        if (!TrustsDcs || !operation.IsCutover || operation.IsAborted)
        {
            return;
        }

        var body = JsonSerializer.Serialize(operation, OperationJson.Default.ClusterOperation);
        var members = cluster.Members.Where(member => member.RunsHaAgent);
        await Task.WhenAll(
            members.Select(member => _peers.PostAsync(member, "approve-operation", body, ApprovalTimeout))
        );
    }

    public void RevokeApproval(OperationSlot slot) => Local.RevokeApproval(slot);

    /// <summary>Starts the backup of <see cref="BackupSchedule.FindDueAfterGap"/>, if one is due.</summary>
    /// <returns>False if the backup cannot start yet.</returns>
    public async Task<bool> BackUpAfterGapAsync(string missingFile, CancellationToken cancellationToken)
    {
        if (_member.Statuses.Latest?.Cluster is not { } cluster)
        {
            return false;
        }

        var due = BackupSchedule.FindDueAfterGap(cluster, _settings.Dynamic, missingFile, _member.Clock.GetUtcNow());
        return due is null || await TryStartAsync(cluster, due, cancellationToken);
    }

    /// <summary>Executes a check for a dry run.</summary>
    public async Task<StepOutcome?> CheckAsync(
        ClusterState cluster,
        ClusterOperation operation,
        OperationStep check,
        CancellationToken cancellationToken
    )
    {
        await _scratch.WaitAsync(cancellationToken);
        try
        {
            var trial = operation with { Generation = DryRunGeneration };
            return await Task.Run(() =>
                Runners[trial.Slot].ExecuteAsync(cluster.Operations, trial, StepType.Of(check), cancellationToken)
            );
        }
        finally
        {
            _scratch.Release();
        }
    }

    public async Task CheckStartAsync()
    {
        if (Array.Find(await _checks.RunStartChecksAsync(), PreventsStart) is { } problem)
        {
            throw new StepFailedException(
                $"{problem.Cause} [{problem.Id}]. {problem.Advice?.TrimEnd('.')}",
                problem.Detail
            );
        }
    }

    public async Task<bool> CleanUpAsync(OperationSlot slot, OperationRecords records)
    {
        try
        {
            if (records.GetLast(slot) is not { IsOpen: true })
            {
                RevokeApproval(slot);
            }

            if (slot == OperationSlot.Runbook)
            {
                return await CleanUpCutoversAsync(records);
            }

            await new TrialRestore(_postgres.Storage, Backups, Options.Local.Root).CleanUpAsync();
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or StepFailedException)
        {
            // The runner retries every few seconds, so log only a new error.
            if (_cleanUpErrors.IsNew(e.Message))
            {
                _reporter.LogCleanUpFailure(e.Message);
            }

            return false;
        }
    }

    public override void Dispose()
    {
        _scratch.Dispose();
        base.Dispose();
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        Task.WhenAll(Runners.Keys.Select(slot => RunAsync(slot, stoppingToken)));

    private async Task RunAsync(OperationSlot slot, CancellationToken stoppingToken)
    {
        var wake = new TaskCompletionSource();
        _member.Statuses.Published += status =>
        {
            if (status.Cluster is { } cluster && Runners[slot].HasWork(cluster))
            {
                Volatile.Read(ref wake).TrySetResult();
            }
        };
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                // Replace the signal before reading the status, so that no later change is missed.
                Volatile.Write(ref wake, new(TaskCreationOptions.RunContinuationsAsynchronously));
                await RunOnceAsync(slot, stoppingToken);
            }
            catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                _reporter.LogInternalError(e); // An exception would stop the host, and with it PostgreSQL.
            }

            await wake
                .Task.WaitAsync(ScheduleInterval, _member.Clock, stoppingToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task RunOnceAsync(OperationSlot slot, CancellationToken stoppingToken)
    {
        var status = _member.Statuses.Latest;
        if (status?.Cluster is not { } cluster)
        {
            return;
        }

        if (slot == OperationSlot.Backup)
        {
            await StartScheduledAsync(cluster, stoppingToken);
        }

        await Runners[slot].RunAsync(cluster, status.IsDcsRolledBack, stoppingToken);
    }

    private async Task<bool> CleanUpCutoversAsync(OperationRecords records)
    {
        await _scratch.WaitAsync();
        try
        {
            return await Local.CleanUpAsync(records);
        }
        finally
        {
            _scratch.Release();

            // The cleanup may have exchanged the data.
            _postgres.RequestProbe();
        }
    }

    private async Task StartScheduledAsync(ClusterState cluster, CancellationToken cancellationToken)
    {
        // Every member follows the schedule, so that a new leader knows which runs it has to make up.
        var due = _schedule.FindDue(cluster, _settings.Dynamic, _member.Clock.GetUtcNow());
        if (due?.Schedule is { } run && await TryStartAsync(cluster, due, cancellationToken))
        {
            _schedule.RecordStart(run);
        }
    }

    /// <summary>Starts an operation that no operator has requested, if this member leads and nothing objects.</summary>
    private async Task<bool> TryStartAsync(
        ClusterState cluster,
        ClusterOperation due,
        CancellationToken cancellationToken
    )
    {
        var settings = _settings.Current;
        var mayStart =
            !settings.IsArchivingSuspended
            && _member.IsLeader
            && _member.Status is { IsPaused: false, IsDcsRolledBack: false };
        if (!mayStart || OperationPlan.For(cluster, due).FindRefusal(settings) is not null)
        {
            return false;
        }

        if (await Runners[due.Slot].WriteAsync(cluster, due, cancellationToken) != WriteOutcome.Written)
        {
            return false;
        }

        // No client approves a scheduled run, so the member that has started it does.
        Approve(due);
        return true;
    }

    private static bool PreventsStart(Finding finding) =>
        (finding.IsOfServerCertificate || finding.Kind == FindingCatalog.ConfigFileError) && !finding.IsSilenced;
}
