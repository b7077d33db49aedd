using HaAgent.Core.Reasons;

namespace HaAgent.Core.Rules.Election;

/// <summary>What decides between candidates with the same WAL. The greatest <see cref="Key"/> wins.</summary>
/// <remarks>The order is total, so candidates that have the same information never wait for each other.</remarks>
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
}
