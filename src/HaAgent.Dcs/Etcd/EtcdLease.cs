using System.Globalization;
using Etcdserverpb;
using HaAgent.Core.Model;
using HaAgent.Dcs.Grpc;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd;

/// <summary>An etcd lease as of its last grant or renewal.</summary>
/// <param name="Asked">The TTL that this process requested.</param>
/// <param name="SentAt">The time just before the last successful grant or keepalive request was sent.</param>
/// <param name="GuaranteedFor">
/// How long after <paramref name="SentAt"/> the lease is certain to exist: the smaller of the requested and the
/// returned TTL. Zero if the lease has expired.
/// </param>
/// <param name="Term">The Raft term in the response.</param>
/// <param name="Cluster">The ID of the etcd cluster that granted the lease.</param>
internal sealed record LeaseState(
    long Id,
    TimeSpan Asked,
    Instant SentAt,
    TimeSpan GuaranteedFor,
    ulong Term,
    ulong Cluster
)
{
    /// <summary>The <see cref="TermGuard.Epoch"/> at <see cref="SentAt"/>.</summary>
    public long Epoch { get; init; }

    public bool HasExpired => GuaranteedFor <= TimeSpan.Zero;
}

/// <summary>
/// Manages the single etcd lease of this process. The lease is never revoked; when it expires, etcd deletes the keys
/// attached to it.
/// </summary>
/// <remarks>
/// Each keepalive uses its own gRPC stream with one request and one response, so a response cannot be matched to the
/// wrong request. The stream is reset at the deadline, which discards a late response.
/// </remarks>
internal sealed class EtcdLease(EtcdConnection connection, ILogger log)
{
    private volatile LeaseState? _current;

    /// <summary>The current lease; null before the first grant and after the lease was lost or abandoned.</summary>
    public LeaseState? Current => _current;

    /// <summary>
    /// Renews the lease, or gets a new one if there is none, it has expired, or <c>ttl</c> has changed.
    /// </summary>
    public Task<GrpcReply<LeaseState>> ProlongAsync(EtcdAttempt attempt, CancellationToken stop) =>
        FreshAsync(notOlderThan: TimeSpan.Zero, attempt, stop);

    /// <summary>
    /// Like <see cref="ProlongAsync"/>, but skips the renewal if the last one was at most
    /// <paramref name="notOlderThan"/> ago.
    /// </summary>
    public async Task<GrpcReply<LeaseState>> FreshAsync(
        TimeSpan notOlderThan,
        EtcdAttempt attempt,
        CancellationToken stop
    )
    {
        var lease = _current;
        if (lease is null || lease.Asked != connection.Timing.Ttl)
        {
            return await GrantAsync(lease, attempt, stop);
        }

        if (lease.Epoch != connection.Guard.Epoch)
        {
            // A restored etcd may not have the lease, even if the lease was renewed a moment ago.
            notOlderThan = TimeSpan.Zero;
        }

        // A renewal from an older Raft term cannot be reused: a deposed etcd leader may have answered it.
        if (
            notOlderThan > TimeSpan.Zero
            && connection.Now - lease.SentAt <= notOlderThan
            && lease.Term == connection.Guard.Term
        )
        {
            return GrpcReply<LeaseState>.Of(lease);
        }

        var reply = await KeepAliveAsync(lease, attempt, stop);
        if (reply.Message is not { HasExpired: true })
        {
            return reply;
        }

        Forget(lease.Id);
        return await GrantAsync(before: null, attempt, stop);
    }

    /// <summary>Discards a lease that etcd has reported as not found.</summary>
    public void Forget(long id)
    {
        if (_current is { } lease && lease.Id == id)
        {
            _current = null;
            DcsLog.LeaseGone(log, id);
        }
    }

    /// <summary>Stops using the current lease and lets it expire. The next call gets a new lease.</summary>
    public void Abandon() => _current = null;

    /// <summary>Gets a new lease from etcd.</summary>
    /// <param name="before">The lease to replace, or null if there is none.</param>
    /// <remarks>
    /// An election and a housekeeping task can request a lease concurrently. Both must end up with the same lease;
    /// otherwise the leader key could be attached to one lease while the other is renewed.
    /// </remarks>
    private async Task<GrpcReply<LeaseState>> GrantAsync(
        LeaseState? before,
        EtcdAttempt attempt,
        CancellationToken stop
    )
    {
        var asked = connection.Timing.Ttl;
        var sentAt = connection.Now;
        var epoch = connection.Guard.Epoch;
        var request = new LeaseGrantRequest { TTL = (long)Math.Ceiling(asked.TotalSeconds) };
        var reply = await connection.CallAsync(EtcdPath.Lease, EtcdMethods.LeaseGrant, request, attempt, stop);
        if (reply.Message is not { } granted)
        {
            return GrpcReply<LeaseState>.Failed(reply.Status);
        }

        var answered = TimeSpan.FromSeconds(granted.TTL);
        if (answered > asked)
        {
            connection.Notices.Add(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"etcd raised the TTL from {asked.TotalSeconds:0.###} s to its minimum of {granted.TTL} s (about 1.5 election timeouts); a failover can take that long, although the leader still relies on only {asked.TotalSeconds:0.###} s"
                )
            );
        }

        DcsLog.LeaseGranted(log, granted.ID, answered.TotalSeconds);
        var lease = new LeaseState(
            granted.ID,
            asked,
            sentAt,
            Smaller(asked, answered),
            granted.Header.RaftTerm,
            granted.Header.ClusterId
        )
        {
            Epoch = epoch,
        };
        var found = Interlocked.CompareExchange(ref _current, lease, before);
        if (ReferenceEquals(found, before))
        {
            return GrpcReply<LeaseState>.Of(lease);
        }

        if (found?.Asked == connection.Timing.Ttl)
        {
            // Another caller was faster. The lease granted here expires unused.
            return GrpcReply<LeaseState>.Of(found);
        }

        _current = lease;
        return GrpcReply<LeaseState>.Of(lease);
    }

    private async Task<GrpcReply<LeaseState>> KeepAliveAsync(
        LeaseState lease,
        EtcdAttempt attempt,
        CancellationToken stop
    )
    {
        var sentAt = connection.Now;
        var epoch = connection.Guard.Epoch;
        var request = new LeaseKeepAliveRequest { ID = lease.Id };
        var reply = await connection.CallAsync(EtcdPath.Lease, EtcdMethods.LeaseKeepAlive, request, attempt, stop);
        if (reply.Message is not { } answer)
        {
            // etcd reports an unknown lease either with a TTL of zero or with the status NotFound.
            return EtcdErrors.Meaning(reply.Status) == EtcdMeaning.LeaseNotFound
                ? GrpcReply<LeaseState>.Of(lease with { GuaranteedFor = TimeSpan.Zero })
                : GrpcReply<LeaseState>.Failed(reply.Status);
        }

        if (answer.ID != lease.Id)
        {
            return GrpcReply<LeaseState>.Failed(
                GrpcStatus.Unconfirmed($"the keepalive response is for lease {answer.ID:x}, not for {lease.Id:x}")
            );
        }

        if (answer.Header.ClusterId != lease.Cluster)
        {
            // Another etcd cluster responded. Treat the lease as expired, even if that cluster has restored it from a
            // snapshot.
            return GrpcReply<LeaseState>.Of(lease with { GuaranteedFor = TimeSpan.Zero });
        }

        var prolonged = lease with
        {
            SentAt = sentAt,
            GuaranteedFor = Smaller(lease.Asked, TimeSpan.FromSeconds(Math.Max(0, answer.TTL))),
            Term = answer.Header.RaftTerm,
            Epoch = epoch,
        };
        if (!prolonged.HasExpired)
        {
            Interlocked.CompareExchange(ref _current, prolonged, lease);
        }

        return GrpcReply<LeaseState>.Of(prolonged);
    }

    private static TimeSpan Smaller(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
