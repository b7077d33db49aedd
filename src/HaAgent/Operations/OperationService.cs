using HaAgent.Checks;
using HaAgent.Diagnostics.Events;
using HaAgent.Doctor;
using HaAgent.Features;
using HaAgent.Model.Cluster;
using HaAgent.Model.Events;
using HaAgent.Model.Findings;
using HaAgent.Model.Operations;
using HaAgent.Operations.Plans;
using HaAgent.Postgres.Operations;
using HaAgent.ProcessOptions;
using HaAgent.Rest.PeerClient;
using HaAgent.Runtime.Operations;
using HaAgent.Runtime.Requests;
using HaAgent.Runtime.Status;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace HaAgent.Operations;

/// <summary>Runs this member's part of the operations on the thread pool, and records their events.</summary>
internal sealed partial class OperationService : BackgroundService
{
    private static readonly TimeSpan ScheduleInterval = TimeSpan.FromSeconds(15);

    private readonly FeatureContext _agent;
    private readonly MemberSteps _steps;
    private readonly CheckRunner _checks;
    private readonly LocalMember _member;
    private readonly BackupSchedule _schedule = new();
    private readonly ILogger _logger;
    private readonly HttpPeerClient _peers;

    /// <summary>Keeps a dry run and the cleanup from using the same scratch directory at once.</summary>
    private readonly SemaphoreSlim _scratch = new(1);
    private volatile TaskCompletionSource _wake = new();

    public OperationService(FeatureContext agent, RequestQueue requests, CheckRunner checks, HttpPeerClient peers)
    {
        _peers = peers;
        _member = new LocalMember(agent.Status, requests, agent.Postgres, agent.Dcs, agent.Settings, agent.Clock);
        (_agent, _checks, Options) = (agent, checks, agent.Options);
        _steps = new MemberSteps(_member, agent.Postgres.Restarts);
        _logger = agent.Log.CreateLogger("HaAgent.Operations");
        Runner = new OperationRunner(agent.Identity.Name, agent.Dcs, ExecuteStepAsync, CleanUpAsync, agent.Clock);
        Runner.Written += Report;
        agent.Status.Published += OnPublished;
    }

    public OperationRunner Runner { get; }

    /// <summary>The local configuration as of the last reload.</summary>
    public AgentOptions Options { get; set; }

    public BackupTool Backups => _agent.Postgres.GetBackupTool(Options.Local.Root);

    private LocalCutovers Cutovers => _agent.Postgres.GetCutovers(Options.Local.Root);

    /// <summary>Executes the current step, which must be a check, for a dry run.</summary>
    public async Task<StepOutcome?> CheckAsync(ClusterOperation operation, CancellationToken cancellationToken)
    {
        await _scratch.WaitAsync(cancellationToken);
        try
        {
            // No real operation has this number.
            return await Task.Run(() => Runner.ExecuteAsync(operation with { Generation = 1 }, cancellationToken));
        }
        finally
        {
            _scratch.Release();
        }
    }

    public override void Dispose()
    {
        _scratch.Dispose();
        base.Dispose();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // The next restore test reports a failure of this cleanup.
        await Task.Run(() => Backups.RestoreTest.CleanUpAsync(), stoppingToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                _wake = new(TaskCreationOptions.RunContinuationsAsynchronously);
                await _wake
                    .Task.WaitAsync(ScheduleInterval, _agent.Clock, stoppingToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (_agent.Status.Latest is { Cluster: { } cluster } status)
                {
                    await StartScheduledAsync(cluster, stoppingToken);
                    await Runner.RunAsync(cluster, status.IsDcsRolledBack, stoppingToken);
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
        }
    }

    private async Task CleanUpAsync(ClusterOperation? last)
    {
        await _scratch.WaitAsync();
        try
        {
            await Cutovers.CleanUpAsync(last);
            _agent.Postgres.RequestProbe();
        }
        finally
        {
            _scratch.Release();
        }
    }

    private async Task StartScheduledAsync(ClusterState cluster, CancellationToken cancellationToken)
    {
        var due = _schedule.FindDue(cluster, _agent.Settings.Dynamic, _agent.Clock.GetUtcNow());
        if (
            due is not null
            && !_agent.Settings.Current.IsArchivingSuspended
            && _member is { IsLeader: true, Status: { IsPaused: false, IsDcsRolledBack: false } }
            && OperationPlan.For(cluster, due).FindRefusal(_agent.Settings.Current) is null
        )
        {
            await Runner.WriteAsync(cluster, due, cancellationToken);
        }
    }

    private async Task<StepOutcome?> ExecuteStepAsync(ClusterOperation operation, CancellationToken cancellationToken)
    {
        var restorePoint = $"haagent_verify_{operation.StartedAt.ToUnixTimeMilliseconds()}";
        switch (operation.Current?.Action)
        {
            case StepAction.CheckRestart:
                var outcome = await _steps.ExecuteAsync(operation, cancellationToken);
                return Array.Find(await _checks.RunAllAsync(), PreventsStart) is { } problem
                    ? new($"{problem.Cause} [{problem.Id}]. {problem.Advice?.TrimEnd('.')}", problem.Detail)
                    : outcome;
            case StepAction.CheckRepository when operation.Request.Kind == OperationKind.Verify:
                await Backups.RestoreTest.CheckAsync(cancellationToken);
                return new();
            case StepAction.CheckRepository:
                await Backups.CheckAsync(cancellationToken);
                return new();
            case StepAction.Backup:
                // Until such WAL is archived, pg_wal has symbolic links to it, which pgBackRest refuses.
                await _member.WaitAsync(
                    "WAL from before the promotion is not archived",
                    status => status.Postgres.UnarchivedWalFiles == 0,
                    cancellationToken
                );
                return await _member.RunAsPrimaryAsync(
                    () =>
                        Backups.CreateAsync(operation.Request.Type, mayExpire: !operation.IsCutover, cancellationToken),
                    cancellationToken
                );
            case StepAction.ArchiveWal:
                return await _member.RunAsPrimaryAsync(
                    () => Backups.RestoreTest.ArchiveWalAsync(restorePoint, cancellationToken),
                    cancellationToken
                );
            case StepAction.Verify:
                // The test follows this member's timeline.
                await _member.CatchUpAsync(operation, cancellationToken);
                await Backups.RestoreTest.RunAsync(restorePoint, cancellationToken);
                return new();
            case StepAction.DiscardOld:
                await Cutovers.DiscardOldAsync();
                return new();
            case not null when operation.IsCutover:
                var steps = new CutoverSteps(
                    operation,
                    _member,
                    Cutovers.Open(operation),
                    _agent.Dcs,
                    _peers,
                    _agent.Clock
                );
                return await steps.ExecuteAsync(cancellationToken);
            default:
                return await _steps.ExecuteAsync(operation, cancellationToken);
        }
    }

    private static bool PreventsStart(Finding finding)
    {
        var isOfServerCertificate =
            finding.Kind == FindingCatalog.CertificateNotLoaded
            && finding.Cause.StartsWith(CertificateChecks.ServerSetting, StringComparison.Ordinal);
        var isOfSettings =
            finding.Kind == FindingCatalog.LibraryMissing || finding.Kind == FindingCatalog.ConfigFileError;
        return (isOfServerCertificate || isOfSettings) && !finding.IsSilenced;
    }

    private void OnPublished(NodeStatus status)
    {
        if (status.Cluster is { } cluster && Runner.HasWork(cluster))
        {
            _wake.TrySetResult();
        }
    }

    private void Report(ClusterOperation operation)
    {
        if (operation is { IsRunning: true, Current: null })
        {
            return;
        }

        var (now, message, hasFailed) = (
            _agent.Clock.GetUtcNow(),
            operation.Describe(),
            operation is { Failure: not null, IsAborted: false }
        );
        LogProgress(_logger, hasFailed ? LogLevel.Error : LogLevel.Information, message);
        if (operation.Failure?.Detail is { } detail)
        {
            LogProgress(_logger, LogLevel.Error, detail);
        }

        var entry = new ClusterEvent
        {
            Id = EventIdentity.Create(_agent.Identity.Name, now.UtcTicks, message),
            Time = now,
            Member = operation.Current?.Member ?? _agent.Identity.Name.Value,
            Kind = EventKinds.Operation,
            Message = message,
            Warning = hasFailed,
            Initiator = EventInitiator.Agent,
        };
        _agent.Events.Record(operation.Origin is { } origin ? entry.WithOrigin(origin) : entry);
    }

    [LoggerMessage(EventId = 7800, Message = "Operation: {Progress}")]
    private static partial void LogProgress(ILogger logger, LogLevel level, string progress);

    [LoggerMessage(EventId = 7801, Level = LogLevel.Error, Message = "The operation could not be advanced")]
    private static partial void LogInternalError(ILogger logger, Exception exception);
}
