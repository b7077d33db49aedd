using HaAgent.Model.Values;

namespace HaAgent.Core.State.Server;

/// <summary>A period during which a replica is behind the leader and receives no WAL.</summary>
/// <param name="Position">The replica's LSN, which has not changed since <see cref="Since"/>.</param>
public sealed record ReplicationStall(Instant Since, Lsn Position)
{
    /// <summary>Updates the stall from a new probe.</summary>
    /// <param name="leaderLsn">The leader's published LSN; unknown if there is no leader to stream from.</param>
    /// <returns>
    /// The previous stall if the replica's LSN is unchanged, or a new one if the LSN has changed. Null if the replica
    /// is not known to be behind.
    /// </returns>
    internal static ReplicationStall? Update(ReplicationStall? previous, Instant at, Lsn position, Lsn leaderLsn)
    {
        if (!position.IsKnown || !leaderLsn.IsKnown || position >= leaderLsn)
        {
            return null;
        }

        return previous?.Position == position ? previous : new ReplicationStall(at, position);
    }
}
