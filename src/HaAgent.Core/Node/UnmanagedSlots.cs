using System.Collections.Immutable;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Core.Node;

/// <summary>
/// Tracks whether consumers use those slots that neither the agent nor PostgreSQL advances. An unused slot retains WAL
/// and dead rows. On a standby with <c>hot_standby_feedback</c>, it also retains dead rows on the primary.
/// </summary>
internal sealed class UnmanagedSlots
{
    public static readonly UnmanagedSlots None = new([], inRecovery: false);

    /// <summary>The first version in which a consumer can use a logical slot of a standby.</summary>
    private const int FirstVersionWithStandbyDecoding = 160000;

    /// <summary>How long a consumer has to reconnect to a primary, or to a former one.</summary>
    private static readonly TimeSpan ReconnectTimeout = TimeSpan.FromSeconds(20);

    /// <summary>How long a standby's slot that is not left over may be unused without a report.</summary>
    private static readonly TimeSpan ReportDelay = TimeSpan.FromMinutes(10);

    /// <summary>How long a slot counts as in use without its consumer, which may be restarting or polling.</summary>
    private static readonly TimeSpan InUseDuration = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan MaxIdleTime = TimeSpan.FromHours(1);

    private readonly ImmutableDictionary<string, Usage> _slots;
    private readonly bool _inRecovery;

    private UnmanagedSlots(ImmutableDictionary<string, Usage> slots, bool inRecovery)
    {
        _slots = slots;
        _inRecovery = inRecovery;
    }

    /// <summary>Returns the state after the latest probe.</summary>
    public UnmanagedSlots Observe(NodeView view)
    {
        if (view.Sql() is not { } sql || view.Cluster is not { } cluster)
        {
            return this;
        }

        // A slot's use on the primary says nothing about its use on the standby that this server has become.
        var previous = sql.InRecovery == _inRecovery ? this : new([], sql.InRecovery);
        var memberSlots = cluster.GetMemberSlotNames().ToHashSet();
        var slots = sql.Slots.Where(slot => !memberSlots.Contains(slot.Name) && !IsCopy(view, slot));
        return new(
            slots.ToImmutableDictionary(slot => slot.Name, slot => previous.GetUsage(view, slot)),
            sql.InRecovery
        );
    }

    /// <summary>Returns whether the slot should be reported because it seems to have no consumer.</summary>
    public bool IsUnused(NodeView view, SlotReading slot)
    {
        if (slot.IsLost || !slot.Restart.IsKnown)
        {
            return false;
        }

        if (_inRecovery)
        {
            return GetIdleTime(view, slot) > (IsLeftOver(view, slot) ? TimeSpan.Zero : ReportDelay);
        }

        var isLeftToOperator = !view.Settings.UseSlots || view.Settings.IgnoredSlots.Any(slot.MatchesPattern);
        return !isLeftToOperator && !slot.IsForTableCopy && GetIdleTime(view, slot) >= ReconnectTimeout;
    }

    /// <summary>Returns whether a standby's slot has been unused for so long that its consumer seems gone.</summary>
    public bool IsAbandoned(NodeView view, SlotReading slot)
    {
        var isUrgent = IsLeftOver(view, slot) || slot.Name == view.State.Housekeeping.OversizedSlot;
        return _inRecovery && GetIdleTime(view, slot) >= (isUrgent ? ReconnectTimeout : MaxIdleTime);
    }

    /// <summary>
    /// Returns whether a standby's logical slot is abandoned, and comes from a primary. Any other one belongs to a
    /// program that decodes on this standby.
    /// </summary>
    public bool IsAbandonedLeftover(NodeView view, SlotReading slot)
    {
        var canDecodeHere = view.Postgres.ServerVersion is 0 or >= FirstVersionWithStandbyDecoding;
        var comesFromPrimary = IsLeftOver(view, slot) || slot.IsFailover || !canDecodeHere;
        return !slot.IsPhysical && comesFromPrimary && IsAbandoned(view, slot);
    }

    /// <summary>Returns the primary's logical slots that have a consumer, or have recently had one.</summary>
    public ImmutableArray<PermanentSlot> GetLogicalSlotsInUse(NodeView view) =>
        [
            .. _slots
                .Values.Where(usage => !_inRecovery && usage.HadConsumer && view.At < usage.IdleSince + InUseDuration)
                .Select(usage => usage.Slot)
                .Where(slot => slot is { IsPhysical: false, IsLost: false, IsForTableCopy: false })
                .Select(slot => new PermanentSlot(slot.Name, slot.Database, slot.Plugin))
                .OrderBy(slot => slot.Name, StringComparer.Ordinal),
        ];

    private static bool IsCopy(NodeView view, SlotReading slot) =>
        slot.IsFailover
            ? slot.IsSynchronized
            : view.Settings.UseSlots && view.Settings.PermanentSlots.Any(slot.Matches);

    /// <summary>The member key outlasts a restart of the agent.</summary>
    private static bool WasPublishedAsInUse(NodeView view, SlotReading slot) =>
        view.Cluster?.FindMember(view.Self)?.SlotsInUse.Any(slot.Matches) == true;

    private Usage GetUsage(NodeView view, SlotReading slot)
    {
        // A logical slot is active, and has no position, while it is being created. That is not a consumer.
        var last = _slots.GetValueOrDefault(slot.Name) is { Slot.Position.IsKnown: true } known
            ? known
            : new(slot, view.At, HadConsumer: this == None && WasPublishedAsInUse(view, slot));
        if (slot.Position.IsKnown && (slot.Active || slot.Position != last.Slot.Position))
        {
            return new(slot, view.At, HadConsumer: true);
        }

        // Until another member leads, this server may become the primary again, and the consumer would return.
        var mayBecomePrimary = _inRecovery && !view.HasOtherLeader() && !view.IsStandbyLeader();
        return new(slot, mayBecomePrimary ? view.At : last.IdleSince, last.HadConsumer);
    }

    /// <summary>
    /// Returns how long the slot has been unused. It is zero for a slot that is not tracked, and while the DCS is
    /// unavailable and the use is not observed, so that such a slot is neither reported nor dropped.
    /// </summary>
    private TimeSpan GetIdleTime(NodeView view, SlotReading slot) =>
        view.Cluster is not null && _slots.TryGetValue(slot.Name, out var usage)
            ? view.At - usage.IdleSince
            : TimeSpan.Zero;

    /// <summary>Returns whether the slot predates the last promotion and has had no consumer on the standby.</summary>
    private bool IsLeftOver(NodeView view, SlotReading slot) =>
        _slots.GetValueOrDefault(slot.Name) is { HadConsumer: false }
        && view.Cluster?.History is [.., var last]
        && slot.Position <= last.SwitchPoint;

    private sealed record Usage(SlotReading Slot, Instant IdleSince, bool HadConsumer);
}
