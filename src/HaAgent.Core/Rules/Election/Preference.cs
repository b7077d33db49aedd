using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Election;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Election;

/// <summary>What decides between candidates with the same WAL. The greatest <see cref="Key"/> wins.</summary>
/// <remarks>
/// This is the only definition of a better candidate: the election, the handover after a crash and the switchover all
/// use it. The order is total, so candidates that have the same information never wait for each other.
/// </remarks>
/// <param name="SlotCopies">0 with a copy of each logical slot, and less for each missing one.</param>
internal readonly record struct Preference(
    bool CanWrite,
    bool IsReplaying,
    bool IsInSite,
    int Priority,
    int SlotCopies,
    bool HasLittleToReplay
)
{
    public (bool, bool, bool, int, int, bool) Key =>
        (CanWrite, IsReplaying, IsInSite, Priority, SlotCopies, HasLittleToReplay);

    /// <summary>The order in which a leader chooses the candidate of a switchover.</summary>
    /// <remarks>
    /// It differs from an election in two ways. The slots come first, because a planned change must not lose one. The
    /// WAL position only breaks a tie, because the leader waits until the chosen member has all WAL.
    /// </remarks>
    public (int, (bool, bool, bool, int, int, bool)) SwitchoverKey => (SlotCopies, Key);

    /// <summary>Returns the preference for this node.</summary>
    public static Preference OfSelf(NodeView view, SqlReading.Answered sql) =>
        new(
            CanWrite: !view.State.WriteHealth.HasFault,
            IsReplaying: !sql.ReplayPaused,
            Candidates.IsInPreferredSite(view, view.Self),
            view.Settings.Tags.FailoverPriority,
            SlotCopies: -Election.SlotCopies.GetOwnRank(view),
            IsNearlyReplayed(sql.Position, sql.Replayed)
        );

    /// <summary>Returns the preference for another member.</summary>
    public static Preference Of(NodeView view, NodeName name, PeerResponse.Answered peer) =>
        new(
            CanWrite: !peer.HasWriteFault,
            IsReplaying: !peer.ReplayPaused,
            Candidates.IsInPreferredSite(view, name),
            peer.Tags.FailoverPriority,
            SlotCopies: -Election.SlotCopies.GetRequired(view).Rank(name),
            IsNearlyReplayed(peer.Position, peer.Replayed)
        );

    /// <summary>Returns the reason for which a candidate with a lesser key yields to this one.</summary>
    public ReasonId GetAdvantageOver(Preference lesser) =>
        this switch
        {
            _ when CanWrite != lesser.CanWrite => ReasonId.PeerIsHealthier,
            _ when IsReplaying != lesser.IsReplaying => ReasonId.ReplayPaused,
            _ when IsInSite != lesser.IsInSite => ReasonId.PeerIsInPreferredSite,
            _ when Priority != lesser.Priority => ReasonId.PeerHasHigherPriority,
            _ when SlotCopies != lesser.SlotCopies => ReasonId.PeerHasMoreSlots,
            _ => ReasonId.PeerHasLessToReplay,
        };

    /// <summary>A promotion must first replay all received WAL.</summary>
    private static bool IsNearlyReplayed(Lsn position, Lsn replayed) =>
        replayed.IsKnown && position.AheadOf(replayed) <= CrashedWal.RedoPerSecond;
}
