using HaAgent.Core.Node;
using HaAgent.Core.Rules.Fencing;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Ports;

namespace HaAgent.Runtime.Effects;

/// <summary>
/// Runs at most one job at a time on the event loop. A job is lengthy work on the local server, such as a start, a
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
    private const string NoGuardMessage = "the lease guard has fired, or its deadline has passed";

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
    public IConnectionPoolers? Poolers { get; init; }

    private DataDirectorySteps Data => new(postgres, postgres, () => loop.Node.State.GetOwnTimelines(), SetPhase);

    private ShutdownSteps Shutdown =>
        new(postgres, scripts, settings, loop.Clock, SetPhase, LogSlowStop)
        {
            Kills = loop.Kills,
            Peers = peers,
            Poolers = Poolers,
        };

    private PromotionSteps Promotion => new(postgres, postgres, Shutdown, loop.Clock, SetPhase);

    public void Start(JobSpec spec)
    {
        Invariant.Check(Current is null, "one job at a time");
        Current = new JobView(
            ++_lastId,
            spec,
            Instant.Now(loop.Clock),
            JobPhase.Other,
            AwaitsPermission: false,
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
            Current = job with { AwaitsPermission = false };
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
        JobResultLog.Write(loop.Logger, spec, result, duration);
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

        return spec switch
        {
            JobSpec.Bootstrap bootstrap => await Data.BootstrapAsync(bootstrap, cancellationToken),
            JobSpec.BaseBackup backup => await Data.BaseBackupAsync(backup, cancellationToken),
            JobSpec.StartPrimary start => await StartPrimaryAsync(start, cancellationToken),
            JobSpec.StartReplica start => await Data.StartAsync(
                start.ToPlan(),
                Instant.Never,
                start.Timeout,
                cancellationToken
            ),
            JobSpec.ReplayWal replay => await new WalReplay(postgres, loop.Clock).RunAsync(
                replay.Target.Lsn,
                cancellationToken
            ),
            JobSpec.PrePromote script => await RunPrePromoteAsync(script, cancellationToken),
            JobSpec.ReceiveRemainingWal receive => await CatchUpAsync(receive.Remote, cancellationToken),
            JobSpec.CheckPromotion check => await CatchUpAsync(check.Source, cancellationToken),
            JobSpec.Promote promote => TryArmGuard(spec)
                ? await Promotion.PromoteAsync(promote, cancellationToken)
                : new JobResult.Failed(NoGuardMessage),
            JobSpec.StopForHandover stop => await Shutdown.StopForHandoverAsync(stop, cancellationToken),
            JobSpec.StopForRestart stop => await Shutdown.StopForRestartAsync(stop, cancellationToken),
            JobSpec.StopForDemotion => await Shutdown.StopForDemotionAsync(cancellationToken),
            JobSpec.Stop stop => await Shutdown.StopAsync(stop, cancellationToken),
            JobSpec.SendWal send => await new WalTransfer(postgres, peers, loop.Clock).RunAsync(
                send,
                cancellationToken
            ),
            JobSpec.CheckDivergence check => await CheckDivergenceAsync(check, cancellationToken),
            JobSpec.Rewind rewind => await Data.RewindAsync(rewind, RequestPermissionAsync, cancellationToken),
            JobSpec.CopySlots copy => await CopySlotsAsync(copy, cancellationToken),
            JobSpec.Discard discard => await DiscardAsync(discard, cancellationToken),
        };
    }

    private async Task<JobResult> RunPrePromoteAsync(JobSpec.PrePromote script, CancellationToken cancellationToken)
    {
        SetPhase("pre_promote");
        return JobResult.From(await scripts.RunAsync("pre_promote", script.Command, script.Timeout, cancellationToken));
    }

    private Task<JobResult> CatchUpAsync(Upstream source, CancellationToken cancellationToken) =>
        new SourceCatchUp(postgres, loop.Clock).ReceiveAsync(source, cancellationToken);

    private async Task<JobResult> StartPrimaryAsync(JobSpec.StartPrimary start, CancellationToken cancellationToken)
    {
        var primary = new StartPlan(AsPrimary: true, Follow: null, start.Directory, start.SyncStandbyNames);

        // If the guard cannot be armed, report DeadlinePassed, which does not count as a failed start.
        return TryArmGuard(start)
            ? await Data.StartAsync(primary, start.Deadline, start.Timeout, cancellationToken)
            : new JobResult.Started(StartOutcome.DeadlinePassed, NoGuardMessage);
    }

    /// <summary>
    /// Arms the lease guard before the server becomes writable, so that the lease deadline is enforced even if the
    /// agent then hangs. On success, raises <see cref="AboutToBecomeWritable"/>.
    /// </summary>
    /// <returns>False if the server must not become writable.</returns>
    private bool TryArmGuard(JobSpec spec)
    {
        var command = GetGuardCommand();
        if (command is LeaseGuardCommand.Arm arm && arm.Deadline <= Instant.Now(loop.Clock))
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

    private async Task<JobResult> CopySlotsAsync(JobSpec.CopySlots spec, CancellationToken cancellationToken)
    {
        SetPhase("stopping", JobPhase.Stopping);
        var stopped = await Shutdown.StopAsync(new JobSpec.Stop(spec.Label), cancellationToken);
        return stopped is JobResult.Done
            ? JobResult.From(await postgres.CopySlotsAsync(spec.Leader, spec.Slots, cancellationToken))
            : stopped;
    }

    private async Task<JobResult> DiscardAsync(JobSpec.Discard discard, CancellationToken cancellationToken) =>
        discard.Leader is null || await RequestPermissionAsync()
            ? await Data.DiscardAsync(discard, GetExpectedSystemIdentifier(discard), cancellationToken)
            : new JobResult.Failed(DataDirectorySteps.PermissionDeniedMessage);

    private string GetExpectedSystemIdentifier(JobSpec.Discard discard) =>
        discard.SystemIdentifier.Length > 0
            ? discard.SystemIdentifier
            : (postgres.Latest.Directory as DataDirectory.Initialized)?.SystemIdentifier ?? "";

    private Task<bool> RequestPermissionAsync()
    {
        _permission = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        Current = Current! with { AwaitsPermission = true }; // Not null: a job is running.
        Changed?.Invoke();
        return _permission.Task;
    }

    private void SetPhase(string description, JobPhase phase = JobPhase.Other)
    {
        if (Current is { } job)
        {
            Current = job with { Phase = phase };
            EffectsLog.JobPhase(loop.Logger, job.Label, description);
            Changed?.Invoke();
        }
    }

    private void LogSlowStop(TimeSpan duration, ShutdownWait waitsFor) =>
        EffectsLog.StopIsSlow(loop.Logger, (int)duration.TotalSeconds, waitsFor);

    private async Task<JobResult> CheckDivergenceAsync(
        JobSpec.CheckDivergence check,
        CancellationToken cancellationToken
    )
    {
        // Mounting a file system on the data directory stops the server and replaces its files. The result would then
        // combine facts from two data directories.
        var wasRunning = postgres.Latest.IsRunning;
        var result = await Data.CheckDivergenceAsync(check, cancellationToken);
        return wasRunning && !postgres.Latest.IsRunning
            ? new JobResult.DivergenceChecked(new() { Error = "PostgreSQL has stopped during the comparison" })
            : result;
    }
}
