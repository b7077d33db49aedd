using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.Fencing;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Ports;

namespace HaAgent.Runtime.Effects;

/// <summary>
/// Runs at most one job at a time on the event loop. A job is a long operation on the local server, such as a start, a
/// stop or pg_rewind. The runner exposes the job as a <see cref="JobView"/> and reports the job's result.
/// </summary>
internal sealed class JobRunner(
    IPostgresServer postgres,
    IPeers peers,
    IOperatorScripts scripts,
    ISettingsSource settings,
    ILeaseGuard guard,
    LoopServices loop
) : IDisposable
{
    private const string StandbyClusterMessage =
        "standby_cluster is set, so no server of this cluster may accept writes";
    private const string NoGuardMessage = "the lease guard is not running, has fired, or its deadline has passed";

    private readonly JobSteps _steps = new(postgres, new BeforeStopScript(postgres, scripts, settings), loop.Clock)
    {
        Kills = loop.Kills,
        Peers = peers,
    };
    private CancellationTokenSource? _cancellation;
    private TaskCompletionSource<bool>? _permission;
    private long _lastId;

    /// <summary>The running job; null when none runs.</summary>
    public JobView? Current { get; private set; }

    /// <summary>
    /// Raised on the loop thread when the job changes its phase, ends, or requests permission to change the data
    /// directory.
    /// </summary>
    public event Action? Changed;

    /// <summary>
    /// Raised on the loop thread when a job has ended, before <see cref="Changed"/>. The last argument is the job's
    /// duration.
    /// </summary>
    public event Action<JobSpec, JobResult, TimeSpan>? Ended;

    /// <summary>Raised on the loop thread immediately before a promotion or a start as primary.</summary>
    public event Action<JobSpec>? AboutToBecomeWritable;

    /// <summary>
    /// Returns the command that the lease guard must accept before the server becomes writable. The lease guard is a
    /// separate process that kills the primary before the lease expires.
    /// </summary>
    public required Func<LeaseGuardCommand> GetGuardCommand { get; init; }

    /// <summary>The connection poolers that are paused before a planned shutdown of the primary, or null.</summary>
    public IConnectionPoolers? Poolers
    {
        get => _steps.Poolers;
        init => _steps.Poolers = value;
    }

    public void Start(JobSpec spec)
    {
        Invariant.Check(Current is null, "one job at a time");
        Current = new JobView(
            ++_lastId,
            spec,
            Instant.Now(loop.Clock),
            Phase: "",
            PendingPermission: null,
            IsCancelRequested: false
        );
        _cancellation = new CancellationTokenSource();
        EffectsLog.JobStarted(loop.Logger, spec.Label);
        loop.Background.Track(RunAsync(spec, _cancellation.Token));
    }

    public void Cancel(long id)
    {
        if (Current is { } job && job.Id == id && !job.IsCancelRequested)
        {
            Current = job with { IsCancelRequested = true };
            _cancellation!.Cancel(); // Not null: set together with Current.
            _permission?.TrySetResult(false);
        }
    }

    public void RespondToPermissionRequest(long id, bool granted)
    {
        if (Current is { } job && job.Id == id)
        {
            Current = job with { PendingPermission = null };
            _permission?.TrySetResult(granted);
        }
    }

    private async Task RunAsync(JobSpec spec, CancellationToken cancellationToken)
    {
        JobResult result;
        try
        {
            result = await RunStepsAsync(spec, cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            result = new JobResult.Canceled();
        }
        catch (Exception e) when (!spec.MakesWritable)
        {
            // An exception during a promotion or a start as primary is deliberately not caught: the server may be
            // accepting writes and must be fenced.
            loop.Faults.Report(spec.Label, e);
            // WhenAny does not throw if the backoff is canceled.
            await Task.WhenAny(loop.Faults.BackOffAsync(spec.Label, cancellationToken));
            result = new JobResult.Failed(StepResult.InternalError.Detail);
        }

        var duration = Instant.Now(loop.Clock) - Current!.StartedAt; // Not null: the job was just running.
        Current = null;
        _cancellation!.Dispose(); // Not null: set together with Current.
        _cancellation = null;
        LogResult(spec, result, duration);
        Ended?.Invoke(spec, result, duration);
        Changed?.Invoke();
    }

    public void Dispose() => _cancellation?.Dispose();

    private async Task<JobResult> RunStepsAsync(JobSpec spec, CancellationToken cancellationToken)
    {
        // Check the latest settings before any job makes the server writable: standby_cluster may have been set since
        // the decision.
        if (spec.MakesWritable && settings.Current.Standby is not null)
        {
            return spec is JobSpec.StartPrimary
                ? new JobResult.Started(StartOutcome.DeadlinePassed, StandbyClusterMessage)
                : new JobResult.Failed(StandbyClusterMessage);
        }

        switch (spec)
        {
            case JobSpec.Bootstrap bootstrap:
                return await _steps.BootstrapAsync(bootstrap, SetPhase, cancellationToken);
            case JobSpec.BaseBackup backup:
                return await _steps.BaseBackupAsync(backup, SetPhase, cancellationToken);
            case JobSpec.StartPrimary start:
                var primary = new StartPlan(AsPrimary: true, Follow: null, start.Directory, start.SyncStandbyNames);

                // If the guard cannot be armed, report DeadlinePassed, which does not count as a failed start.
                return TryArmGuard(spec)
                    ? await _steps.StartAsync(primary, start.Deadline, start.Timeout, cancellationToken)
                    : new JobResult.Started(StartOutcome.DeadlinePassed, NoGuardMessage);
            case JobSpec.StartReplica start:
                return await _steps.StartAsync(start.ToPlan(), Instant.Never, start.Timeout, cancellationToken);
            case JobSpec.PrePromote script:
                SetPhase("pre_promote");
                return JobSteps.ToJobResult(
                    await scripts.RunAsync("pre_promote", script.Command, script.Timeout, cancellationToken)
                );
            case JobSpec.ReceiveRemainingWal receive:
                return await new SourceCatchUp(postgres, loop.Clock).ReceiveAsync(receive.Remote, cancellationToken);
            case JobSpec.CheckPromotion check:
                return await new SourceCatchUp(postgres, loop.Clock).ReceiveAsync(check.Source, cancellationToken);
            case JobSpec.Promote promote:
                return TryArmGuard(spec)
                    ? await _steps.PromoteAsync(promote, SetPhase, cancellationToken)
                    : new JobResult.Failed(NoGuardMessage);
            case JobSpec.StopForHandover stop:
                return await _steps.StopForHandoverAsync(stop, SetPhase, LogSlowStop, cancellationToken);
            case JobSpec.StopForRestart stop:
                return await _steps.StopForRestartAsync(stop, SetPhase, LogSlowStop, cancellationToken);
            case JobSpec.StopForDemotion:
                return await _steps.StopForDemotionAsync(SetPhase, cancellationToken);
            case JobSpec.Stop stop:
                return await _steps.StopAsync(stop, SetPhase, cancellationToken);
            case JobSpec.SendWal send:
                return await new WalTransfer(postgres, peers, loop.Clock).RunAsync(send, cancellationToken);
            case JobSpec.CheckDivergence check:
                return await _steps.CheckDivergenceAsync(check.Leader, cancellationToken);
            case JobSpec.Rewind rewind:
                return await _steps.RewindAsync(
                    rewind,
                    () => RequestPermissionAsync(PermissionKind.RewindDataDirectory),
                    cancellationToken
                );
            case JobSpec.CopySlots copy:
                return await _steps.CopySlotsAsync(copy, SetPhase, cancellationToken);
            case JobSpec.Discard discard:
                return await DiscardAsync(discard, cancellationToken);
            default:
                throw new System.Diagnostics.UnreachableException();
        }
    }

    /// <summary>
    /// Arms the lease guard before the server becomes writable, so that the lease deadline is enforced even if the
    /// agent then hangs. On success, raises <see cref="AboutToBecomeWritable"/>.
    /// </summary>
    /// <returns>False if the server must not become writable.</returns>
    private bool TryArmGuard(JobSpec spec)
    {
        var command = GetGuardCommand();
        if (
            command is LeaseGuardCommand.Arm arm
            && (arm.Deadline <= Instant.Now(loop.Clock) || guard.Latest.MissingSince is not null)
        )
        {
            return false;
        }

        if (!command.ApplyTo(guard))
        {
            return false;
        }

        AboutToBecomeWritable?.Invoke(spec);
        return true;
    }

    private async Task<JobResult> DiscardAsync(JobSpec.Discard discard, CancellationToken cancellationToken) =>
        discard.Leader is null || await RequestPermissionAsync(PermissionKind.DiscardDataDirectory)
            ? await _steps.DiscardAsync(discard, GetExpectedSystemIdentifier(discard), cancellationToken)
            : new JobResult.Failed(JobSteps.PermissionDeniedMessage);

    private string GetExpectedSystemIdentifier(JobSpec.Discard discard) =>
        discard.SystemIdentifier.Length > 0
            ? discard.SystemIdentifier
            : (postgres.Latest.Directory as DataDirectory.Initialized)?.SystemIdentifier ?? "";

    private Task<bool> RequestPermissionAsync(PermissionKind kind)
    {
        _permission = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        Current = Current! with { PendingPermission = kind }; // Not null: a job is running.
        Changed?.Invoke();
        return _permission.Task;
    }

    private void SetPhase(string phase)
    {
        if (Current is { } job)
        {
            Current = job with { Phase = phase };
            EffectsLog.JobPhase(loop.Logger, job.Label, phase);
            Changed?.Invoke();
        }
    }

    private void LogSlowStop(TimeSpan duration, string waitsFor) =>
        EffectsLog.StopIsSlow(loop.Logger, (int)duration.TotalSeconds, waitsFor);

    private void LogResult(JobSpec spec, JobResult result, TimeSpan duration)
    {
        if (
            result
            is JobResult.Failed
                or JobResult.Aborted
                or JobResult.DivergenceChecked { Facts.Error.Length: > 0 }
                or JobResult.Started { Outcome: StartOutcome.Failed or StartOutcome.DeadlinePassed }
                or JobResult.Rewound { Outcome: not (RewindOutcome.Done or RewindOutcome.NotNeeded) }
        )
        {
            EffectsLog.JobFailed(loop.Logger, spec.Label, duration.TotalSeconds, JobSteps.Describe(result));
        }
        else
        {
            EffectsLog.JobEnded(loop.Logger, spec.Label, duration.TotalSeconds, JobSteps.Describe(result));
        }
    }
}
