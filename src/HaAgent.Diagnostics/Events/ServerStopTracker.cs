using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.State.Server;
using HaAgent.Core.State.WriteFaults;
using HaAgent.Model.Cluster;
using HaAgent.Model.Events;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Events;

/// <summary>
/// Tracks why and when the local server stops serving and starts again. Reports fences, crashes, restarts and releases
/// of the lock, and keeps the account that the next leader asks for.
/// </summary>
internal sealed class ServerStopTracker(IEventSink sink, LocalEventWriter writer)
{
    /// <summary>How long a crash may go unnoticed on a busy host.</summary>
    private static readonly TimeSpan CrashNoticeDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>How long a fault may exist before a round of the write probe first fails.</summary>
    private static readonly TimeSpan FaultNoticeDelay = TimeSpan.FromSeconds(5);

    private bool _isServing;
    private bool _wasPrimary;
    private Instant _lastServingAt;
    private Instant? _poolersPausedAt;
    private int _lastPid;
    private ServerStop? _stop;

    /// <summary>The last fault that the write probe has found, and when it was last seen.</summary>
    private (WriteHealth Health, Instant SeenAt)? _lastFault;

    /// <summary>Whether the server has stopped by itself, and it is not known yet whether it has crashed.</summary>
    private bool _isCauseOpen;

    private EventInitiator _jobRule = EventInitiator.Agent;
    private RequestOrigin? _restartOrigin;

    /// <inheritdoc cref="MemberNotes.Stop"/>
    public ServerStop? LeaderStop
    {
        get;
        set
        {
            field = value;
            sink.NoteStop(value);
        }
    }

    /// <summary>Attributes the restart that is about to begin to an operator.</summary>
    public void ExpectRestart(RequestOrigin origin) => _restartOrigin = origin;

    public void Update(NodeView view, RuleDecision result)
    {
        if (view.State.WriteHealth.HasFault)
        {
            _lastFault = (view.State.WriteHealth, view.At);
        }

        if (_isServing && FindStop(view, result) is { } stop)
        {
            _isServing = false;
            SetStop(_wasPrimary ? WithWriteGap(view, stop) : stop);
        }
        else if (IsServing(view, result.Decision))
        {
            OnServing(view);
        }

        // The first reading after an exit still has the control file of the running server, and no end of the WAL.
        var isReadingOutdated = !view.IsRunning() && view.Directory() is { WalEnd: null };
        var mayWait = result.Decision is not (Decision.StartJob or Decision.ReleaseLock);
        if (_isCauseOpen && !(isReadingOutdated && mayWait))
        {
            ReportUnexpectedStop(view);
        }

        if (LeaderStop is { FencedAt: null } && view.State.Server is { WasFenced: true, IsBeingFenced: false })
        {
            LeaderStop = LeaderStop with { FencedAt = view.At };
        }

        OnDecision(view, result);
    }

    private void OnDecision(NodeView view, RuleDecision result)
    {
        var rule = EventInitiator.ForRule(result.RuleId);
        switch (result.Decision)
        {
            case Decision.StartJob { Job: JobSpec.BaseBackup }:
                _stop = null; // A new replica is not a restart.
                break;
            case Decision.StartJob:
                _jobRule = rule;
                break;
            case Decision.Fence fence:
                var cause = StopCauses.DescribeFence(view, fence.Reason);
                writer.Write(view, EventKinds.Fence, $"fencing PostgreSQL: {cause}", rule, isWarning: true);
                break;
            case Decision.KillServer kill:
                writer.WriteFailure(view, EventKinds.Fence, view.Describe(kill.Reason), rule);
                break;
            case Decision.ReleaseLock release when LeaderStop is not { IsReleased: true }:
                OnRelease(view, release.Reason, rule);
                break;
        }
    }

    private void SetStop(ServerStop stop)
    {
        _stop = stop;
        if (_wasPrimary)
        {
            LeaderStop = stop;
        }
    }

    private bool IsServing(NodeView view, Decision decision)
    {
        var isStopping =
            decision is Decision.Fence
            || view.State.Server.IsBeingFenced
            || view.IsKilled()
            || view.IsExitingForHandover()
            || (!_isServing && view.Job is { Spec.StopsServer: true });
        return !isStopping && view.Sql() is { } sql && (_stop is null || sql.QueriedAt > _stop.DetectedAt);
    }

    private void OnServing(NodeView view)
    {
        var isPrimary = view.IsPrimary() && !view.IsReplica();
        var pid = (view.Postgres.Process as ServerProcess.Running)?.Pid ?? 0;
        if (_stop is { } stop)
        {
            ReportRestart(view, stop, isPrimary, isSamePostmaster: pid == _lastPid);
        }

        if (isPrimary && !_isServing)
        {
            LeaderStop = null;
        }

        _isServing = true;
        _wasPrimary = isPrimary;
        _lastServingAt = view.At;
        _lastPid = pid;
        _stop = null;
        _isCauseOpen = false;
        _poolersPausedAt = view.Job switch
        {
            null => null,
            { Phase: JobPhase.PausingPoolers } => _poolersPausedAt ?? view.At,
            _ => _poolersPausedAt,
        };
        _restartOrigin = view.State.Procedure is Restart ? _restartOrigin : null;
    }

    private void ReportRestart(NodeView view, ServerStop stop, bool isPrimary, bool isSamePostmaster)
    {
        if (_isCauseOpen)
        {
            writer.Write(view, EventKinds.Crash, stop.Cause, EventInitiator.Agent, isWarning: true);
        }

        var role = isPrimary ? "primary" : "a replica";
        var message = _restartOrigin is null
            ? $"PostgreSQL was restarted as {role} after a stop: {stop.Cause}"
            : $"PostgreSQL was restarted at an operator's request, and runs as {role}";

        // The agent notices a failure, and the end of a recovery that it did not start, with some delay.
        var stoppedAt = stop.IsFailure && stop.StoppedAt is { } at ? stop.NotBefore ?? at : stop.StoppedAt;
        var gap = isPrimary ? view.At - stoppedAt : null;
        bool? isUpperBound = gap is not null && stop.IsFailure ? true : null;
        var restart = writer.Create(view, EventKinds.Restart, message) with
        {
            Initiator = isSamePostmaster ? EventInitiator.Agent : _jobRule,
            GapMs = (long?)gap?.TotalMilliseconds,
            GapEstimated = isUpperBound,
            GapIsUpperBound = isUpperBound,
        };
        sink.Record(_restartOrigin is { } origin ? restart.WithOrigin(origin) : restart);
    }

    /// <summary>Returns why the server has just stopped serving; null if it still serves, or may still serve.</summary>
    private ServerStop? FindStop(NodeView view, RuleDecision result)
    {
        if (view.Guard.HasFired && _wasPrimary)
        {
            var cause = StopCauses.DescribeFence(view, ReasonId.GuardFired);
            if (result.Decision is not Decision.Fence)
            {
                writer.Write(view, EventKinds.Fence, cause, EventInitiator.Agent, isWarning: true);
            }

            return new(cause, EventInitiator.Agent, IsFailure: true, view.At) { NotBefore = _lastServingAt };
        }

        if (result.Decision is Decision.Fence or Decision.KillServer)
        {
            var cause = StopCauses.DescribeFence(view, result.Decision.Reason);
            return new(cause, EventInitiator.ForRule(result.RuleId), IsFailure: true, view.At);
        }

        var isDown = !view.IsRunning() || view.IsStartingUp() || view.IsKilled();
        var isStopping = view.Job?.Phase == JobPhase.Stopping || view.Job?.Spec is JobSpec.Stop;
        if (view.Job is { Spec.StopsServer: true } job && (isDown || isStopping))
        {
            return new(StopCauses.DescribeJob(view, job.Spec), _jobRule, IsFailure: false, view.At)
            {
                NotBefore = _poolersPausedAt,
            };
        }

        _isCauseOpen = isDown;
        return isDown
            ? new($"a PostgreSQL process crashed on {view.Self}", EventInitiator.Agent, IsFailure: true, view.At)
            {
                NotBefore = view.At - CrashNoticeDelay,
            }
            : null;
    }

    private ServerStop WithWriteGap(NodeView view, ServerStop stop)
    {
        // When a hung postmaster is killed, the write probe can stop failing before the agent notices the crash.
        // A fault that ended just before a failure therefore still counts toward the write gap.
        var maxAge = stop.IsFailure ? WriteHealth.RoundTime * 2 : TimeSpan.Zero;
        if (_lastFault is not { } fault || view.At > fault.SeenAt + maxAge)
        {
            return stop with { StoppedAt = view.At };
        }

        var failingSince = fault.SeenAt - fault.Health.FailingFor;
        return stop with
        {
            Cause = StopCauses.DescribeFault(fault.Health, view.Self),
            IsFailure = true,
            StoppedAt = failingSince,
            NotBefore = failingSince - FaultNoticeDelay,
        };
    }

    /// <summary>
    /// A server rejects connections both while it recovers from a crash and while it shuts down, so the cause is known
    /// only when the postmaster has exited or the recovery has begun.
    /// </summary>
    private void ReportUnexpectedStop(NodeView view)
    {
        var directory = view.Directory();
        var isRecovering = directory?.State == ControlState.InCrashRecovery || directory?.CrashedWal is not null;
        if (_stop is not { } stop || (view.IsRunning() && !isRecovering))
        {
            return;
        }

        var cause = directory switch
        {
            _ when view.State.WriteHealth.HasFault => $"PostgreSQL crashed, because {StopCauses.DescribeFault(view)}",
            _ when view.IsRunning() => stop.Cause,
            null => $"PostgreSQL exited on {view.Self}, and its data directory is missing or unreadable",
            { State: ControlState.ShutDown or ControlState.ShutDownInRecovery } =>
                $"PostgreSQL was shut down on {view.Self} from outside the agent",
            _ => $"PostgreSQL crashed or was killed on {view.Self}",
        };
        _isCauseOpen = false;
        SetStop(stop with { Cause = cause });
        writer.Write(view, EventKinds.Crash, cause, EventInitiator.Agent, isWarning: true);
    }

    private void OnRelease(NodeView view, Reason reason, EventInitiator rule)
    {
        var text = view.Describe(reason);
        var isPlanned =
            reason.Id
            is ReasonId.Held
                or ReasonId.HandoverConfirmed
                or ReasonId.HandoverUnconfirmedAtShutdown
                or ReasonId.ShutdownReleasingLock
                or ReasonId.StandbyLeaderSwitchover;
        var addsNothing =
            isPlanned
            || reason.Id is ReasonId.SteppedDown or ReasonId.FailoverAfterCrash or ReasonId.CrashHandoverConfirmed;
        var stop = LeaderStop switch
        {
            null => new ServerStop($"on {view.Self}, {text}", rule, IsFailure: false, view.At),
            // A full disk often crashes the server before the write probe has confirmed the fault.
            var known when view.State.WriteHealth.HasFault => known with { Cause = StopCauses.DescribeFault(view) },
            var known when addsNothing => known,
            var known => known with { Cause = $"{known.Cause}; {text}" },
        };
        LeaderStop = stop with
        {
            Initiator = stop.Initiator.Rule is null ? rule : stop.Initiator,
            IsFailure = stop.IsFailure || !isPlanned,
            FencedAt = view.At,
            IsReleased = true,
        };
        writer.Write(view, EventKinds.LockRelease, text, rule, isWarning: !isPlanned);
    }
}
