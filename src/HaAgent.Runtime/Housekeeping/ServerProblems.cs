using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Promotion;
using HaAgent.Core.Rules.Repair;
using HaAgent.Core.Rules.WriteFaults;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using static HaAgent.Model.Findings.FindingCatalog;
using static HaAgent.Runtime.Housekeeping.FindingFactory;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>Finds the problems of the local server and its data directory. The functions are pure.</summary>
internal static class ServerProblems
{
    public static Finding? FindServerProblem(NodeView view, AdviceCommands commands)
    {
        if (view.Sql() is null && view.State.Server.LastStartFailure is { } failure)
        {
            var failed = StartFailed.Critical("PostgreSQL does not start", RetryAdvice, command: null);
            return WithError(failed, failure.Detail).ForRole(!view.HasOtherLeader());
        }

        if (view.State.Data.Damage is { } damage)
        {
            return DataUnusable.Warning(
                $"the local WAL is damaged at {damage.Lsn}",
                "Check the disks. If the agent cannot fetch that WAL again, rebuild this member.",
                commands.Reinit(fromLeader: false)
            );
        }

        if (IncompleteRecord.FindAwaited(view) is { } record)
        {
            var cause = $"PostgreSQL cannot stream until it is restarted to skip an incomplete WAL record at {record}";
            return NotStreaming.Warning(cause, "Restart it, unless the agent does.", commands.Restart());
        }

        const string Advice = "Check the upstream server and restore_command.";
        if (StalledStartup.Describe(view) is { } stalled)
        {
            return StartFailed.Critical(stalled, Advice, AdviceCommands.ShowAgentLog()).ForRole(!view.HasOtherLeader());
        }

        if (
            view.State.ReplicationStall is { } stall
            && view.At >= stall.Since + view.Settings.Ttl
            && view.Sql() is not { IsStreaming: true }
        )
        {
            return NotStreaming.Warning(
                $"no WAL has arrived after {stall.Position}",
                Advice,
                AdviceCommands.ShowAgentLog()
            );
        }

        return
            LastingIneligibility.Find(view) is { Id: ReasonId.WatchdogUnusable or ReasonId.UnsupportedSettings } reason
            ? Report(view, NotCandidate, reason, view.Self)
            : null;
    }

    public static Finding? FindRepairProblem(NodeView view)
    {
        // The data directory counts as damaged for as long as pg_rewind changes it, which is not a failure yet.
        var isRewinding = view.Job?.Spec is JobSpec.Rewind;
        var hasDiverged = view.HasOtherLeader() && view.HasDiverged() && !isRewinding;
        if (hasDiverged && !RepairRules.IsRepairAllowed(view) && !view.IsPaused())
        {
            return view.State.Divergence is { State: RewindState.Failed, HasTimelineCollision: false }
                ? WithError(AdviseReinit("pg_rewind failed"), view.LastJobError) with
                {
                    Advice = "Fix the cause and restart the agent, or discard this member's data.",
                }
                : AdviseReinit("the timeline has diverged from the leader, and automatic repair is disabled");
        }

        var isInvalid =
            view.Postgres.Directory is DataDirectory.Foreign or DataDirectory.Initialized { IsDamaged: true };
        if (view.Job is null && isInvalid)
        {
            return AdviseReinit("the data directory is invalid, or pg_rewind was interrupted")
                .WithDetail((view.Postgres.Directory as DataDirectory.Foreign)?.Detail);
        }

        if (view.Job is null && view.State.Procedure is null && view.Directory() is { IsUnfinished: true })
        {
            // A reinitialization needs a leader, and an interrupted bootstrap may have left none.
            return AdviseReinit("the creation of the data directory was interrupted (docs/maintain/operations.md)") with
            {
                Advice = "If this member's data is not needed, discard it. Without a leader, empty the directory.",
            };
        }

        if (view.Postgres.WalSaveObstacle is { } obstacle && !view.IsRunning())
        {
            return AskOperator(
                view,
                RepairFailing,
                $"the repair waits, because {obstacle}",
                Waits.UnsavedWal,
                view.Self
            );
        }

        return DescribeFailingRepair(view) is { } cause
            ? WithError(RepairFailing.Warning(cause, RetryAdvice, command: null), view.LastJobError)
            : null;

        Finding AdviseReinit(string text) => AskOperator(view, DataUnusable, text, Waits.UnusableData, view.Self);
    }

    public static Finding? FindWriteFault(NodeView view)
    {
        if (StepDownPolicy.Describe(view) is not { } reason)
        {
            return null;
        }

        var mostAdvanced = view
            .Cluster?.Members.Where(member => member.Name != view.Self && !member.Tags.NoFailover)
            .MaxBy(member => member.Position);
        var member = Waits.FindEnd(reason.Id) == Waits.FaultyPrimary ? mostAdvanced?.Name : view.Self;
        return Report(view, FindingCatalog.WriteFault, reason, member).ForRole(!view.HasOtherLeader());
    }

    public static Finding? FindDelayedPromotion(NodeView view, AdviceCommands commands) =>
        PromotionDeadline.DescribeProblem(view) is { } cause
            ? PromotionDelayed.Critical(cause, RetryAdvice, commands.Why()).ForRole(!view.HasOtherLeader())
            : null;

    private static string? DescribeFailingRepair(NodeView view)
    {
        var server = view.State.Server;
        var count = server.CreationBackoff.FailureCount;
        if (!view.IsRunning() && count > 0)
        {
            return $"replica creation failed after {count} {(count == 1 ? "attempt" : "attempts")}";
        }

        var isRepairPending =
            view.State.Divergence.State is RewindState.CheckDue or RewindState.Needed or RewindState.Failed;
        if (!view.IsRunning() && HasRepairFailedSinceStop(view) && isRepairPending)
        {
            return "the data directory could not be rewound to the leader's timeline yet";
        }

        return server.RepairFailedAt is not null && PublishedState.MayHaveUnreplicatedRows(view)
            ? "the timeline of this former primary cannot be compared with the leader's"
            : null;
    }

    /// <summary>
    /// Returns whether a repair has failed since the server last stopped. Earlier failures are ignored, because they
    /// concerned another leader or timeline.
    /// </summary>
    private static bool HasRepairFailedSinceStop(NodeView view)
    {
        var stoppedAt = (view.Postgres.Process as ServerProcess.None)?.Since ?? default;
        return view.State.Server.RepairFailedAt is { } failedAt && failedAt >= stoppedAt;
    }

    /// <summary>Adds the class of a program's error to the cause, and its text to the confidential detail.</summary>
    private static Finding WithError(Finding finding, string? error) =>
        finding with
        {
            Cause = FailureCause.Find(error) is { } cause ? $"{finding.Cause}: {cause}" : finding.Cause,
            Detail = FailureCause.Quote(error),
        };
}
