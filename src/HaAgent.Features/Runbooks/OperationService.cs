using System.Text.Json;
using HaAgent.Configuration.Options;
using HaAgent.Features.Health.Scheduling;
using HaAgent.Features.Runbooks.Backup;
using HaAgent.Features.Runbooks.Restore;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.Rest.PeerClient;
using HaAgent.Model.Cluster;
using HaAgent.Model.Events;
using HaAgent.Model.Findings;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Operations;
using HaAgent.Operations.Execution;
using HaAgent.Operations.Plans;
using HaAgent.Operations.Steps;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Requests;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace HaAgent.Features.Runbooks;

/// <summary>Runs this member's part of the operations on the thread pool, and records their events.</summary>
internal sealed partial class OperationService : BackgroundService, IOperationHost
{
    private static readonly TimeSpan ScheduleInterval = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan ApprovalTimeout = TimeSpan.FromSeconds(3);

    private readonly FeatureContext _agent;
    private readonly CheckRunner _checks;
    private readonly HttpPeerClient _peers;
    private readonly LocalMember _member;
    private readonly BackupSchedule _schedule = new();
    private readonly ILogger _logger;

    /// <summary>Keeps a dry run and the cleanup from using the same scratch directory at once.</summary>
    private readonly SemaphoreSlim _scratch = new(1);
    private string? _lastCleanUpError;

    public OperationService(FeatureContext agent, RequestQueue requests, CheckRunner checks, HttpPeerClient peers)
    {
        (_agent, _checks, _peers) = (agent, checks, peers);
        _member = new LocalMember(agent.Status, requests, agent.Postgres, agent.Dcs, agent.Settings, agent.Clock);
        _logger = agent.Log.CreateLogger("HaAgent.Operations");
        Runners = Enum.GetValues<OperationSlot>()
            .ToDictionary(slot => slot, slot => new OperationRunner(slot, _member, this));
        foreach (var runner in Runners.Values)
        {
            runner.Written += Report;
        }
    }

    public IReadOnlyDictionary<OperationSlot, OperationRunner> Runners { get; }

    public IPeers Peers => _peers;

    /// <summary>The local configuration as of the last reload.</summary>
    private AgentOptions Options => _checks.Options;

    public BackupTool Backups => new BackupTool(_agent.Postgres.Context, Options.Local.Root);

    public LocalOperations Local => new LocalOperations(_agent.Postgres.Context, Options.Local.Root);

    public bool TrustsDcs => CommandPolicy.Read(Options.Local.Root).AllowsFromDcs;

    public IStepTools OpenTools(ClusterOperation operation) => Local.OpenTools(operation);

    public bool IsApproved(ClusterOperation operation) => TrustsDcs || IsApprovedDirectly(operation);

    public bool IsApprovedDirectly(ClusterOperation operation) => Local.IsApproved(operation);

    /// <inheritdoc cref="LocalOperations.Approve"/>
    public void Approve(ClusterOperation operation)
    {
        if (!TrustsDcs || operation.IsCutover)
        {
            Local.Approve(operation);
        }
    }

    /// <summary>Approves a client's restore or upgrade on all members, unless the client must do that itself.</summary>
    /// <remarks>Failures are ignored: a member that needs the approval reports that it is missing.</remarks>
    public async Task ForwardApprovalAsync(ClusterState cluster, ClusterOperation operation)
    {
        if (!TrustsDcs || operation is not { IsCutover: true, IsAborted: false })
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
            // No real operation has this number.
            var trial = operation with { Generation = 1 };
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

            await new TrialRestore(_agent.Postgres.Context, Backups, Options.Local.Root).CleanUpAsync();
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or StepFailedException)
        {
            if (Interlocked.Exchange(ref _lastCleanUpError, e.Message) != e.Message)
            {
                LogCleanUpFailure(_logger, e.Message);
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
        _agent.Status.Published += status =>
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
                Volatile.Write(ref wake, new(TaskCreationOptions.RunContinuationsAsynchronously));
                if (_agent.Status.Latest is { Cluster: { } cluster } status)
                {
                    await (
                        slot == OperationSlot.Backup ? StartScheduledAsync(cluster, stoppingToken) : Task.CompletedTask
                    );
                    await Runners[slot].RunAsync(cluster, status.IsDcsRolledBack, stoppingToken);
                }
            }
            catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                LogInternalError(_logger, e); // An exception would stop the host, and with it PostgreSQL.
            }

            await wake
                .Task.WaitAsync(ScheduleInterval, _agent.Clock, stoppingToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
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
            _agent.Postgres.RequestProbe();
        }
    }

    private async Task StartScheduledAsync(ClusterState cluster, CancellationToken cancellationToken)
    {
        var settings = _agent.Settings.Current;
        var mayStart =
            !settings.IsArchivingSuspended
            && _member is { IsLeader: true, Status: { IsPaused: false, IsDcsRolledBack: false } };
        var due = _schedule.FindDue(cluster, _agent.Settings.Dynamic, _agent.Clock.GetUtcNow());
        if (
            due?.Schedule is not { } run
            || !mayStart
            || OperationPlan.For(cluster, due).FindRefusal(settings) is not null
        )
        {
            return;
        }

        if (await Runners[due.Slot].WriteAsync(cluster, due, cancellationToken) == WriteOutcome.Written)
        {
            _schedule.RecordStart(run);
            Approve(due);
        }
    }

    private static bool PreventsStart(Finding finding)
    {
        var isOfSettings =
            finding.Kind == FindingCatalog.LibraryMissing || finding.Kind == FindingCatalog.ConfigFileError;
        return (finding.IsOfServerCertificate || isOfSettings) && !finding.IsSilenced;
    }

    private void Report(ClusterOperation operation)
    {
        if (operation is { IsRunning: true, Current: null })
        {
            return;
        }

        var message = operation.Describe();
        var hasFailed = operation is { Failure: not null, IsAborted: false };
        LogProgress(_logger, hasFailed ? LogLevel.Error : LogLevel.Information, message);
        var entry = _agent.Events.Create(EventKinds.Operation, message) with
        {
            Member = operation.Current?.Member ?? _agent.Identity.Name.Value,
            Warning = hasFailed,
        };
        _agent.Events.Record(operation.Origin is { } origin ? entry.WithOrigin(origin) : entry);
    }

    [LoggerMessage(EventId = 7800, Message = "Operation: {Progress}")]
    private static partial void LogProgress(ILogger logger, LogLevel level, string progress);

    [LoggerMessage(EventId = 7801, Level = LogLevel.Error, Message = "The operation could not be advanced")]
    private static partial void LogInternalError(ILogger logger, Exception exception);

    [LoggerMessage(
        EventId = 7802,
        Level = LogLevel.Warning,
        Message = "The files of an ended operation cannot be cleaned up: {Error}"
    )]
    private static partial void LogCleanUpFailure(ILogger logger, string error);
}
