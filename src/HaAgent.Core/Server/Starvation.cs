using HaAgent.Core.Model;

namespace HaAgent.Core.Server;

/// <summary>Records that a replica is behind the leader and is not receiving any WAL.</summary>
/// <param name="Position">The replica's LSN, which has not changed since <see cref="Since"/>.</param>
public sealed record Starvation(Instant Since, Lsn Position)
{
    /// <summary>Updates the stall from a new probe.</summary>
    /// <param name="leader">The leader's published LSN; unknown if there is no leader to stream from.</param>
    /// <returns>Null unless the replica is known to be behind.</returns>
    internal static Starvation? After(Starvation? before, Instant at, Lsn position, Lsn leader)
    {
        if (!position.IsKnown || !leader.IsKnown || position >= leader)
        {
            return null;
        }

        return before?.Position == position ? before : new Starvation(at, position);
    }
}
