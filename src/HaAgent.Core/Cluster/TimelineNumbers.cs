using HaAgent.Core.Model;

namespace HaAgent.Core.Cluster;

/// <summary>Which timeline numbers the cluster has used: a key of this product's own, which Patroni neither reads nor writes.</summary>
/// <remarks>
/// PostgreSQL gives a promoted server the first number of which it has no history file. A server that never heard of the last leader would
/// take that leader's number again, and nothing could tell the two timelines apart. docs/adr/0015.
/// </remarks>
/// <param name="Highest">No server has used a higher number, as far as is known. It may be reserved for a promotion that never came.</param>
/// <param name="Current">The timeline of the last leader that wrote this; unknown if none did.</param>
/// <param name="Leader">Who led on it.</param>
/// <param name="Parent">The timeline that <paramref name="Current"/> began from, and where it left it; unknown for the first of a cluster.</param>
public sealed record TimelineNumbers(
    Timeline Highest,
    Timeline Current,
    NodeName Leader,
    WalPosition Parent,
    DcsVersion Version
)
{
    public static readonly TimelineNumbers None = new(default, default, NodeName.Nobody, default, DcsVersion.Absent);

    /// <summary>This was written for the timeline that the history's last line led to. A leader of another kind may have gone on since.</summary>
    public bool Continues(HistoryLine last) =>
        Current > Parent.Timeline
        && Parent == new WalPosition(last.ParentTimeline, last.SwitchPoint)
        && (last.NewLeader is null || last.NewLeader == Leader.Value); // two may have been promoted at one position
}
