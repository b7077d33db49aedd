using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;

namespace HaAgent.Core.Upkeep;

/// <summary>
/// Creates the physical slots that this server needs, advances those whose consumers stream from other servers, and
/// drops obsolete slots.
/// </summary>
/// <remarks>
/// An inactive slot retains WAL and old row versions until it is advanced or dropped. <see cref="LogicalSlotKeeper"/>
/// creates and advances logical slots, because that can take long.
/// </remarks>
internal static class SlotsDuty
{
    private static readonly TimeSpan MinChangeInterval = TimeSpan.FromSeconds(1);

    public static Duty? Due(NodeView v)
    {
        if (!MayChange(v) || v.Sql() is not { } sql)
        {
            return null;
        }

        // A primary creates the slot for a new member right away. Other changes wait for the next tick.
        var isTime = MemberRecordDuty.IsTime(v, v.State.UpkeepDone.SlotsChangedAt);
        if (!isTime && (sql.InRecovery || v.At < (v.State.UpkeepDone.SlotsChangedAt ?? default) + MinChangeInterval))
        {
            return null;
        }

        var changes =
            v.Cluster is { } cluster && !FailsafeView.GoesByMembers(v)
                ? Changes(v, sql, cluster)
                : WithoutStore(v, sql);
        return changes.Any(change => isTime || change is SlotChange.CreatePhysical)
            ? new Duty.ChangeSlots(changes)
            : null;
    }

    /// <summary>Whether slots are enabled and no job, fence or switchover is using the server.</summary>
    public static bool MayChange(NodeView v) =>
        v.Settings.UseSlots && v.Job is null && !v.State.Server.IsBeingFenced && v.State.Operation is not Switchover;

    /// <summary>
    /// On the leader, returns the member slots to retain: those of members seen within <c>member_slots_ttl</c>, with
    /// the time last seen. The list is published in <c>/status</c>, where the next leader picks it up.
    /// </summary>
    public static ImmutableSortedDictionary<string, Instant> Retained(NodeView v)
    {
        if (!v.HasLease())
        {
            return ImmutableSortedDictionary<string, Instant>.Empty;
        }

        var retained = v.State.UpkeepDone.RetainedSlots;
        if (v.Cluster is not { } cluster)
        {
            return retained;
        }

        if (retained.IsEmpty)
        {
            retained = retained.SetItems(cluster.Status.RetainSlots.Select(name => KeyValuePair.Create(name, v.At)));
        }

        // A key that was never readable may belong to no server, and its slot would retain WAL forever.
        var members = cluster.Members.Where(member => member is not { IsUnreadable: true, ConnUrl: null });
        var present = members
            .Where(member => !member.Tags.NoStream)
            .Select(member => member.Name.SlotName())
            // permanent slots are kept anyway
            .Except(v.Settings.PermanentSlots.Where(slot => slot.IsPhysical).Select(slot => slot.Name));
        retained = retained.SetItems(present.Select(name => KeyValuePair.Create(name, v.At)));
        return retained.RemoveRange(
            retained.Where(entry => entry.Value + v.Settings.MemberSlotsTtl <= v.At).Select(entry => entry.Key)
        );
    }

    /// <summary>
    /// Returns the slot changes for the local server. A slot that must be recreated is dropped first.
    /// </summary>
    public static ImmutableArray<SlotChange> Changes(NodeView v, SqlReading.Answered sql, ClusterState cluster)
    {
        var wanted = WantedSlots.Physical(v, sql, cluster);
        var absent = WantedSlots.Absent(v, sql, cluster);
        var present = sql.Slots.Where(slot => slot.IsPhysical).ToDictionary(slot => slot.Name);
        var dropped = present.Values.Where(slot => !slot.Active && slot.Name != v.Self.SlotName() && IsObsolete(slot));
        var changes = ImmutableArray.CreateBuilder<SlotChange>();
        changes.AddRange(
            sql.Slots.Where(slot => IsUselessLogical(v, sql, cluster, slot))
                .Select(slot => new SlotChange.Drop(slot.Name))
        );
        foreach (var slot in dropped.ToArray())
        {
            changes.Add(new SlotChange.Drop(slot.Name));
            present.Remove(slot.Name);
        }

        // Replicas also keep slots for absent members, in case they are promoted. The primary does not recreate such
        // slots, because an operator may have dropped one to free disk space.
        var missing = sql.InRecovery ? wanted.Keys.Union(absent) : wanted.Keys;
        changes.AddRange(
            missing.Where(name => !present.ContainsKey(name)).Select(name => new SlotChange.CreatePhysical(name))
        );
        foreach (var (name, user) in wanted)
        {
            if (
                present.TryGetValue(name, out var slot)
                && slot is { Active: false, IsLost: false, HasXmin: false }
                && !user.IsUsedHere
                && user.Passed > slot.Restart
            )
            {
                changes.Add(new SlotChange.Advance(name, user.Passed));
            }
        }

        return changes.ToImmutable();

        bool IsObsolete(SlotReading slot)
        {
            if (wanted.TryGetValue(slot.Name, out var consumer))
            {
                return KeepsForNobody(v, sql, consumer, slot) || (slot.IsLost && MayDrop(v, cluster, slot));
            }

            return (slot.IsLost || !absent.Contains(slot.Name)) && MayDrop(v, cluster, slot);
        }
    }

    /// <summary>
    /// During a DCS outage the membership is unknown, so slots are only advanced. In failsafe mode the members exchange
    /// their positions for this purpose; otherwise a long outage would fill their disks.
    /// </summary>
    private static ImmutableArray<SlotChange> WithoutStore(NodeView v, SqlReading.Answered sql)
    {
        if (v.State.Failsafe.Passed.IsEmpty || v.State.Store.LastLed is not { } last)
        {
            return [];
        }

        var wanted = WantedSlots.Physical(v, sql, last);
        return
        [
            .. from slot in sql.Slots
            where
                slot is { IsPhysical: true, Active: false, IsLost: false, HasXmin: false, Restart.IsKnown: true }
                && wanted.GetValueOrDefault(slot.Name) is { IsUsedHere: false }
            let to = SlotPositions.Here(sql, v.State.Failsafe.Passed.GetValueOrDefault(slot.Name))
            where to > slot.Restart
            select new SlotChange.Advance(slot.Name, to),
        ];
    }

    /// <summary>
    /// Whether the slot's consumer has moved to another server and left the slot in a state that advancing cannot fix.
    /// With <c>hot_standby_feedback</c>, a leftover <c>xmin</c> would block VACUUM in the whole cluster forever.
    /// </summary>
    private static bool KeepsForNobody(NodeView v, SqlReading.Answered sql, WantedSlot user, SlotReading slot) =>
        !user.IsUsedHere && (slot.HasXmin ? v.LeaderIsAnother() || !sql.InRecovery : !slot.Restart.IsKnown);

    /// <summary>
    /// Whether a logical slot is invalidated, differs from its configuration, or blocks slot synchronization.
    /// </summary>
    private static bool IsUselessLogical(NodeView v, SqlReading.Answered sql, ClusterState cluster, SlotReading slot)
    {
        if (slot.IsPhysical || slot.Active || !MayDrop(v, cluster, slot))
        {
            return false;
        }

        if (slot.IsFailover)
        {
            return slot.BlocksSynchronization && v.LeaderIsAnother();
        }

        // If no logical slot is configured, the operator manages logical slots by hand.
        var managesLogicalSlots = v.Settings.PermanentSlots.Any(wanted => !wanted.IsPhysical);
        return managesLogicalSlots && (slot.IsLost || !WantedSlots.Logical(v, sql, cluster).Any(slot.Is));
    }

    private static bool MayDrop(NodeView v, ClusterState cluster, SlotReading slot) =>
        !v.Paused() && cluster.Leader is not null && !v.Settings.KeptSlots.Any(slot.Fits);
}
