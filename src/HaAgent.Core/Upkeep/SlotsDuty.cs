using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;

namespace HaAgent.Core.Upkeep;

/// <summary>Makes the physical slots that are wanted here, moves those that nobody else moves, and drops what nobody wants.</summary>
/// <remarks>
/// A slot that nobody uses keeps WAL, and old row versions too, until somebody moves it or drops it. What is done to logical slots may take long:
/// <see cref="LogicalSlotKeeper"/> does that.
/// </remarks>
internal static class SlotsDuty
{
    public static Duty? Due(NodeView v)
    {
        if (!MayChange(v) || v.Sql() is not { } sql)
        {
            return null;
        }

        // On a primary at once when a member comes or goes; the rest once a cycle.
        var isTime = MemberRecordDuty.IsTime(v, v.State.UpkeepDone.SlotsChangedAt);
        if (
            !isTime
            && (sql.InRecovery || v.At < (v.State.UpkeepDone.SlotsChangedAt ?? default) + TimeSpan.FromSeconds(1))
        )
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

    /// <summary>Nothing is under way that the server is needed for.</summary>
    public static bool MayChange(NodeView v) =>
        v.Settings.UseSlots && v.Job is null && !v.State.Server.IsBeingFenced && v.State.Operation is not Switchover;

    /// <summary>
    /// The leader's list of names whose slot is kept although the member may be gone: seen in the last <c>member_slots_ttl</c>. The others
    /// read it in <c>/status</c>, and take it over from there when they lead.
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

        // A key that was never readable may belong to no server, and its slot would then keep WAL for ever.
        var members = cluster.Members.Where(member => member is not { IsUnreadable: true, ConnUrl: null });
        var present = members
            .Where(member => !member.Tags.NoStream)
            .Select(member => member.Name.SlotName())
            .Except(v.Settings.PermanentSlots.Where(slot => slot.IsPhysical).Select(slot => slot.Name)); // they stay by themselves
        retained = retained.SetItems(present.Select(name => KeyValuePair.Create(name, v.At)));
        return retained.RemoveRange(
            retained.Where(entry => entry.Value + v.Settings.MemberSlotsTtl <= v.At).Select(entry => entry.Key)
        );
    }

    /// <summary>What brings the slots of the local server in line; one that is to be made anew is dropped first.</summary>
    public static ImmutableArray<SlotChange> Changes(NodeView v, SqlReading.Answered sql, ClusterState cluster)
    {
        var wanted = WantedSlots.Physical(v, sql, cluster);
        var absent = WantedSlots.Absent(v, sql, cluster);
        var present = sql.Slots.Where(slot => slot.IsPhysical).ToDictionary(slot => slot.Name);
        var dropped = present.Values.Where(slot =>
            !slot.Active
            && slot.Name != v.Self.SlotName()
            && (
                wanted.TryGetValue(slot.Name, out var user)
                    ? KeepsForNobody(v, sql, user, slot) || (slot.IsLost && MayDrop(v, cluster, slot))
                    : (slot.IsLost || !absent.Contains(slot.Name)) && MayDrop(v, cluster, slot)
            )
        );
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

        // Whoever leads next is to have the slots of absent members too. The primary does not make them again: an operator who has dropped
        // one there needs the disk.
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
    }

    /// <summary>Nobody can tell who comes or goes. In failsafe mode the members tell each other how far they are: else each outage would fill their disks.</summary>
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
    /// Its user streamed from here and does so no more. What the slot still holds back would stay for ever: with
    /// <c>hot_standby_feedback</c>, row versions that no VACUUM of the whole cluster may remove.
    /// </summary>
    private static bool KeepsForNobody(NodeView v, SqlReading.Answered sql, WantedSlot user, SlotReading slot) =>
        !user.IsUsedHere && (slot.HasXmin ? v.LeaderIsAnother() || !sql.InRecovery : !slot.Restart.IsKnown);

    /// <summary>
    /// A logical slot that is not as <c>slots</c> describes it, or that no subscriber can use any more. Where the operator lists no logical slots, they are
    /// his own affair.
    /// </summary>
    private static bool IsUselessLogical(NodeView v, SqlReading.Answered sql, ClusterState cluster, SlotReading slot) =>
        !slot.IsPhysical
        && !slot.Active
        && MayDrop(v, cluster, slot)
        && (
            slot.IsFailover
                ? slot.BlocksSynchronization && v.LeaderIsAnother()
                : v.Settings.PermanentSlots.Any(wanted => !wanted.IsPhysical)
                    && (slot.IsLost || !WantedSlots.Logical(v, sql, cluster).Any(slot.Is))
        );

    private static bool MayDrop(NodeView v, ClusterState cluster, SlotReading slot) =>
        !v.Paused() && cluster.Leader is not null && !v.Settings.KeptSlots.Any(slot.Fits);
}
