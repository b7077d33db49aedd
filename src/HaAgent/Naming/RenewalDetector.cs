using HaAgent.Core.Model;
using HaAgent.Dcs.Etcd;

namespace HaAgent.Naming;

/// <summary>Detects that another process is renewing a lease, by observing that its expiry moves later.</summary>
internal sealed class RenewalDetector
{
    /// <summary>One second for etcd's rounding, and one for differences between the clocks.</summary>
    private static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(2);

    private readonly Dictionary<(long Lease, ulong RaftTerm), Instant> _latestExpiry = [];

    /// <summary>Records a TTL reading.</summary>
    /// <param name="askedAt">Taken before the request was sent.</param>
    /// <param name="answeredAt">Taken after the response arrived.</param>
    /// <returns>True if the lease was renewed since its first reading in the same Raft term.</returns>
    public bool ShowsRenewal(long lease, LeaseTimeToLive reading, Instant askedAt, Instant answeredAt)
    {
        if (reading.Remaining <= TimeSpan.Zero)
        {
            return false;
        }

        var key = (lease, reading.RaftTerm);
        _latestExpiry.TryAdd(key, answeredAt + reading.Remaining + Tolerance);
        return askedAt + reading.Remaining > _latestExpiry[key];
    }
}
