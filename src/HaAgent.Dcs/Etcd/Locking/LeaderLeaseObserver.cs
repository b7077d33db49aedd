using Etcdserverpb;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Etcd.Locking;

/// <summary>Reads the remaining time of the leader's lease, to distinguish a revocation from an expiry.</summary>
/// <remarks>
/// A watch shows neither the renewals nor why a key was deleted. etcd API reference, "LeaseTimeToLive".
/// </remarks>
internal sealed class LeaderLeaseObserver(EtcdConnection connection)
{
    /// <summary>Allows for the different rates of etcd's clock and the local one. etcd rounds the TTL down.</summary>
    private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(500);

    private volatile ObservedLease? _last;

    /// <summary>Returns the last reading of the key's lease, or null if there is none.</summary>
    public ObservedLease? Find(LeaderKey? key) => _last is { } last && last.Id == key?.LeaseId ? last : null;

    /// <summary>Makes one attempt to read the lease. After a failure, the previous reading remains valid.</summary>
    public async Task ObserveAsync(LeaseId lease, DcsCall call)
    {
        var request = new LeaseTimeToLiveRequest { ID = lease.ToNumber() };
        var requestedAt = connection.Now;
        var reply = await connection.RunAsync(
            EtcdChannelKind.Bulk,
            EtcdRetryMode.Once,
            attempt => connection.CallAsync(EtcdMethods.LeaseTimeToLive, request, attempt),
            call
        );
        if (reply.Message is { TTL: > 0 } response)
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
}
