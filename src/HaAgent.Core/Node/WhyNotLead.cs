using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Node;

/// <summary>Why a node must not lead. One answer for the race, for a node that has won the key, and for what its tags tell the others.</summary>
internal static class WhyNotLead
{
    /// <summary>What holds until somebody does something about it; null: nothing does.</summary>
    public static Reason? Barred(NodeView v) => Barred(v.State, v.Settings, v.Guard);

    /// <inheritdoc cref="Barred(NodeView)"/>
    public static Reason? Barred(NodeState state, HaSettings settings, GuardReading guard)
    {
        if (state.Lineage.State is RewindState.Needed or RewindState.Failed)
        {
            return ReasonId.RewindNeeded;
        }

        var dangerous = settings
            .Unsupported.Where(setting => setting.EndangersCommits)
            .Select(setting => setting.Name)
            .ToList();
        return dangerous.Count > 0
                ? new Reason(ReasonId.UnsupportedSettings, new() { Text = string.Join(", ", dangerous) })
            : settings.Standby is null && guard.WatchdogProblem is { } problem
                ? new Reason(ReasonId.WatchdogUnusable, new() { Text = problem })
            : state.Failsafe.IsUnlisted ? ReasonId.NotInFailsafe // before the tag, which tells the others of it
            : settings.Tags.NoFailover ? ReasonId.NotAllowed
            : null;
    }

    /// <summary>What keeps a node from taking the key at this moment, also one that an operator has named; null: nothing does.</summary>
    public static Reason? Now(NodeView v) =>
        Barred(v) is { } barred ? barred
        : FailsafeView.WhyBound(v) is { } bound ? bound
        : !v.Position().IsKnown ? ReasonId.PositionUnknown
        : v.RequestNamesMe() && v.Request() is { IsSwitchover: true } && SyncElection.MayLackCommits(v)
            ? ReasonId.NotSynchronous
        : v.At < v.State.Leadership.HoldBackUntil && !v.RequestNamesMe() ? HeldBack(v.State.Leadership.HoldBackUntil)
        : !v.RenewalDue() ? HeldBack(v.State.Leadership.RenewAt) // the last try was refused a moment ago
        : null;

    /// <summary>What keeps a node from it that has to be fit by itself, as nobody has named it; null: nothing does.</summary>
    /// <param name="v">The store has answered.</param>
    public static Reason? Unasked(NodeView v)
    {
        if (SyncElection.MayLackCommits(v))
        {
            return ReasonId.NotSynchronous;
        }

        // In a standby cluster the last leader may have had more, which was rewound since.
        var (optime, clusterTimeline) = (
            v.Settings.Standby is null ? v.Cluster!.Status.Optime : Lsn.Unknown,
            v.Cluster!.ClusterTimeline
        );
        if (optime.IsKnown && optime.AheadOf(v.Position()) > v.Settings.MaximumLagOnFailover)
        {
            return new(
                ReasonId.LagTooLarge,
                new()
                {
                    Mine = v.Position(),
                    Theirs = optime,
                    Bound = v.Settings.MaximumLagOnFailover,
                }
            );
        }

        return v.Settings.CheckTimeline && (!v.Timeline().IsKnown || v.Timeline() < clusterTimeline)
            ? new(ReasonId.TimelineBehind, new() { MyTimeline = v.Timeline(), TheirTimeline = clusterTimeline })
            : null;
    }

    private static Reason HeldBack(Instant until) => new(ReasonId.HeldBack, new() { At = until });
}
