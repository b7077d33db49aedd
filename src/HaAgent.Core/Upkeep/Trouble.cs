using System.Globalization;
using HaAgent.Core.Node;
using HaAgent.Core.Rules;
using HaAgent.Core.Server;

namespace HaAgent.Core.Upkeep;

/// <summary>What a node cannot mend by itself, or has failed to so far. The member record carries it, so every <c>list</c> shows it.</summary>
/// <remarks>Everybody may read that record. So no words of a program are in it, for they may hold a password: those are in the log of the member.</remarks>
internal static class Trouble
{
    private const string LogSays = "the log of this member says why";

    /// <returns>A sentence without a full stop; null: nothing.</returns>
    public static string? Of(NodeView v) => OfEvidence(v) ?? OfServer(v);

    private static string? OfEvidence(NodeView v)
    {
        if (v.State.Data.Record.HasNewerHistory)
        {
            return "its history may be newer than the leader's, so it is neither rewound nor removed: decide which "
                + "history to keep (docs/restore.md); haagentctl reinit discards this one";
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

    /// <summary>A failure from before the server stopped was about another leader or another history.</summary>
    private static bool HasRepairFailedSinceStop(NodeView v) =>
        v.State.Server.RepairFailedAt >= ((v.Postgres.Process as ServerProcess.None)?.Since ?? default);

    private static string? OfServer(NodeView v)
    {
        var (server, isDown) = (v.State.Server, !v.Running());
        return v.LeaderIsAnother() && v.HasLeftHistory() && !Repair.IsAllowed(v) && !v.Paused()
            ? v.State.Lineage is { State: RewindState.Failed, HasTwin: false }
                ? "pg_rewind has failed, and the settings forbid to remove its data: haagentctl reinit replaces it"
                : "its data has left the history of the leader, and the settings forbid the repair: haagentctl reinit replaces it"
            : isDown && server.FailedCopies.Count is > 0 and var count
                ? string.Create(
                    CultureInfo.InvariantCulture,
                    $"no copy of the cluster could be made in {count} {(count == 1 ? "try" : "tries")}: {LogSays}"
                )
                : isDown
                && HasRepairFailedSinceStop(v)
                && v.State.Lineage.State is RewindState.CheckDue or RewindState.Needed or RewindState.Failed
                    ? $"its data could not yet be brought back to the history of the leader: {LogSays}"
                    : server.RepairFailedAt is not null && PublishedState.MayHoldLostRows(v)
                        ? $"it was a primary, and its history cannot be compared with the leader's: {LogSays}"
                        : isDown && server.StartFailed is not null
                            ? $"PostgreSQL does not start: {LogSays}"
                            : v.State.Starvation is { } starved
                            && v.At >= starved.Since + v.Settings.Ttl
                            && v.Sql() is not { ReplicationState: "streaming" }
                                ? $"no WAL has arrived after {starved.Position}: the log of its PostgreSQL says why. If that WAL was removed, haagentctl reinit makes a new copy"
                                : SyncView.AreCommitsDelayed(v) == true
                                    ? "commits wait: no synchronous standby is there to confirm them, and synchronous_mode_strict is on"
                                    : WhyNotLead.Barred(v)
                                        is { Id: ReasonId.WatchdogUnusable or ReasonId.UnsupportedSettings } barred
                                        ? ReasonText.Render(v.Self, barred, paused: false)
                                        : v.Sql()
                                            ?.Slots.FirstOrDefault(slot =>
                                                slot.Name == v.State.UpkeepDone.SlotThatFillsDisk
                                            )
                                            is { } large
                                            ? $"the replication slot {large.Name} keeps more WAL than there is room left on the disk: let its reader catch up, or make room"
                                            : v.HasLease() && v.State.UpkeepDone.StandbyShortfall is { } shortfall
                                                ? shortfall
                                                : OfLogicalSlots(v);
    }

    private static string? OfLogicalSlots(NodeView v)
    {
        if (
            !v.Settings.UseSlots
            || v.Settings.PermanentSlots.IsEmpty
            || v.Sql() is not { } sql
            || v.Cluster is not { } cluster
        )
        {
            return null;
        }

        var failed = v.State.UpkeepDone.VerifiedSlots.Failed;
        var unusable = failed.Intersect(sql.Slots.Select(slot => slot.Name)).Except(SlotCopies.UsableHere(v));
        if (sql.InRecovery && unusable.FirstOrDefault() is { } copy)
        {
            return $"its copy of the logical slot {copy} is not usable: {LogSays}";
        }

        var refused = v.State.UpkeepDone.SlotsRefused;
        return WantedSlots
                .Logical(v, sql, cluster)
                .FirstOrDefault(slot =>
                    refused.Contains(slot.Name) && !sql.Slots.Any(present => present.Name == slot.Name)
                )
                is { } missing
                ? $"the logical slot {missing.Name} cannot be made here: {LogSays}"
            : v.HasLease() && WantedSlots.NamedLikeMembers(v, cluster).FirstOrDefault() is { } taken
                ? $"the logical slot {taken} is not made, because the slot of a member has that name: choose another name under slots"
            : null;
    }
}
