using System.Globalization;
using HaAgent.Core.Node;
using HaAgent.Core.Rules;
using HaAgent.Core.Server;

namespace HaAgent.Core.Upkeep;

/// <summary>
/// Describes a problem that this node has not been able to fix itself. The text is published in the member record and
/// shown by <c>haagentctl list</c>.
/// </summary>
/// <remarks>
/// The record is readable without authentication. The text therefore never quotes the output of a command, which may
/// contain a password, and refers to the member's log instead.
/// </remarks>
internal static class Trouble
{
    private const string LogSays = "see the member's log";

    /// <summary>Returns the most important problem, without a final period; null if there is none.</summary>
    public static string? Of(NodeView v) =>
        OfEvidence(v) ?? FindRepairProblem(v) ?? FindServerProblem(v) ?? OfLogicalSlots(v);

    private static string? OfEvidence(NodeView v)
    {
        if (v.State.Data.Record.HasNewerHistory)
        {
            return "the local history may be newer than the leader's, so it is neither rewound nor removed; "
                + "decide which history to keep (docs/restore.md); haagentctl reinit discards the local one";
        }

        if (v.Unlocked() && v.IsReplica() && !v.Paused() && WhyNoElection(v) is { } objection)
        {
            return objection;
        }

        return v.HasLease() && v.State.Replication.Distrusted.Problem is { } problem
            ? $"{problem}; that name cannot be a synchronous standby"
            : null;
    }

    private static string? WhyNoElection(NodeView v)
    {
        if (LockReclaim.AwaitPrimary(v) is not null)
        {
            return "the DCS was restored or wiped: waiting up to one ttl for the primary to reclaim the leader lock";
        }

        return (Eligibility.CheckData(v) ?? Eligibility.CheckIncomingWal(v)) is { } objection
            ? ReasonText.Render(v.Self, objection, paused: false) + "; haagentctl failover overrides this"
            : null;
    }

    /// <summary>
    /// Failures from before the server stopped are ignored, because they concerned another leader or timeline.
    /// </summary>
    private static bool HasRepairFailedSinceStop(NodeView v) =>
        v.State.Server.RepairFailedAt >= ((v.Postgres.Process as ServerProcess.None)?.Since ?? default);

    private static string? FindRepairProblem(NodeView v)
    {
        var server = v.State.Server;
        var hasDiverged = v.LeaderIsAnother() && v.HasLeftHistory();
        if (hasDiverged && !Repair.IsAllowed(v) && !v.Paused())
        {
            return v.State.Lineage is { State: RewindState.Failed, HasTwin: false }
                ? "pg_rewind failed, and the settings do not allow removing the data directory; run haagentctl reinit"
                : "the timeline has diverged from the leader, and automatic repair is disabled; run haagentctl reinit";
        }

        if (!v.Running() && server.FailedCopies.Count is > 0 and var count)
        {
            var attempts = count == 1 ? "attempt" : "attempts";
            return string.Create(
                CultureInfo.InvariantCulture,
                $"replica creation failed after {count} {attempts}; {LogSays}"
            );
        }

        var isRepairPending = v.State.Lineage.State is RewindState.CheckDue or RewindState.Needed or RewindState.Failed;
        if (!v.Running() && HasRepairFailedSinceStop(v) && isRepairPending)
        {
            return $"the data directory could not be rewound to the leader's timeline yet; {LogSays}";
        }

        return server.RepairFailedAt is not null && PublishedState.MayHoldLostRows(v)
            ? $"the timeline of this former primary cannot be compared with the leader's; {LogSays}"
            : null;
    }

    private static string? FindServerProblem(NodeView v)
    {
        if (!v.Running() && v.State.Server.StartFailed is not null)
        {
            return $"PostgreSQL does not start; {LogSays}";
        }

        if (
            v.State.Starvation is { } stall
            && v.At >= stall.Since + v.Settings.Ttl
            && v.Sql() is not { ReplicationState: "streaming" }
        )
        {
            return $"no WAL has arrived after {stall.Position}; see the PostgreSQL log. "
                + "If that WAL was removed, run haagentctl reinit";
        }

        if (SyncView.AreCommitsDelayed(v) == true)
        {
            return "commits are blocked: no synchronous standby is available, and synchronous_mode_strict is on";
        }

        if (WhyNotLead.Barred(v) is { Id: ReasonId.WatchdogUnusable or ReasonId.UnsupportedSettings } reason)
        {
            return ReasonText.Render(v.Self, reason, paused: false);
        }

        if (v.Sql()?.Slots.FirstOrDefault(slot => slot.Name == v.State.UpkeepDone.SlotThatFillsDisk) is { } large)
        {
            return $"the replication slot {large.Name} retains more WAL than there is free disk space; "
                + "let its consumer catch up, or free some space";
        }

        return v.HasLease() ? v.State.UpkeepDone.StandbyShortfall : null;
    }

    private static string? OfLogicalSlots(NodeView v)
    {
        var hasPermanentSlots = v.Settings.UseSlots && !v.Settings.PermanentSlots.IsEmpty;
        if (!hasPermanentSlots || v.Sql() is not { } sql || v.Cluster is not { } cluster)
        {
            return null;
        }

        var failed = v.State.UpkeepDone.VerifiedSlots.Failed;
        var unusable = failed.Intersect(sql.Slots.Select(slot => slot.Name)).Except(SlotCopies.UsableHere(v));
        if (sql.InRecovery && unusable.FirstOrDefault() is { } copy)
        {
            return $"the copy of the logical slot {copy} is not usable; {LogSays}";
        }

        var refused = v.State.UpkeepDone.SlotsRefused;
        var missing = WantedSlots
            .Logical(v, sql, cluster)
            .FirstOrDefault(slot =>
                refused.Contains(slot.Name) && !sql.Slots.Any(present => present.Name == slot.Name)
            );
        if (missing is not null)
        {
            return $"the logical slot {missing.Name} cannot be created on this member; {LogSays}";
        }

        return v.HasLease() && WantedSlots.NamedLikeMembers(v, cluster).FirstOrDefault() is { } conflict
            ? $"the logical slot {conflict} is not created, because a member's slot has that name; rename it in slots"
            : null;
    }
}
