using HaAgent.Model.Values;

namespace HaAgent.Dcs.Etcd.Locking;

/// <summary>The remaining time of a lease.</summary>
/// <param name="Remaining">Rounded down to whole seconds; zero or negative if the lease has expired.</param>
/// <param name="RaftTerm">The Raft term in the response. A new etcd leader restarts the TTL of every lease.</param>
internal sealed record LeaseTimeToLive(TimeSpan Remaining, ulong RaftTerm);

/// <summary>
/// Detects that another process is renewing an etcd lease, by observing that the lease's expiry time moves later.
/// </summary>
internal sealed class RenewalDetector
{
    /// <summary>
    /// How far the expiry time can appear to move without a renewal: one second for etcd's rounding of the TTL, and one
    /// for drift between etcd's clock and the local clock.
    /// </summary>
    private static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(2);

    private readonly Dictionary<(long Lease, ulong RaftTerm), Instant> _expiryUpperBounds = [];

    /// <summary>Records a TTL reading.</summary>
    /// <param name="requestedAt">Taken before the request was sent.</param>
    /// <param name="respondedAt">Taken after the response arrived.</param>
    /// <returns>True if the lease was renewed since its first reading in the same Raft term.</returns>
    public bool ShowsRenewal(long lease, LeaseTimeToLive reading, Instant requestedAt, Instant respondedAt)
    {
        if (reading.Remaining <= TimeSpan.Zero)
        {
            return false;
        }

        // A new etcd leader extends all leases, which would look like a renewal. Compare only readings from the same
        // Raft term.
        var key = (lease, reading.RaftTerm);
        _expiryUpperBounds.TryAdd(key, respondedAt + reading.Remaining + Tolerance);
        return requestedAt + reading.Remaining > _expiryUpperBounds[key];
    }
}
