using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.Failsafe;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Slots;

/// <summary>
/// Creates the physical slots that this server needs, advances the slots whose consumers stream from other servers, and
/// drops obsolete slots, except those of other programs.
/// </summary>
/// <remarks>
/// An inactive slot retains WAL and old row versions until it is advanced or dropped. Creating and advancing logical
/// slots can take a long time, so <see cref="LogicalSlotManager"/> does that separately.
/// </remarks>
internal static class SlotPlanner
{
    private static readonly TimeSpan MinChangeInterval = TimeSpan.FromSeconds(1);

    /// <summary>Returns the changes that are due now; empty if there are none.</summary>
    public static ImmutableArray<SlotChange> GetDueChanges(NodeView view)
    {
        if (!CanChangeSlots(view) || view.Sql() is not { } sql)
        {
            return [];
        }

        // A primary creates the slot for a new member right away. Other changes wait for the next tick, which occurs
        // once per loop_wait.
        var isPeriodicRun = view.IsTick || view.State.Housekeeping.SlotsChangedAt is null;
        if (!isPeriodicRun && (sql.InRecovery || view.At < view.State.Housekeeping.SlotsChangedAt + MinChangeInterval))
        {
            return [];
        }

        var changes =
            view.Cluster is { } cluster && !FailsafePolicy.UsesFailsafeSlotPositions(view)
                ? GetChanges(view, sql, cluster)
                : GetChangesWithoutDcs(view, sql);
        return changes.Any(change => isPeriodicRun || change is SlotChange.CreatePhysical) ? changes : [];
    }

    /// <summary>Returns whether <c>use_slots</c> is on and no job, fencing or switchover is in progress.</summary>
    public static bool CanChangeSlots(NodeView view) =>
        view.Settings.UseSlots
        && view.Job is null
        && !view.State.Server.IsBeingFenced
        && view.State.Procedure is not Switchover;

    /// <summary>
    /// On the leader, returns the member slots to retain, each with the time at which its member was last seen. A slot
    /// is retained for <c>member_slots_ttl</c> after that time. The list is published in <c>/status</c> for the next
    /// leader. On any other node, the result is empty.
    /// </summary>
    public static ImmutableSortedDictionary<string, Instant> GetRetainedSlots(NodeView view)
    {
        if (!view.HasLease())
        {
            return ImmutableSortedDictionary<string, Instant>.Empty;
        }

        var retained = view.State.Housekeeping.RetainedSlots;
        if (view.Cluster is not { } cluster)
        {
            return retained;
        }

        if (retained.IsEmpty)
        {
            retained = retained.SetItems(cluster.Status.RetainSlots.Select(name => KeyValuePair.Create(name, view.At)));
        }

        if (cluster.Operations.Last is { } operation)
        {
            retained = retained.Remove(operation.GetSlotToRelease());
        }

        // Skip member keys that were never readable. Such a key may belong to no server, and its slot would retain WAL
        // forever.
        var members = cluster.Members.Where(member => !member.IsUnreadable || member.ConnUrl is not null);
        var currentMemberSlots = members
            .Where(member => !member.Tags.NoStream)
            .Select(member => member.Name.ToSlotName())
            // Permanent slots never expire, so they need no entry.
            .Except(view.Settings.PermanentSlots.Where(slot => slot.IsPhysical).Select(slot => slot.Name));
        retained = retained.SetItems(currentMemberSlots.Select(name => KeyValuePair.Create(name, view.At)));
        return retained.RemoveRange(
            retained.Where(entry => entry.Value + view.Settings.MemberSlotsTtl <= view.At).Select(entry => entry.Key)
        );
    }

    /// <summary>
    /// Returns the slot changes for the local server. Drops come first, so that a dropped slot can be recreated.
    /// </summary>
    public static ImmutableArray<SlotChange> GetChanges(NodeView view, SqlReading.Answered sql, ClusterState cluster)
    {
        var wanted = WantedSlots.GetPhysical(view, sql, cluster);
        var absentMemberSlots = WantedSlots.GetRetainedNames(view, sql, cluster);
        var toDrop = GetObsolete(view, sql, cluster).Where(slot => !IsForeign(view, cluster, slot)).ToList();
        var present = sql.Slots.Except(toDrop).ToDictionary(slot => slot.Name);
        var changes = ImmutableArray.CreateBuilder<SlotChange>();
        changes.AddRange(toDrop.Select(slot => new SlotChange.Drop(slot.Name)));

        // Replicas also keep slots for absent members, in case they are promoted. The primary does not recreate such
        // slots, because an operator may have dropped one to free disk space.
        var required = sql.InRecovery ? wanted.Keys.Union(absentMemberSlots) : wanted.Keys;
        changes.AddRange(
            required.Where(name => !present.ContainsKey(name)).Select(name => new SlotChange.CreatePhysical(name))
        );
        foreach (var (name, wantedSlot) in wanted)
        {
            if (!present.TryGetValue(name, out var slot) || wantedSlot.IsConsumerDownstream)
            {
                continue;
            }

            if (slot.IsPhysical && CanAdvance(slot) && wantedSlot.ConsumedLsn > slot.Restart)
            {
                changes.Add(new SlotChange.Advance(name, wantedSlot.ConsumedLsn));
            }
        }

        return changes.ToImmutable();
    }

    /// <summary>
    /// Returns the idle slots of other programs that may be dropped if they endanger the server. It does not include a
    /// slot that the settings protect, a failover slot of the primary, or its logical slots if <c>slots</c> has none.
    /// </summary>
    public static IEnumerable<SlotReading> GetExpendableForeignSlots(NodeView view)
    {
        var mayDrop = CanChangeSlots(view) && !FailsafePolicy.UsesFailsafeSlotPositions(view);
        return mayDrop && view.Sql() is { } sql && view.Cluster is { } cluster
            ? GetObsolete(view, sql, cluster).Where(slot => IsForeign(view, cluster, slot))
            : [];
    }

    /// <summary>Returns the idle slots that the cluster does not need, including those of other programs.</summary>
    private static IEnumerable<SlotReading> GetObsolete(NodeView view, SqlReading.Answered sql, ClusterState cluster)
    {
        var wanted = WantedSlots.GetPhysical(view, sql, cluster);
        var absentMemberSlots = WantedSlots.GetRetainedNames(view, sql, cluster);
        var physical = sql.Slots.Where(slot => slot.IsPhysical && !slot.Active && slot.Name != view.Self.ToSlotName());
        return sql.Slots.Where(slot => IsObsoleteLogical(view, sql, cluster, slot)).Concat(physical.Where(IsObsolete));

        bool IsObsolete(SlotReading slot)
        {
            if (wanted.TryGetValue(slot.Name, out var wantedSlot))
            {
                return IsAbandoned(view, sql, wantedSlot, slot) || (slot.IsLost && CanDrop(view, cluster, slot));
            }

            return (slot.IsLost || !absentMemberSlots.Contains(slot.Name)) && CanDrop(view, cluster, slot);
        }
    }

    /// <summary>Returns whether the slot is another program's, and not just left over from a leader change.</summary>
    private static bool IsForeign(NodeView view, ClusterState cluster, SlotReading slot)
    {
        var isLeftover =
            (slot.BlocksSynchronization && view.IsLeaderRunningPrimary())
            || view.State.Housekeeping.UnmanagedSlots.IsAbandonedLeftover(view, slot);
        return !isLeftover && !OwnSlots.Contains(view, cluster, slot);
    }

    /// <summary>
    /// Returns the slot changes during a DCS outage. The membership is unknown then, so slots are only advanced, using
    /// the positions that the members exchange in failsafe mode. If slots were not advanced, a long outage would fill
    /// the disks.
    /// </summary>
    private static ImmutableArray<SlotChange> GetChangesWithoutDcs(NodeView view, SqlReading.Answered sql)
    {
        if (view.State.Failsafe.SlotPositions.IsEmpty || view.State.Dcs.LastWithLeader is not { } lastCluster)
        {
            return [];
        }

        var wanted = WantedSlots.GetPhysical(view, sql, lastCluster);
        return
        [
            .. from slot in sql.Slots
            where slot.IsPhysical && CanAdvance(slot) && slot.Restart.IsKnown
            where wanted.GetValueOrDefault(slot.Name) is { IsConsumerDownstream: false }
            let to = SlotPositions.LimitToLocalWal(sql, view.State.Failsafe.SlotPositions.GetValueOrDefault(slot.Name))
            where to > slot.Restart
            select new SlotChange.Advance(slot.Name, to),
        ];
    }

    /// <summary>
    /// Returns whether the slot's consumer has moved to another server and left the slot in a state that advancing
    /// cannot fix. With <c>hot_standby_feedback</c>, a leftover <c>xmin</c> would block VACUUM in the whole cluster
    /// forever.
    /// </summary>
    private static bool IsAbandoned(NodeView view, SqlReading.Answered sql, WantedSlot wantedSlot, SlotReading slot) =>
        !wantedSlot.IsConsumerDownstream
        && (slot.HasXmin ? view.HasOtherLeader() || !sql.InRecovery : !slot.Restart.IsKnown);

    /// <summary>
    /// Returns whether a logical slot is obsolete because it is invalidated, does not match the <c>slots</c>
    /// setting, is abandoned on a standby, or blocks PostgreSQL's own synchronization of failover slots.
    /// </summary>
    private static bool IsObsoleteLogical(
        NodeView view,
        SqlReading.Answered sql,
        ClusterState cluster,
        SlotReading slot
    )
    {
        var isInUse = slot.Active || (slot.IsForTableCopy && !sql.InRecovery);
        if (slot.IsPhysical || isInUse || view.IsPaused())
        {
            return false;
        }

        if (slot.BlocksSynchronization && view.IsLeaderRunningPrimary())
        {
            // Even an ignored slot must be replaced by the copy of the primary's slot, or no slot is synchronized.
            return CanDrop(view, cluster, slot) || cluster.LeaderMember?.Slots.Contains(slot.Name) == true;
        }

        // If no logical slot is configured, the operator manages logical slots by hand.
        var managesLogicalSlots = view.Settings.PermanentSlots.Any(wanted => !wanted.IsPhysical);
        var isWanted =
            slot.IsFailover || (!slot.IsLost && WantedSlots.GetLogical(view, sql, cluster).Any(slot.Matches));
        var isAbandoned = view.State.Housekeeping.UnmanagedSlots.IsAbandoned(view, slot);
        return CanDrop(view, cluster, slot) && (isAbandoned || (managesLogicalSlots && !isWanted));
    }

    private static bool CanAdvance(SlotReading slot) => !slot.Active && !slot.IsLost && !slot.HasXmin;

    private static bool CanDrop(NodeView view, ClusterState cluster, SlotReading slot) =>
        !view.IsPaused() && cluster.Leader is not null && !view.Settings.IgnoredSlots.Any(slot.MatchesPattern);
}
