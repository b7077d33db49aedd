using System.Globalization;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Promotion;
using HaAgent.Core.Rules.Repair;
using HaAgent.Core.Rules.Sync;
using HaAgent.Core.Rules.WriteFaults;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Slots;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>
/// Describes a problem that this node has not been able to fix itself. The text is published in the member record and
/// shown by <c>haagentctl list</c>.
/// </summary>
/// <remarks>
/// The member record is readable without authentication, and the output of an external command may contain a password.
/// The text therefore never quotes such output. Instead, it refers to the member's log.
/// </remarks>
internal static class NodeProblem
{
    private const string SeeLog = "see the member's log";

    /// <summary>Until an election has lasted this long, it is no problem that this member cannot win it.</summary>
    private static readonly TimeSpan NormalElectionTime = TimeSpan.FromSeconds(5);

    /// <summary>Returns the most important problem, without a final period; null if there is none.</summary>
    /// <remarks>Unarchived WAL and unused slots are always added, because a repair or a delay can lose them.</remarks>
    public static string? Describe(NodeView view)
    {
        string?[] problems = [FindMostImportant(view), FindArchivingProblem(view), FindUnusedSlots(view)];
        return string.Join(". Also, ", problems.OfType<string>()) is { Length: > 0 } text ? text : null;
    }

    private static string? FindMostImportant(NodeView view) =>
        FindDataSafetyProblem(view)
        ?? FindDnsProblem(view)
        ?? FindWriteFault(view)
        ?? PromotionDeadline.DescribeProblem(view)
        ?? FindRepairProblem(view)
        ?? FindServerProblem(view)
        ?? FindPauseProblem(view)
        ?? FindLogicalSlotProblem(view)
        ?? FindMarginProblem(view);

    /// <summary>
    /// Returns the warning about the renewal margin, but only while short timing is in force. With a longer <c>ttl</c>,
    /// a restart of the DCS should not cause an alert, so the warning is only logged.
    /// </summary>
    private static string? FindMarginProblem(NodeView view) =>
        view.State.Dcs.ShortTiming.IsActive ? view.State.Housekeeping.MarginProblem : null;

    private static string? FindDnsProblem(NodeView view) =>
        view.Dcs is DcsReading.Unavailable { Failure: DcsFailure.NameResolution }
            ? $"the DCS is unreachable, and the DNS lookup of its host name fails; {SeeLog}"
            : null;

    private static string? FindDataSafetyProblem(NodeView view)
    {
        if (view.State.Data.Record.HasNewerHistory || (view.HasDiverged() && view.HasNewerHistory()))
        {
            return "the local history may be newer than the leader's, so it is neither rewound nor removed; "
                + $"decide which history to keep (docs/operate/restore.md); {Advise(view, Waits.UnusableData)}";
        }

        if (view.IsLeaderless() && view.IsReplica() && !view.IsPaused() && FindElectionBlocker(view) is { } reason)
        {
            return reason;
        }

        return view.HasLease() && view.State.Replication.Distrusted.Problem is { } problem
            ? $"{problem}; that name cannot be a synchronous standby"
            : null;
    }

    private static string? FindArchivingProblem(NodeView view) =>
        view.Postgres.UnarchivedWalFiles is > 0 and var count
            ? $"{count} WAL file(s) from its time as primary are not archived yet; {SeeLog}"
            : null;

    private static string Advise(NodeView view, WaitEnd.Operator wait) => wait.Describe(view.Scope, view.Self);

    /// <summary>Returns the message of a reason, and the command for the operator if the wait needs one.</summary>
    private static string Render(NodeView view, Reason reason, NodeName member)
    {
        var text = ReasonText.Render(view.Self, reason, view.At, isPaused: false);
        return Waits.FindEnd(reason.Id) is WaitEnd.Operator wait
            ? $"{text}; {wait.Describe(view.Scope, member)}"
            : text;
    }

    private static string? FindPauseProblem(NodeView view) =>
        view.IsPaused() && view.IsLeaderlessFor(NormalElectionTime)
            ? $"no leader is elected during a pause; {Advise(view, Waits.Pause)}"
            : null;

    private static string? FindWriteFault(NodeView view)
    {
        if (StepDownPolicy.Describe(view) is not { } reason)
        {
            return null;
        }

        var mostAdvanced = view
            .Cluster?.Members.Where(member => member.Name != view.Self && !member.Tags.NoFailover)
            .MaxBy(member => member.Position);
        return mostAdvanced is null && Waits.FindEnd(reason.Id) == Waits.FaultyPrimary
            ? ReasonText.Render(view.Self, reason, view.At, isPaused: false)
            : Render(view, reason, mostAdvanced?.Name ?? view.Self);
    }

    private static string? FindElectionBlocker(NodeView view)
    {
        if (LockReclaim.WaitForPrimary(view) is not null)
        {
            return "the DCS was restored or wiped: waiting up to one ttl for the primary to reclaim the leader lock";
        }

        var obstacle = Eligibility.CheckData(view) ?? Eligibility.CheckIncomingWal(view);
        if (view.IsLeaderlessFor(NormalElectionTime))
        {
            obstacle = Disqualification.Find(view)
                ?? obstacle
                ?? Eligibility.CheckAutomaticFailover(view)
                ?? Eligibility.CheckQuorum(view);
        }

        return obstacle is { } reason ? Render(view, reason, view.Self) : null;
    }

    /// <summary>
    /// Returns whether a repair has failed since the server last stopped. Earlier failures are ignored, because they
    /// concerned another leader or timeline.
    /// </summary>
    private static bool HasRepairFailedSinceStop(NodeView view) =>
        view.State.Server.RepairFailedAt >= ((view.Postgres.Process as ServerProcess.None)?.Since ?? default);

    private static string? FindRepairProblem(NodeView view)
    {
        var server = view.State.Server;

        // The data directory counts as damaged for as long as pg_rewind changes it, which is not a failure yet.
        var isRewinding = view.Job is { Spec: JobSpec.Rewind };
        var hasDiverged = view.HasOtherLeader() && view.HasDiverged() && !isRewinding;
        if (hasDiverged && !RepairRules.IsRepairAllowed(view) && !view.IsPaused())
        {
            return view.State.Divergence is { State: RewindState.Failed, HasTimelineCollision: false }
                ? $"pg_rewind failed; {SeeLog} for the cause. Fix it and restart the agent, or, {Advise(view, Waits.UnusableData)}"
                : $"the timeline has diverged from the leader, and automatic repair is disabled; {Advise(view, Waits.UnusableData)}";
        }

        if (
            view.Job is null
            && view.Postgres.Directory is DataDirectory.Foreign or DataDirectory.Initialized { IsDamaged: true }
        )
        {
            return $"the data directory is invalid, or pg_rewind was interrupted; {Advise(view, Waits.UnusableData)}";
        }

        if (!view.IsRunning() && server.CreationBackoff.FailureCount is > 0 and var count)
        {
            var attempts = count == 1 ? "attempt" : "attempts";
            return string.Create(
                CultureInfo.InvariantCulture,
                $"replica creation failed after {count} {attempts}; {SeeLog}"
            );
        }

        var isRepairPending =
            view.State.Divergence.State is RewindState.CheckDue or RewindState.Needed or RewindState.Failed;
        if (!view.IsRunning() && HasRepairFailedSinceStop(view) && isRepairPending)
        {
            return $"the data directory could not be rewound to the leader's timeline yet; {SeeLog}";
        }

        return server.RepairFailedAt is not null && PublishedState.MayHaveUnreplicatedRows(view)
            ? $"the timeline of this former primary cannot be compared with the leader's; {SeeLog}"
            : null;
    }

    private static string? FindServerProblem(NodeView view)
    {
        if (!view.IsRunning() && view.State.Server.LastStartFailure is not null)
        {
            return $"PostgreSQL does not start; {SeeLog}";
        }

        if (IncompleteRecord.FindAwaited(view) is { } record)
        {
            return $"PostgreSQL cannot stream until it is restarted to skip an incomplete WAL record at {record}";
        }

        if (StalledStartup.Describe(view) is { } stalledStartup)
        {
            return stalledStartup;
        }

        if (view.Sql() is { IsStreaming: false, ReplayBlocker: { } session } && view.HasOtherLeader())
        {
            return $"PostgreSQL cannot stream while a query of {session} blocks WAL replay";
        }

        if (
            view.State.ReplicationStall is { } stall
            && view.At >= stall.Since + view.Settings.Ttl
            && view.Sql() is not { IsStreaming: true }
        )
        {
            return $"no WAL has arrived after {stall.Position}; run haagentctl doctor, and see the PostgreSQL log. "
                + "Run haagentctl reinit only if the log says that this WAL was removed";
        }

        if (FrozenWalSenders.FindWithStalePriority(view) is { } frozen)
        {
            return string.Create(
                CultureInfo.InvariantCulture,
                $"the WAL sender with PID {frozen.Pid} is frozen, so {frozen.ApplicationName} receives no WAL"
            );
        }

        if (view.HasValidAuthority() && SyncPolicy.FindStalledStandby(view) is { } stalled)
        {
            return $"the synchronous standby {stalled} confirms no WAL";
        }

        if (SyncPolicy.AreCommitsBlocked(view) == true)
        {
            return "commits are blocked: no synchronous standby is available, and synchronous_mode_strict is on; "
                + Advise(view, Waits.StrictMode);
        }

        if (Disqualification.Find(view) is { Id: ReasonId.WatchdogUnusable or ReasonId.UnsupportedSettings } reason)
        {
            return ReasonText.Render(view.Self, reason, view.At, isPaused: false);
        }

        if (
            view.Sql()?.Slots.FirstOrDefault(slot => slot.Name == view.State.Housekeeping.OversizedSlot) is
            { } oversized
        )
        {
            var advice = SlotSpaceMonitor.IsForLeader(view, oversized.Name)
                ? "check that this replica is streaming"
                : "let its consumer catch up";
            return $"the replication slot {oversized.Name} retains more WAL than there is free disk space; "
                + $"{advice}, or free some space";
        }

        return view.HasLease() ? view.State.Housekeeping.StandbyShortfall : null;
    }

    private static string? FindUnusedSlots(NodeView view)
    {
        var unused =
            from slot in view.Sql()?.Slots ?? []
            where view.State.Housekeeping.UnmanagedSlots.IsUnused(view, slot)
            select slot.Name;
        return string.Join(", ", unused) is { Length: > 0 } names
            ? $"unused replication slots retain WAL on this standby: {names}; drop them with pg_drop_replication_slot()"
            : null;
    }

    private static string? FindLogicalSlotProblem(NodeView view)
    {
        var hasPermanentSlots = view.Settings.UseSlots && !view.Settings.PermanentSlots.IsEmpty;
        if (!hasPermanentSlots || view.Sql() is not { } sql || view.Cluster is not { } cluster)
        {
            return null;
        }

        var failedCopies = view.State.Housekeeping.VerifiedSlots.Failed;
        var unusable = failedCopies
            .Intersect(sql.Slots.Select(slot => slot.Name))
            .Except(SlotCopies.GetUsableCopies(view));
        if (sql.InRecovery && unusable.FirstOrDefault() is { } copy)
        {
            return $"the copy of the logical slot {copy} is not usable; {SeeLog}";
        }

        var failedSlots = view.State.Housekeeping.FailedSlots;
        var missing = WantedSlots
            .GetLogical(view, sql, cluster)
            .FirstOrDefault(slot =>
                failedSlots.Contains(slot.Name) && !sql.Slots.Any(present => present.Name == slot.Name)
            );
        if (missing is not null)
        {
            return $"the logical slot {missing.Name} cannot be created on this member; {SeeLog}";
        }

        return view.HasLease() && WantedSlots.GetConflictingNames(view, cluster).FirstOrDefault() is { } conflict
            ? $"the logical slot {conflict} is not created, because a member's slot has that name; rename the logical slot"
            : null;
    }
}
