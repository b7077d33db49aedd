using System.Diagnostics.CodeAnalysis;
using Etcdserverpb;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;
using Microsoft.Extensions.Logging;
using Mvccpb;

namespace HaAgent.Dcs.Etcd;

/// <summary>The leader key: takes it, renews it, moves it to another lease, gives it up. One call at a time.</summary>
/// <remarks>
/// Every try first reads the store and does not rely on earlier tries. So if a reply was lost, the next try finds the effect: the own name on
/// the own lease, which only this process can have written.
/// </remarks>
internal sealed class EtcdLeaderLock(
    EtcdClient client,
    EtcdLease lease,
    EtcdPicture picture,
    KeyCache cache,
    DcsKeys keys,
    NodeName self,
    ILogger log
)
{
    /// <summary>A lease that is younger than this is not renewed before a race.</summary>
    private static readonly TimeSpan YoungLease = TimeSpan.FromSeconds(1);

    private readonly EtcdConnection _connection = client.Connection;

    /// <summary>Create revision of the key that this process holds; null when it holds none that it knows of.</summary>
    private long? _createRevision;

    /// <summary>Leases to which this process has bound the key, or has tried to.</summary>
    private readonly HashSet<long> _ownLeases = [];

    /// <summary>The store has told this process at least once that it holds the key. So there is no key of a predecessor left to take over.</summary>
    private bool _hasHeld;

    /// <summary>The <see cref="TermGuard.Epoch"/> in which this process last held the key.</summary>
    private long _heldInEpoch;

    private volatile bool _isNameUnclear;

    /// <summary>The leases of earlier agents of this node; null if the name was not checked.</summary>
    private volatile long[]? _inherited;

    private volatile LeaderTerm? _term;

    /// <summary>The leader key as this process last found it in its own hands; null: it does not hold it, as far as it knows.</summary>
    public LeaderTerm? Term => _term;

    /// <summary>
    /// Another agent may have the same name. Then this process does not take over a key with that name from an unknown lease, which may belong
    /// to the other agent.
    /// </summary>
    public bool IsNameUnclear
    {
        get => _isNameUnclear;
        set => _isNameUnclear = value;
    }

    /// <inheritdoc cref="INameLeases.Inherit"/>
    public void Inherit(IEnumerable<long> leases)
    {
        _inherited = [.. leases];
        _isNameUnclear = false;
    }

    public Task<LeaseAnswer> AcquireAsync(Instant notAfter, CancellationToken stop)
    {
        var (status, failsafe) = (Seen(DcsRecord.Status), Seen(DcsRecord.Failsafe));
        return PutAnewAsync(
            id => EtcdTransactions.Acquire(keys.LeaderPath, self.Value, id, status, failsafe),
            notAfter,
            stop
        );

        (string, long) Seen(DcsRecord record) =>
            (keys.PathOf(record), cache.Find(DcsKeys.NameOf(record))?.ModRevision ?? 0);
    }

    public Task<LeaseAnswer> TakeAsync(Instant notAfter, CancellationToken stop) =>
        PutAnewAsync(id => EtcdTransactions.Set(keys.LeaderPath, self.Value, id), notAfter, stop);

    public Task<LeaseAnswer> ReclaimAsync(DcsVersion over, Instant notAfter, CancellationToken stop)
    {
        var seen = cache.Find(DcsKeys.Leader);
        if (IsNameUnclear && IsOurs(seen) && MayBeNamesakes(seen))
        {
            return Task.FromResult(LeaseAnswer.Unknown("the leader key may belong to another agent of the same name"));
        }

        return PutAnewAsync(id => EtcdTransactions.SetAt(keys.LeaderPath, self.Value, over.Value, id), notAfter, stop);
    }

    public Task<LeaseAnswer> RenewAsync(bool mayCreate, Instant notAfter, CancellationToken stop) =>
        RunAsync(attempt => RenewOnceAsync(mayCreate, attempt, stop), notAfter, stop);

    /// <remarks>
    /// A request may arrive after we stopped waiting for it. So it names the lease of the key. If we do not know whether the request had an
    /// effect, this process gets a new lease. Then the old request cannot delete a key that this process gets later.
    /// </remarks>
    public async Task<WriteOutcome> ReleaseAsync(Instant notAfter, CancellationToken stop)
    {
        (_createRevision, _term) = (null, null);
        using var own = cache.BeginOwn(DcsKeys.Leader, value: null);
        var seen = cache.Find(DcsKeys.Leader);
        if (IsOurs(seen) && MayBeNamesakes(seen))
        {
            return WriteOutcome.Refused;
        }

        var write = await DeleteAsync(IsOurs(seen) ? seen.Lease : lease.Current?.Id ?? 0, notAfter, stop);
        if (write.Outcome == WriteOutcome.Refused && IsOurs(write.Key))
        {
            if (MayBeNamesakes(write.Key))
            {
                return WriteOutcome.Refused;
            }

            write = await DeleteAsync(write.Key.Lease, notAfter, stop); // the key was moved to another lease since it was read
        }

        if (write.Outcome is WriteOutcome.Unknown or WriteOutcome.Denied || IsOurs(write.Key))
        {
            lease.Abandon();
            return WriteOutcome.Unknown;
        }

        return write.Outcome;
    }

    private async Task<EtcdWrite> DeleteAsync(long hangsOn, Instant notAfter, CancellationToken stop)
    {
        var write = await client.TransactAsync(
            EtcdPath.Lease,
            keys.LeaderPath,
            EtcdTransactions.DeleteIfHolds(keys.LeaderPath, self.Value, hangsOn),
            EtcdEffort.UntilDeadline,
            key => !IsOurs(key),
            notAfter,
            stop
        );
        if (write.Revision > 0)
        {
            cache.Learn(DcsKeys.Leader, write.Key, write.Revision);
        }

        return write;
    }

    private bool IsOurs([NotNullWhen(true)] StoredKey? key) => key?.Value == self.Value;

    /// <summary>Whether a key with the own name is bound to the lease of another agent, or may be.</summary>
    private bool MayBeNamesakes(StoredKey key) =>
        key.Lease != 0
        && !_ownLeases.Contains(key.Lease)
        && (IsNameUnclear || (!MayBeRestored && (_hasHeld || IsOfLaterAgent(key.Lease))));

    /// <summary>A restore of etcd can bring back the key of any earlier agent of this node.</summary>
    private bool MayBeRestored => _connection.Guard.Epoch != _heldInEpoch;

    /// <summary>Two agents that start together both pass the name check, because neither has a key yet.</summary>
    private bool IsOfLaterAgent(long leaseId) =>
        _inherited is { } inherited && !inherited.Contains(leaseId) && cache.HasHeldMemberKey(leaseId);

    private async Task<LeaseAnswer> RunAsync(
        Func<EtcdAttempt, Task<GrpcReply<LeaseAnswer>>> attempt,
        Instant notAfter,
        CancellationToken stop
    )
    {
        using var own = cache.BeginOwn(DcsKeys.Leader, self.Value);
        var reply = await _connection.RunAsync(EtcdPath.Lease, EtcdEffort.UntilDeadline, attempt, notAfter, stop);
        if (reply.Message is not { } answer)
        {
            client.Fail(reply.Status);
            return LeaseAnswer.Unknown(reply.Status.ToString());
        }

        if (answer.Outcome == LeaseOutcome.NotHeld)
        {
            (_createRevision, _term) = (null, null);
        }

        return answer;
    }

    private async Task<GrpcReply<LeaseAnswer>> RenewOnceAsync(
        bool mayCreate,
        EtcdAttempt attempt,
        CancellationToken stop
    )
    {
        var prolonged = await lease.ProlongAsync(attempt, stop);
        if (prolonged.Message is not { } current)
        {
            return GrpcReply<LeaseAnswer>.Failed(prolonged.Status);
        }

        // This read begins after the answer to the keepalive. So it confirms that the member which answered was not cut off at that time.
        var reply = await picture.ReadAsync(EtcdPath.Lease, attempt, stop);
        if (reply.Message is not { } read)
        {
            return GrpcReply<LeaseAnswer>.Failed(reply.Status);
        }

        var key = read.Find(DcsKeys.Leader);
        if (key is null && mayCreate)
        {
            return await PutAsync(
                current,
                id => EtcdTransactions.Create(keys.LeaderPath, self.Value, id),
                attempt,
                stop
            );
        }

        if (!IsOurs(key) || key.Lease == current.Id)
        {
            return Judge(key, current, read.Header);
        }

        if (MayBeNamesakes(key))
        {
            return GrpcReply<LeaseAnswer>.Of(
                _hasHeld
                    ? LeaseAnswer.NotHeld(
                        $"another agent of the same name has put the leader key on its lease {key.Lease:x}: give each member a name of its own"
                    )
                    : LeaseAnswer.Unknown(
                        $"the leader key hangs on lease {key.Lease:x}, which may be that of another agent of the same name"
                    )
            );
        }

        DcsLog.LeaderKeyMoves(log, key.Lease, current.Id);
        return await PutAsync(
            current,
            id =>
                EtcdTransactions.Move(
                    keys.LeaderPath,
                    self.Value,
                    id,
                    _createRevision,
                    mayCreate && _createRevision is null
                ),
            attempt,
            stop
        );
    }

    private Task<LeaseAnswer> PutAnewAsync(Func<long, TxnRequest> transaction, Instant notAfter, CancellationToken stop)
    {
        (_createRevision, _term) = (null, null);
        return RunAsync(
            async attempt =>
            {
                var fresh = await lease.FreshAsync(YoungLease, attempt, stop);
                return fresh.Message is { } current
                    ? await PutAsync(current, transaction, attempt, stop)
                    : GrpcReply<LeaseAnswer>.Failed(fresh.Status);
            },
            notAfter,
            stop
        );
    }

    /// <summary>A transaction that binds the leader key to the own lease.</summary>
    private async Task<GrpcReply<LeaseAnswer>> PutAsync(
        LeaseState current,
        Func<long, TxnRequest> transaction,
        EtcdAttempt attempt,
        CancellationToken stop
    )
    {
        if (IsNameUnclear)
        {
            return GrpcReply<LeaseAnswer>.Of(LeaseAnswer.Unknown("another agent may have the same name"));
        }

        _ownLeases.Add(current.Id);
        var reply = await _connection.CallAsync(
            EtcdPath.Lease,
            EtcdMethods.Txn,
            transaction(current.Id),
            attempt,
            stop
        );
        if (reply.Message is { } response)
        {
            var key = Learn(EtcdTransactions.KeyAfter(response), response.Header);
            if (EtcdTransactions.TookEffect(response))
            {
                _createRevision = key?.CreateRevision;
            }

            return Judge(key, current, response.Header);
        }

        if (EtcdErrors.Meaning(reply.Status) != EtcdMeaning.LeaseNotFound)
        {
            return GrpcReply<LeaseAnswer>.Failed(reply.Status);
        }

        // The lease ended after its last answer. The next try gets a new one. This try wrote nothing.
        lease.Forget(current.Id);
        return GrpcReply<LeaseAnswer>.Failed(GrpcStatus.Unconfirmed($"lease {current.Id:x} does not exist any more"));
    }

    /// <summary>What follows from the leader key, which was read after the lease was renewed.</summary>
    private GrpcReply<LeaseAnswer> Judge(StoredKey? key, LeaseState current, ResponseHeader header)
    {
        if (header.ClusterId != current.Cluster)
        {
            return GrpcReply<LeaseAnswer>.Failed(
                GrpcStatus.Unconfirmed(
                    $"cluster {header.ClusterId:x} answers, the lease is of cluster {current.Cluster:x}"
                )
            );
        }

        if (current.Epoch != _connection.Guard.Epoch)
        {
            return GrpcReply<LeaseAnswer>.Failed(
                GrpcStatus.Unconfirmed("etcd was replaced or restored after the lease was renewed")
            );
        }

        if (key is null)
        {
            return GrpcReply<LeaseAnswer>.Of(
                LeaseAnswer.NotHeld("the leader key does not exist") with
                {
                    IsFree = true,
                }
            );
        }

        if (key.Value != self.Value)
        {
            var holder = PrintableText.Excerpt(key.Value);
            return GrpcReply<LeaseAnswer>.Of(LeaseAnswer.NotHeld($"the leader key holds '{holder}'"));
        }

        if (key.Lease != current.Id)
        {
            return GrpcReply<LeaseAnswer>.Of(
                LeaseAnswer.NotHeld($"the leader key hangs on lease {key.Lease:x}, not on {current.Id:x}")
            );
        }

        if (_createRevision is { } known && key.CreateRevision != known)
        {
            return GrpcReply<LeaseAnswer>.Of(LeaseAnswer.NotHeld("the leader key was deleted and created again"));
        }

        // Equal, not just not lower: had there been an election between the two answers, the keepalive could have been
        // answered by the leader that lost it, and the lease could end a TTL after that election, before a TTL from now.
        if (header.RaftTerm != current.Term)
        {
            return GrpcReply<LeaseAnswer>.Failed(
                GrpcStatus.Unconfirmed(
                    $"the lease was prolonged in raft term {current.Term}, the key read in term {header.RaftTerm}"
                )
            );
        }

        _createRevision = key.CreateRevision;
        _term = new(current.Id, key.CreateRevision);
        (_hasHeld, _heldInEpoch) = (true, _connection.Guard.Epoch);
        return GrpcReply<LeaseAnswer>.Of(
            new(LeaseOutcome.Held, current.SentAt, current.GuaranteedFor, $"lease {current.Id:x}")
            {
                LeaseId = current.Id,
            }
        );
    }

    private StoredKey? Learn(KeyValue? key, ResponseHeader header)
    {
        var stored = key is null ? null : EtcdTransactions.Stored(key, keys.Prefix);
        cache.Learn(DcsKeys.Leader, stored, header.Revision);
        return stored;
    }
}
