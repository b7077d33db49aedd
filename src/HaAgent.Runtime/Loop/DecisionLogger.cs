using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Loop;

/// <summary>Logs the decisions of the HA loop, and a status line once per <c>loop_wait</c>.</summary>
/// <param name="heartbeatLogger">Receives the status lines.</param>
internal sealed class DecisionLogger(ILogger heartbeatLogger, LoopServices loop)
{
    /// <summary>A shorter time limit would be printed as 0.0 s.</summary>
    private const double MinPrintedSeconds = 0.05;

    private readonly PatroniLogLines _patroniLog = new(loop.Logger);
    private readonly UnreadableRecordReporter _unreadable = new(loop.Logger);
    private readonly StalledStartupReporter _stalledStartup = new(loop.Logger);
    private readonly PostponedReloadReporter _postponedReload = new(loop.Logger);
    private readonly RepeatFilter _electionSteps = new(TimeSpan.FromSeconds(10), loop.Clock);

    private (string RuleId, ReasonId Reason) _lastLogged;
    private bool _guardFiringLogged;
    private bool _heartbeatDue;

    /// <summary>Makes the next decision to wait produce a status line, unless it waits for a DCS request.</summary>
    public void RequestHeartbeat() => _heartbeatDue = true;

    /// <summary>Logs what is new in one iteration. Called before the decision is executed.</summary>
    public void Log(NodeView view, RuleDecision result)
    {
        if (view.Guard.HasFired && !_guardFiringLogged)
        {
            LoopLog.GuardFired(loop.Logger);
        }

        _guardFiringLogged = view.Guard.HasFired;
        _unreadable.Report(view.Cluster);
        _stalledStartup.Report(view);
        _postponedReload.Report(view);
        _patroniLog.Write(view, result.Decision);

        var reason = result.Decision.Reason;
        var text = ReasonText.Render(view.Self, reason, view.At, view.Settings.Pause);
        text += reason.Facts.RawError is { Length: > 0 } error ? $" ({error})" : "";
        if (result.Decision is Decision.Fence fence && reason.Id != ReasonId.RestartingHungServer)
        {
            LogFence(view, fence, text, result.RuleId);
        }
        else if (IsNewDecision(result))
        {
            CrashLog.Write(loop.Logger, view, result.Decision);
            LoopLog.Decided(loop.Logger, GetLevel(view, result.Decision), text, result.RuleId, reason.Id);
        }

        if (!IsRoutine(result))
        {
            _lastLogged = (result.RuleId, reason.Id);
        }

        if (_heartbeatDue && result.Decision is Decision.Wait && reason.Id is not ReasonId.DcsRequestPending)
        {
            _heartbeatDue = false;
            if (view.Cluster is { } cluster)
            {
                LoopLog.LockOwner(heartbeatLogger, cluster.Leader?.Name.Value ?? "None", view.Self);
            }

            LoopLog.Heartbeat(heartbeatLogger, text, result.RuleId, reason.Id);
        }
    }

    private void LogFence(NodeView view, Decision.Fence fence, string text, string ruleId)
    {
        var remaining = view.Authority is WriteAuthority.None ? TimeSpan.Zero : view.Authority.Until - view.At;
        var within = Math.Max(0, (fence.Deadline - view.At).TotalSeconds);
        LoopLog.Fencing(
            loop.Logger,
            view.Self,
            within,
            DescribeTimeLimit(within),
            text,
            ruleId,
            remaining.TotalSeconds,
            fence.Reason.Id
        );
    }

    private static string DescribeTimeLimit(double seconds) =>
        seconds < MinPrintedSeconds ? "at once" : $"within {seconds:0.0} s";

    /// <summary>
    /// Returns whether the decision differs from the last logged one. Routine decisions, such as renewals, never count
    /// as new.
    /// </summary>
    private bool IsNewDecision(RuleDecision result) =>
        !IsRoutine(result) && _lastLogged != (result.RuleId, result.Decision.Reason.Id);

    /// <summary>A candidate repeats the same steps twice a second for as long as the DCS refuses the lock.</summary>
    private LogLevel GetLevel(NodeView view, Decision decision) =>
        view.IsLeaderless() && decision is Decision.AcquireLock or Decision.PollPeers or Decision.Wait
            ? _electionSteps.GetLevel(LogLevel.Information, $"{decision.Reason.Id}", $"{view.State.Dcs.Loss?.At.Ticks}")
            : GetLevel(decision);

    /// <summary>
    /// Returns the log level of a decision. If the lock is released because of a failure, a failover follows, so the
    /// level is Warning.
    /// </summary>
    private static LogLevel GetLevel(Decision decision) =>
        decision switch
        {
            Decision.KillServer or Decision.Fence or Decision.TakeOverLock => LogLevel.Warning,
            Decision.ReleaseLock when IsFailure(decision.Reason.Id) => LogLevel.Warning,
            _ => LogLevel.Information,
        };

    private static bool IsFailure(ReasonId releaseReason) =>
        releaseReason
            is ReasonId.FailoverAfterCrash
                or ReasonId.CrashHandoverConfirmed
                or ReasonId.SteppedDown
                or ReasonId.KilledProcessesRemain
                or ReasonId.StartFailedAsLeader
                or ReasonId.PromotionFailed
                or ReasonId.PrePromoteFailed
                or ReasonId.GuardFired
                or ReasonId.WatchdogUnusable
                or ReasonId.DirectoryEmptyWhileLeading
                or ReasonId.DirectoryInvalidWhileLeading
                or ReasonId.DirectoryReplacedWhileLeading;

    private static bool IsRoutine(RuleDecision result) =>
        result.Decision.Reason.Id
            is ReasonId.RenewalDue
                or ReasonId.DcsRequestPending
                or ReasonId.JobRunning
                or ReasonId.HandoverAwaitsCandidate
                or ReasonId.HandoverPollingCandidates
                or ReasonId.WriteFaultPollingCandidates
                or ReasonId.SteppingDown
                or ReasonId.WaitingForPeers
                or ReasonId.PollingPeersAfterBoot
                or ReasonId.RequestingFailsafe
                or ReasonId.FailsafeAcknowledged;
}
