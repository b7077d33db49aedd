using Etcdserverpb;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Cluster;

namespace HaAgent.Dcs.Etcd.Locking;

/// <summary>Reads the remaining time of the leader's lease, to distinguish a revocation from an expiry.</summary>
/// <remarks>
/// A watch shows neither the renewals nor why a key was deleted. etcd API reference, "LeaseTimeToLive".
/// </remarks>
internal sealed class LeaderLeaseObserver(EtcdConnection connection)
{
    /// <summary>Allows for the different rates of etcd's clock and the local one. etcd rounds the TTL down.</summary>
    private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(500);

    private readonly RenewalDetector _renewals = new();
    private volatile ObservedLease? _last;

    /// <summary>Returns the last reading of the key's lease, or null if there is none.</summary>
    public ObservedLease? Find(LeaderKey? key) => _last is { } last && last.Id == key?.LeaseId ? last : null;

    /// <summary>Makes one attempt to read the lease. After a failure, the previous reading remains valid.</summary>
    public async Task ObserveAsync(LeaseId lease, DcsCall call)
    {
        var requestedAt = connection.Now;
        if (await ReadAsync(lease, EtcdRetryMode.Once, call) is { TTL: > 0 } response)
        {
            // During an election, etcd can report an infinite TTL. Its new leader then restarts the granted one.
            var remaining = TimeSpan.FromSeconds(Math.Min(response.TTL, response.GrantedTTL));
            _last = new ObservedLease(
                lease,
                requestedAt + remaining - Tolerance,
                TimeSpan.FromSeconds(response.GrantedTTL)
            );
        }
    }

    /// <summary>Reads any lease, and returns whether it has been renewed since an earlier call.</summary>
    public async Task<bool> IsBeingRenewedAsync(LeaseId lease, DcsCall call)
    {
        var requestedAt = connection.Now;
        if (await ReadAsync(lease, EtcdRetryMode.UntilDeadline, call) is not { } response)
        {
            return false;
        }

        var reading = new LeaseTimeToLive(TimeSpan.FromSeconds(response.TTL), response.Header.RaftTerm);
        return _renewals.ShowsRenewal(lease.ToNumber(), reading, requestedAt, connection.Now);
    }

    private async Task<LeaseTimeToLiveResponse?> ReadAsync(LeaseId lease, EtcdRetryMode retry, DcsCall call)
    {
        var request = new LeaseTimeToLiveRequest { ID = lease.ToNumber() };
        var reply = await connection.RunAsync(
            EtcdChannelKind.Bulk,
            retry,
            attempt => connection.CallAsync(EtcdMethods.LeaseTimeToLive, request, attempt),
            call
        );
        return reply.Message;
    }
}
