using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Rules;

/// <summary>PostgreSQL runs here in recovery: promote it, have it follow the leader, or race for the key when nobody leads.</summary>
internal static class RunningReplica
{
    public static readonly ImmutableArray<Rule> Rules =
    [
        .. Promotion.Rules,
        new("R25", v => v.StoreIsSilent() ? new Wait(ReasonId.StoreSilent) : null),
        // Ready, and nothing else: a job begun now would be in the way of taking over.
        Rule.Automatic("R30", v =>
            v.LeaderIsAnother() && v.RequestNamesMe() && !v.HasLeftHistory()
                ? new Wait(new(ReasonId.AwaitingHandOver, new() { Node = v.LeaderName() }))
                : null
        ),
        .. Repair.OfRunningReplica,
        Rule.Automatic("R33", v =>
            v.HasLeftHistory() && v.HasNewerHistory()
                ? new Wait(new(ReasonId.NewerHistoryKept, new() { MyTimeline = v.Timeline() }))
                : null
        ),
        Rule.Automatic("R34", v =>
            v.LeaderIsAnother() && v.HasLeftHistory()
                ? new Wait(
                    new(
                        Repair.IsAllowed(v) ? ReasonId.RewindNeeded : ReasonId.DivergedAndLeft,
                        new() { Node = v.LeaderName(), MyTimeline = v.Timeline() }
                    )
                )
                : null
        ),
        Rule.Automatic("R36", v =>
            !WantedSlots.ToCopy(v).IsEmpty && SyncRelease.Until(v) is { } until
                ? new Wait(ReasonId.AwaitsSyncRelease, until)
                : null
        ),
        // PostgreSQL reads them only when it starts.
        Rule.Automatic("R38", v =>
            WantedSlots.ToCopy(v) is { IsEmpty: false } slots && v.LeaderUpstream() is { } leader
                ? Begin.Repair(
                    v,
                    new JobSpec.CopySlots(leader, slots),
                    new(
                        ReasonId.LogicalSlotsMissing,
                        new() { Text = string.Join(", ", slots.Select(slot => slot.Name)) }
                    )
                )
                : null
        ),
        new("R40", v =>
            v.LeaderIsAnother()
                ? new Wait(
                    new(
                        v.Paused() || v.Upstream() is not null ? ReasonId.Following : ReasonId.FollowingNobody,
                        new() { Node = v.LeaderName() }
                    )
                )
                : null
        ),
        .. Race.Rules,
    ];
}
