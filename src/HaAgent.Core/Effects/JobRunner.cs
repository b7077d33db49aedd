using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Effects;

/// <summary>
/// Runs at most one job at a time on the event loop, exposes it as a <see cref="JobView"/> and reports its result.
/// </summary>
internal sealed class JobRunner(
    IPostgresServer postgres,
    IOperatorScripts scripts,
    ISettingsSource settings,
    ILeaseGuard guard,
    LoopServices loop
) : IDisposable
{
    private const string OfStandbyCluster = "standby_cluster is set, so no server of this cluster may accept writes";
    private const string WithoutGuard = "the lease guard is not running, has fired, or its deadline has passed";

    private readonly JobSteps _steps = new(postgres, new BeforeStop(postgres, scripts, settings), loop.Clock);
    private CancellationTokenSource? _cancel;
    private TaskCompletionSource<bool>? _permit;
    private long _lastId;

    /// <summary>The running job; null when none runs.</summary>
    public JobView? Current { get; private set; }

    /// <summary>Raised on the loop thread when the job changes its phase, requests permission or ends.</summary>
    public event Action? Changed;

    /// <summary>
    /// Raised on the loop thread when a job has ended, before <see cref="Changed"/>. The last argument is its duration.
    /// </summary>
    public event Action<JobSpec, JobResult, TimeSpan>? Ended;

    /// <summary>Raised on the loop thread immediately before a promotion or a start as primary.</summary>
    public event Action<JobSpec>? AboutToBecomeWritable;

    /// <summary>Returns the command that the lease guard must accept before the server becomes writable.</summary>
    public required Func<GuardOrder> Order { get; init; }

    public void Start(JobSpec spec)
    {
        Invariant.Check(Current is null, "one job at a time");
        Current = new JobView(
            ++_lastId,
            spec,
            Instant.Now(loop.Clock),
            Phase: "",
            Permit: null,
            CancelRequested: false
        );
        _cancel = new CancellationTokenSource();
        EffectsLog.JobStarted(loop.Logger, spec.Label);
        loop.Background.Run(RunAsync(spec, _cancel.Token));
    }

    public void Cancel(long id)
    {
        if (Current is { } job && job.Id == id && !job.CancelRequested)
        {
            Current = job with { CancelRequested = true };
            _cancel!.Cancel(); // set together with Current
            _permit?.TrySetResult(false);
        }
    }

    public void AnswerPermit(long id, bool granted)
    {
        if (Current is { } job && job.Id == id)
        {
            Current = job with { Permit = null };
            _permit?.TrySetResult(granted);
        }
    }

    private async Task RunAsync(JobSpec spec, CancellationToken cancelled)
    {
        JobResult result;
        try
        {
            result = await Perform(spec, cancelled);
        }
        catch (OperationCanceledException) when (cancelled.IsCancellationRequested)
        {
            result = new JobResult.Cancelled();
        }
        catch (Exception e) when (!spec.MakesWritable)
        {
            // A failed promotion or start as primary is not caught: the server may accept writes and must be fenced.
            loop.Faults.Report(spec.Label, e);
            await Task.WhenAny(loop.Faults.BackOffAsync(spec.Label, cancelled)); // ends early if canceled
            result = new JobResult.Failed(StepResult.InternalError.Detail);
        }

        var took = Instant.Now(loop.Clock) - Current!.StartedAt; // set until the end of this method
        Current = null;
        _cancel!.Dispose(); // set together with Current
        _cancel = null;
        Report(spec, result, took);
        Ended?.Invoke(spec, result, took);
        Changed?.Invoke();
    }

    public void Dispose() => _cancel?.Dispose();

    private async Task<JobResult> Perform(JobSpec spec, CancellationToken cancelled)
    {
        // Every job that makes the server writable passes this check, which uses the latest settings.
        if (spec.MakesWritable && settings.Current.Standby is not null)
        {
            return spec is JobSpec.StartPrimary
                ? new JobResult.Started(StartOutcome.TooLate, OfStandbyCluster)
                : new JobResult.Failed(OfStandbyCluster);
        }

        switch (spec)
        {
            case JobSpec.Bootstrap bootstrap:
                return await _steps.FoundAsync(bootstrap, Phase, cancelled);
            case JobSpec.BaseBackup backup:
                return await _steps.BaseBackupAsync(backup, Phase, cancelled);
            case JobSpec.StartPrimary start:
                var primary = new StartPlan(AsPrimary: true, Follow: null, start.Directory, start.CommitNames);

                // If the guard cannot be armed, nothing was attempted, so this does not count as a failed start.
                return Arm(spec)
                    ? await _steps.StartAsync(primary, start.NotAfter, start.Timeout, cancelled)
                    : new JobResult.Started(StartOutcome.TooLate, WithoutGuard);
            case JobSpec.StartReplica start:
                var replica = new StartPlan(AsPrimary: false, start.Follow, start.Directory);
                return await _steps.StartAsync(replica, Instant.Never, start.Timeout, cancelled);
            case JobSpec.PrePromote script:
                Phase("pre_promote");
                return JobSteps.Result(await scripts.RunAsync("pre_promote", script.Command, script.Limit, cancelled));
            case JobSpec.ReceiveRest receive:
                return await new LastRecords(postgres, loop.Clock).ReceiveAsync(receive.Remote, cancelled);
            case JobSpec.CheckPromotion check:
                return await new LastRecords(postgres, loop.Clock).ReceiveAsync(check.Source, cancelled);
            case JobSpec.Promote promote:
                return Arm(spec)
                    ? await _steps.PromoteAsync(promote, Phase, cancelled)
                    : new JobResult.Failed(WithoutGuard);
            case JobSpec.StopForHandOver stop:
                return await _steps.StopForHandOverAsync(stop, Phase, StopTakesLong, cancelled);
            case JobSpec.StopForRestart stop:
                return await _steps.StopForRestartAsync(stop, Phase, StopTakesLong, cancelled);
            case JobSpec.StopForDemotion:
                return await _steps.StopForDemotionAsync(Phase, cancelled);
            case JobSpec.Stop stop:
                return await _steps.StopAsync(stop, Phase, cancelled);
            case JobSpec.Compare check:
                return await _steps.CompareAsync(check.Leader, cancelled);
            case JobSpec.Rewind rewind:
                return await _steps.RewindAsync(rewind, () => AskPermit(PermitKind.RewindDataDirectory), cancelled);
            case JobSpec.CopySlots copy:
                return await _steps.CopySlotsAsync(copy, Phase, cancelled);
            case JobSpec.Discard discard:
                return discard.Leader is null || await AskPermit(PermitKind.DiscardDataDirectory)
                    ? await _steps.DiscardAsync(discard, GetExpectedSystemIdentifier(discard), cancelled)
                    : new JobResult.Failed(JobSteps.PermissionDenied);
            default:
                throw new System.Diagnostics.UnreachableException();
        }
    }

    /// <summary>
    /// Arms the lease guard before the server becomes writable, so that the deadline holds even if the agent then
    /// hangs.
    /// </summary>
    /// <returns>False if the server must not become writable.</returns>
    private bool Arm(JobSpec spec)
    {
        var order = Order();
        if (
            order is GuardOrder.Arm arm
            && (arm.Deadline <= Instant.Now(loop.Clock) || guard.Latest.MissingSince is not null)
        )
        {
            return false;
        }

        if (!order.GiveTo(guard))
        {
            return false;
        }

        AboutToBecomeWritable?.Invoke(spec);
        return true;
    }

    private string GetExpectedSystemIdentifier(JobSpec.Discard discard) =>
        discard.SystemIdentifier.Length > 0
            ? discard.SystemIdentifier
            : (postgres.Latest.Directory as DataDirectory.Initialized)?.SystemIdentifier ?? "";

    private Task<bool> AskPermit(PermitKind kind)
    {
        _permit = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        Current = Current! with { Permit = kind }; // a job is running
        Changed?.Invoke();
        return _permit.Task;
    }

    private void Phase(string phase)
    {
        if (Current is { } job)
        {
            Current = job with { Phase = phase };
            EffectsLog.JobPhase(loop.Logger, job.Label, phase);
            Changed?.Invoke();
        }
    }

    private void StopTakesLong(TimeSpan took, string waitsFor) =>
        EffectsLog.StopLingers(loop.Logger, (int)took.TotalSeconds, waitsFor);

    private void Report(JobSpec spec, JobResult result, TimeSpan took)
    {
        if (
            result
            is JobResult.Failed
                or JobResult.Compared { Facts.Unknown.Length: > 0 }
                or JobResult.Started { Outcome: StartOutcome.Failed or StartOutcome.TooLate }
                or JobResult.Rewound { Outcome: not (RewindOutcome.Done or RewindOutcome.NotNeeded) }
        )
        {
            EffectsLog.JobFailed(loop.Logger, spec.Label, took, JobSteps.Describe(result));
        }
        else
        {
            EffectsLog.JobEnded(loop.Logger, spec.Label, took, JobSteps.Describe(result));
        }
    }
}
