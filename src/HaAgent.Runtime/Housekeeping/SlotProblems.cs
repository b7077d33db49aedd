using HaAgent.Core.Node;
using HaAgent.Core.Rules.Election;
using HaAgent.Model.Findings;
using static HaAgent.Model.Findings.FindingCatalog;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>Finds the problems of the local replication slots. The functions are pure.</summary>
internal static class SlotProblems
{
    /// <summary>Long enough for an alert to fire. The event remains in the journal.</summary>
    private static readonly TimeSpan DropReportDuration = TimeSpan.FromMinutes(10);

    public static IEnumerable<Finding?> Find(NodeView view, AdviceCommands commands) =>
        [
            .. FindDroppedSlots(view),
            FindUnusedSlots(view, commands),
            FindOccupiedName(view, commands) ?? FindLogicalSlotProblem(view),
        ];

    private static IEnumerable<Finding> FindDroppedSlots(NodeView view) =>
        from dropped in view.State.Housekeeping.DroppedForeignSlots
        where view.At < dropped.At + DropReportDuration
        select SlotDropped.Critical(
            $"the idle slot {dropped.Name} was dropped, because {dropped.Cause}",
            "Initialize its consumer again. If the consumer archives WAL, take a new backup.",
            command: null
        );

    private static Finding? FindUnusedSlots(NodeView view, AdviceCommands commands)
    {
        var unused = (view.Sql()?.Slots ?? [])
            .Where(slot => view.State.Housekeeping.UnmanagedSlots.IsUnused(view, slot))
            .Select(slot => slot.Name)
            .ToList();
        if (unused.Count == 0)
        {
            return null;
        }

        if (view.Sql() is { InRecovery: false })
        {
            return unused.Find(name => !IsReportedWithSize(view, name)) is { } slot
                ? SlotRetainsWal.Warning(
                    $"the slot {slot} has no consumer, and retains WAL",
                    "Start the consumer, or add the slot to ignore_slots if it may be idle. Only if the consumer is gone for good, drop the slot, which discards the changes that it has not read.",
                    commands.Query($"SELECT pg_catalog.pg_drop_replication_slot('{slot}'); CHECKPOINT")
                )
                : null;
        }

        return SlotRetainsWal
            .Warning(
                $"unused replication slots retain WAL on this standby: {string.Join(", ", unused)}",
                "Drop each that no consumer will need. The command drops the first, and the position in it is lost.",
                commands.Query($"SELECT pg_catalog.pg_drop_replication_slot('{unused[0]}')")
            )
            .ForRole(isLeader: false);
    }

    /// <summary>Returns whether the check of the server reports the slot, because it retains much WAL.</summary>
    private static bool IsReportedWithSize(NodeView view, string slot) =>
        view.CheckFindings.Any(finding =>
            (finding.Kind == SlotRetainsWal && finding.Peer == slot)
            || (finding.Kind == SlotFillsDisk && view.State.Housekeeping.OversizedSlot == slot)
        );

    /// <summary>Finds another program's slot that has the name of a slot that the agent should create.</summary>
    private static Finding? FindOccupiedName(NodeView view, AdviceCommands commands)
    {
        if (view.Sql() is not { } sql || view.Cluster is not { } cluster)
        {
            return null;
        }

        var names = OwnSlots.GetNamed(view, cluster).Select(slot => slot.Name).ToHashSet();
        var own = OwnSlots.GetAll(view, cluster).ToLookup(slot => slot.Name);
        var occupant = sql.Slots.FirstOrDefault(slot => names.Contains(slot.Name) && !own[slot.Name].Any(slot.Matches));
        return occupant is null
            ? null
            : SlotNotReady.Warning(
                $"the slot {occupant.Name} is another program's, and differs from the slot that the agent needs under that name",
                "Make the type, database and plugin in slots match it. Or drop it, which discards its position.",
                commands.EditConfig()
            );
    }

    private static Finding? FindLogicalSlotProblem(NodeView view) =>
        DescribeLogicalSlot(view) is { } cause
            ? SlotNotReady.Warning(
                cause,
                "Check the slot's name, database and plugin, wal_level and hot_standby_feedback.",
                AdviceCommands.ShowAgentLog()
            )
            : null;

    private static string? DescribeLogicalSlot(NodeView view)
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
            return $"the copy of the logical slot {copy} is not usable";
        }

        var failedSlots = view.State.Housekeeping.FailedSlots;
        var missing = WantedSlots
            .GetLogical(view, sql, cluster)
            .FirstOrDefault(slot =>
                failedSlots.Contains(slot.Name) && !sql.Slots.Any(present => present.Name == slot.Name)
            );
        if (missing is not null)
        {
            return $"the logical slot {missing.Name} cannot be created on this member";
        }

        return view.HasLease() && WantedSlots.GetConflictingNames(view, cluster).FirstOrDefault() is { } conflict
            ? $"the logical slot {conflict} is not created, because a member's slot has that name"
            : null;
    }
}
