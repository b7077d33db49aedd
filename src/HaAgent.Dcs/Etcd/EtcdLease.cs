using System.Globalization;
using Etcdserverpb;
using HaAgent.Core.Model;
using HaAgent.Dcs.Grpc;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd;

/// <summary>A lease as last granted or prolonged.</summary>
/// <param name="Asked">The TTL we want.</param>
/// <param name="SentAt">Taken before the request left that granted or last prolonged it.</param>
/// <param name="GuaranteedFor">From then: the smaller of the TTL asked and the one answered. Zero: it has expired.</param>
/// <param name="Term">Raft term of the answer, and the cluster that gave it.</param>
internal sealed record LeaseState(
    long Id,
    TimeSpan Asked,
    Instant SentAt,
    TimeSpan GuaranteedFor,
    ulong Term,
    ulong Cluster
)
{
    /// <summary>The <see cref="TermGuard.Epoch"/> when that request was sent.</summary>
    public long Epoch { get; init; }

    public bool HasExpired => GuaranteedFor <= TimeSpan.Zero;
}

/// <summary>The only lease of this process. It is never revoked: it ends by itself, and its keys with it.</summary>
/// <remarks>
/// Each keepalive has a stream of its own, with one request and one answer. So an answer always belongs to that request. An answer after the
/// deadline meets a stream that was reset, and is ignored.
/// </remarks>
internal sealed class EtcdLease(EtcdConnection connection, ILogger log)
{
    private volatile LeaseState? _current;

    /// <summary>Null before the first grant and after a loss.</summary>
    public LeaseState? Current => _current;

    /// <summary>A lease with the wanted TTL. This call has renewed it or created it.</summary>
    public Task<GrpcReply<LeaseState>> ProlongAsync(EtcdAttempt attempt, CancellationToken stop) =>
        FreshAsync(notOlderThan: TimeSpan.Zero, attempt, stop);

    /// <summary>The lease as it is, if its last request is no older than this. Otherwise the same as <see cref="ProlongAsync"/>.</summary>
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
            // A restored etcd may not know the lease, however young it is.
            notOlderThan = TimeSpan.Zero;
        }

        // In an older raft term, a member that was already cut off may have renewed the lease.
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

    /// <summary>The store said that this lease does not exist.</summary>
    public void Forget(long id)
    {
        if (_current is { } lease && lease.Id == id)
        {
            _current = null;
            DcsLog.LeaseGone(log, id);
        }
    }

    /// <summary>From now on keys are bound to another lease. This one ends by itself.</summary>
    public void Abandon() => _current = null;

    /// <param name="before">The lease that the new one replaces; null: there is none.</param>
    /// <remarks>
    /// Two callers may find at the same moment that there is no lease: the loop in a race, and the regular work. If each used its own, the
    /// leader key could be bound to one lease while the other one is renewed.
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
                    $"etcd raised the TTL of {asked.TotalSeconds:0.###} s to {granted.TTL} s (about 1.5 of its election timeouts): "
                        + $"a failover takes up to {granted.TTL} s, although a leader counts only {asked.TotalSeconds:0.###} s"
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
            return GrpcReply<LeaseState>.Of(found); // the own one ends by itself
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
            // A member that does not know the lease answers a keepalive with a TTL of zero, and a look-up with an error code.
            return EtcdErrors.Meaning(reply.Status) == EtcdMeaning.LeaseNotFound
                ? GrpcReply<LeaseState>.Of(lease with { GuaranteedFor = TimeSpan.Zero })
                : GrpcReply<LeaseState>.Failed(reply.Status);
        }

        if (answer.ID != lease.Id)
        {
            return GrpcReply<LeaseState>.Failed(
                GrpcStatus.Unconfirmed($"the answer is about lease {answer.ID:x}, not {lease.Id:x}")
            );
        }

        if (answer.Header.ClusterId != lease.Cluster)
        {
            // The lease belongs to the old cluster, even if the new one has a copy of it from a snapshot.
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
