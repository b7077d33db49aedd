using HaAgent.Core.Model;

namespace HaAgent.Core.Server;

/// <summary>The leader has more WAL than this replica, and nothing of it has arrived.</summary>
/// <param name="Position">Where the replica has stood all the time.</param>
public sealed record Starvation(Instant Since, Lsn Position)
{
    /// <param name="leader">What the leader has published; unknown: there is nobody to get WAL from.</param>
    /// <returns>Null: nothing is known to be missing.</returns>
    internal static Starvation? After(Starvation? before, Instant at, Lsn position, Lsn leader) =>
        !position.IsKnown || !leader.IsKnown || position >= leader ? null
        : before?.Position == position ? before
        : new(at, position);
}
