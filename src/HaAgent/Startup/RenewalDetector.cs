using HaAgent.Core.Model;
using HaAgent.Dcs.Etcd.Locking;

namespace HaAgent.Startup;

/// <summary>Detects that another process is renewing a lease, by observing that its expiry moves later.</summary>
internal sealed class RenewalDetector
{
    /// <summary>One second for etcd's rounding, and one for differences between the clocks.</summary>
    private static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(2);

    private readonly Dictionary<(long Lease, ulong RaftTerm), Instant> _latestExpiry = [];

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

        var key = (lease, reading.RaftTerm);
        _latestExpiry.TryAdd(key, respondedAt + reading.Remaining + Tolerance);
        return requestedAt + reading.Remaining > _latestExpiry[key];
    }
}
