using System.Collections.Immutable;
using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster;

/// <summary>
/// The key <c>/haagent/pooler_pause</c>. A leader writes it before it pauses connection poolers, so that other
/// processes can resume them if its agent fails.
/// </summary>
/// <param name="Id">Distinguishes this pause from all others.</param>
/// <param name="Leader">The member whose primary is about to stop.</param>
/// <param name="StartedAt">When the pause began, on that member's wall clock.</param>
/// <param name="Limit">The time after which the poolers must be resumed, even if no primary accepts writes.</param>
/// <param name="Poolers">The poolers that have not been resumed yet.</param>
public sealed record PoolerPause(
    string Id,
    NodeName Leader,
    DateTimeOffset StartedAt,
    TimeSpan Limit,
    ImmutableArray<PausedPooler> Poolers
)
{
    /// <summary>Returns the entry of a pooler, or null if the pooler is not listed.</summary>
    public PausedPooler? Find(string address) => Poolers.FirstOrDefault(pooler => pooler.Address == address);
}

/// <summary>The databases that a leader has paused in one pooler.</summary>
/// <param name="Address">The pooler's <c>HOST:PORT</c>.</param>
public sealed record PausedPooler(string Address, ImmutableArray<string> Databases);
