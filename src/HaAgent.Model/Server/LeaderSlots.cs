using System.Collections.Immutable;

namespace HaAgent.Model.Server;

/// <summary>What the primary reports about the logical slots that this replica should have copies of.</summary>
/// <param name="Error">Why the primary could not be queried; empty on success.</param>
/// <param name="Slots">
/// The slots that exist on the primary and match their definition in the <c>slots</c> setting.
/// </param>
/// <param name="FeedbackCatalogXmin">
/// The <c>catalog_xmin</c> that the primary holds for this replica; null if <c>hot_standby_feedback</c> is off or the
/// feedback has not reached the primary yet.
/// </param>
public sealed record LeaderSlots(string Error, ImmutableArray<LeaderSlot> Slots, uint? FeedbackCatalogXmin)
{
    public static LeaderSlots Unknown(string error) => new(error, [], null);
}

/// <summary>One logical slot on the primary.</summary>
/// <param name="CatalogXmin">The oldest transaction whose system catalog rows the slot needs.</param>
/// <param name="UnusableReason">
/// Why a fresh copy of the slot would be unusable on this replica; empty if it would be usable.
/// </param>
public sealed record LeaderSlot(string Name, uint CatalogXmin, string UnusableReason);
