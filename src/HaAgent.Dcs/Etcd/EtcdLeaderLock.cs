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

/// <summary>
/// Implements the leader lock as an etcd key attached to this process's lease. Calls must not overlap.
/// </summary>
/// <remarks>
/// Every attempt checks the key in etcd and does not rely on earlier attempts. If a reply is lost, the next attempt
/// therefore finds the result: this node's name on this process's lease, which no other process can have written.
/// </remarks>
internal sealed class EtcdLeaderLock(
    EtcdClient client,
    EtcdLease lease,
    EtcdPicture picture,
    EtcdOptions options,
    ILogger log
)
{
    /// <summary>A lease that was renewed this recently is not renewed again before the lock is acquired.</summary>
    private static readonly TimeSpan YoungLease = TimeSpan.FromSeconds(1);

    private readonly EtcdConnection _connection = client.Connection;
    private readonly KeyCache _cache = picture.Cache;
    private readonly DcsKeys _keys = options.Keys;
    private readonly NodeName _self = options.Self;

    /// <summary>
    /// The create revision of the leader key while this process is known to hold the lock; otherwise null.
    /// </summary>
    private long? _createRevision;

    /// <summary>The leases to which this process has attached the leader key, or has tried to.</summary>
    private readonly HashSet<long> _ownLeases = [];

    /// <summary>
    /// Whether this process has ever held the lock. If so, no key of an earlier agent process remains to be taken over.
    /// </summary>
    private bool _hasHeld;

    /// <summary>The <see cref="TermGuard.Epoch"/> in which this process last held the lock.</summary>
    private long _heldInEpoch;

    private volatile bool _isNameUnclear;

    /// <summary>The leases of this node's earlier agent processes; null until the name check has finished.</summary>
    private volatile long[]? _inherited;

    private volatile LeaderTerm? _term;

    /// <summary>
    /// Identifies the leader key as last confirmed; null if this process is not known to hold the lock.
    /// </summary>
    public LeaderTerm? Term => _term;

    /// <summary>
    /// Whether another agent may be using this node's name. If so, a leader key with this name on an unknown lease is
    /// left alone, because it may belong to that agent.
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
            id => EtcdTransactions.Acquire(_keys.LeaderPath, _self.Value, id, status, failsafe),
            notAfter,
            stop
        );

        (string, long) Seen(DcsRecord record) =>
            (_keys.PathOf(record), _cache.Find(DcsKeys.NameOf(record))?.ModRevision ?? 0);
    }

    public Task<LeaseAnswer> TakeAsync(Instant notAfter, CancellationToken stop) =>
        PutAnewAsync(id => EtcdTransactions.Set(_keys.LeaderPath, _self.Value, id), notAfter, stop);

    public Task<LeaseAnswer> ReclaimAsync(DcsVersion over, Instant notAfter, CancellationToken stop)
    {
        var seen = _cache.Find(DcsKeys.Leader);
        if (IsNameUnclear && IsOurs(seen) && MayBeNamesakes(seen))
        {
            return Task.FromResult(
                LeaseAnswer.Unknown("the leader key may belong to another agent with the same name")
            );
        }

        return PutAnewAsync(
            id => EtcdTransactions.SetAt(_keys.LeaderPath, _self.Value, over.Value, id),
            notAfter,
            stop
        );
    }

    public Task<LeaseAnswer> RenewAsync(bool mayCreate, Instant notAfter, CancellationToken stop) =>
        RunAsync(attempt => RenewOnceAsync(mayCreate, attempt, stop), notAfter, stop);

    /// <summary>Deletes the leader key, provided that it still contains this node's name.</summary>
    /// <remarks>
    /// The request may reach etcd after its timeout, so the deletion is conditional on the key's lease. If the outcome
    /// is unknown, this process abandons its lease. A delayed request then cannot delete a key that this process
    /// acquires later.
    /// </remarks>
    public async Task<WriteOutcome> ReleaseAsync(Instant notAfter, CancellationToken stop)
    {
        (_createRevision, _term) = (null, null);
        using var own = _cache.BeginOwn(DcsKeys.Leader, value: null);
        var seen = _cache.Find(DcsKeys.Leader);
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

            // The key has moved to another lease since it was cached.
            write = await DeleteAsync(write.Key.Lease, notAfter, stop);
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
            _keys.LeaderPath,
            EtcdTransactions.DeleteIfHolds(_keys.LeaderPath, _self.Value, hangsOn),
            EtcdEffort.UntilDeadline,
            key => !IsOurs(key),
            notAfter,
            stop
        );
        if (write.Revision > 0)
        {
            _cache.Learn(DcsKeys.Leader, write.Key, write.Revision);
        }

        return write;
    }

    private bool IsOurs([NotNullWhen(true)] StoredKey? key) => key?.Value == _self.Value;

    /// <summary>Returns whether a key with this node's name may be attached to the lease of another agent.</summary>
    private bool MayBeNamesakes(StoredKey key)
    {
        if (key.Lease == 0 || _ownLeases.Contains(key.Lease))
        {
            return false;
        }

        if (IsNameUnclear)
        {
            return true;
        }

        return !MayBeRestored && (_hasHeld || IsOfLaterAgent(key.Lease));
    }

    /// <summary>
    /// Whether etcd was restored or replaced since this process last held the lock. A restore can bring back the leader
    /// key of any earlier agent process of this node.
    /// </summary>
    private bool MayBeRestored => _connection.Guard.Epoch != _heldInEpoch;

    /// <summary>
    /// Returns whether another process has written this node's member key with this lease since the name check. Two
    /// agents that start at the same time both pass that check, because neither has written a key yet.
    /// </summary>
    private bool IsOfLaterAgent(long leaseId) =>
        _inherited is { } inherited && !inherited.Contains(leaseId) && _cache.HasHeldMemberKey(leaseId);

    private async Task<LeaseAnswer> RunAsync(
        Func<EtcdAttempt, Task<GrpcReply<LeaseAnswer>>> attempt,
        Instant notAfter,
        CancellationToken stop
    )
    {
        using var own = _cache.BeginOwn(DcsKeys.Leader, _self.Value);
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

        // This linearizable read starts after the keepalive response. If both have the same Raft term, the member that
        // renewed the lease was not a deposed etcd leader.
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
                id => EtcdTransactions.Create(_keys.LeaderPath, _self.Value, id),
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
                        $"another agent with the same name has moved the leader key to its lease {key.Lease:x}; give each member a unique name"
                    )
                    : LeaseAnswer.Unknown(
                        $"the leader key is attached to lease {key.Lease:x}, which may belong to another agent with the same name"
                    )
            );
        }

        DcsLog.LeaderKeyMoves(log, key.Lease, current.Id);
        return await PutAsync(
            current,
            id =>
                EtcdTransactions.Move(
                    _keys.LeaderPath,
                    _self.Value,
                    id,
                    _createRevision,
                    mayCreate: mayCreate && _createRevision is null
                ),
            attempt,
            stop
        );
    }

    /// <summary>Writes the leader key without regard to any earlier tenure of this process.</summary>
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

    /// <summary>Runs a transaction that attaches the leader key to the current lease.</summary>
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

        // The lease expired after its last renewal, so nothing was written. The next attempt gets a new lease.
        lease.Forget(current.Id);
        return GrpcReply<LeaseAnswer>.Failed(GrpcStatus.Unconfirmed($"lease {current.Id:x} no longer exists"));
    }

    /// <summary>Determines whether this process holds the lock, from a key that was read after a renewal.</summary>
    private GrpcReply<LeaseAnswer> Judge(StoredKey? key, LeaseState current, ResponseHeader header)
    {
        if (header.ClusterId != current.Cluster)
        {
            return Unconfirmed(
                $"etcd cluster {header.ClusterId:x} responded, but the lease is from cluster {current.Cluster:x}"
            );
        }

        if (current.Epoch != _connection.Guard.Epoch)
        {
            return Unconfirmed("etcd was replaced or restored after the lease was renewed");
        }

        if (key is null)
        {
            var free = LeaseAnswer.NotHeld("the leader key does not exist") with { IsFree = true };
            return GrpcReply<LeaseAnswer>.Of(free);
        }

        if (FindMismatch(key, current) is { } mismatch)
        {
            return GrpcReply<LeaseAnswer>.Of(LeaseAnswer.NotHeld(mismatch));
        }

        // The Raft terms must be equal. After an etcd election between the two responses, the keepalive may have been
        // answered by the deposed etcd leader. The lease would then expire one TTL after that election, which can be
        // earlier than one TTL after the keepalive.
        if (header.RaftTerm != current.Term)
        {
            return Unconfirmed(
                $"the lease was renewed in Raft term {current.Term}, but the key was read in term {header.RaftTerm}"
            );
        }

        _createRevision = key.CreateRevision;
        _term = new LeaderTerm(current.Id, key.CreateRevision);
        (_hasHeld, _heldInEpoch) = (true, _connection.Guard.Epoch);
        return GrpcReply<LeaseAnswer>.Of(
            new LeaseAnswer(LeaseOutcome.Held, current.SentAt, current.GuaranteedFor, $"lease {current.Id:x}")
            {
                LeaseId = current.Id,
            }
        );
    }

    /// <summary>Returns why the leader key does not belong to this process, or null if it does.</summary>
    private string? FindMismatch(StoredKey key, LeaseState current)
    {
        if (key.Value != _self.Value)
        {
            return $"the leader key contains '{PrintableText.Excerpt(key.Value)}'";
        }

        if (key.Lease != current.Id)
        {
            return $"the leader key is attached to lease {key.Lease:x}, not to {current.Id:x}";
        }

        return _createRevision is { } known && key.CreateRevision != known
            ? "the leader key was deleted and created again"
            : null;
    }

    private static GrpcReply<LeaseAnswer> Unconfirmed(string reason) =>
        GrpcReply<LeaseAnswer>.Failed(GrpcStatus.Unconfirmed(reason));

    private StoredKey? Learn(KeyValue? key, ResponseHeader header)
    {
        var stored = key is null ? null : EtcdTransactions.Stored(key, _keys.Prefix);
        _cache.Learn(DcsKeys.Leader, stored, header.Revision);
        return stored;
    }
}
