using Etcdserverpb;
using Grpc.Core;
using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Etcd.Client;

/// <summary>
/// Reads and writes the keys of one cluster in etcd. <c>haagentctl</c> uses it through
/// <see cref="EtcdOperatorDcs"/>, and the agent through <see cref="EtcdDcs"/>, which adds a lease and a watch.
/// </summary>
/// <remarks>
/// The client does no background work, and all reads are linearizable. Every call returns by its deadline. Network and
/// etcd errors are returned, not thrown; <see cref="OperationCanceledException"/> means that the caller canceled.
/// </remarks>
internal sealed class EtcdClient(EtcdOptions options, EtcdConnection connection)
{
    private readonly DcsKeys _keys = options.Keys;
    private readonly NodeName _self = options.Self;

    /// <summary>Reads all keys of the cluster.</summary>
    public async Task<DcsReading> ReadAsync(DcsCall call)
    {
        var (reply, sentAt) = await ReadPrefixAsync(call);
        if (reply.Message is not { } range)
        {
            return new DcsReading.Unavailable(EtcdErrors.ToDcsFailure(reply.Status));
        }

        var epoch = connection.TermTracker.Epoch;
        var state = ClusterStateParser.Parse(ToStoredKeys(range), previous: null, range.Header.ClusterId, epoch);
        return new DcsReading.Available(state, sentAt);
    }

    /// <summary>Returns all keys in the namespace, named relative to it; null if the read has failed.</summary>
    public async Task<IEnumerable<StoredKey>?> ListNamespaceAsync(DcsCall call)
    {
        var request = EtcdRequests.ReadPrefix(_keys.NamespacePrefix);
        var reply = await connection.SendAsync(EtcdMethods.Range, request, call);
        return reply.Message?.Kvs.Select(key => EtcdRequests.ToStoredKey(key, _keys.NamespacePrefix));
    }

    /// <summary>Deletes all keys of the cluster.</summary>
    public async Task<WriteOutcome> DeleteClusterAsync(DcsCall call)
    {
        var reply = await connection.SendAsync(EtcdMethods.DeleteRange, EtcdRequests.DeletePrefix(_keys.Prefix), call);
        return reply.IsOk ? WriteOutcome.Written : WriteOutcome.Unknown;
    }

    public Task<EtcdWriteResult> CreateKeyAsync(DcsRecord record, string value, DcsCall call) =>
        WriteAsync(
            record,
            EtcdRequests.Create(_keys.GetPath(record), value, lease: 0),
            // Reading back an empty value does not prove that this write succeeded: another node may have written the
            // same empty value.
            key => value.Length > 0 && key?.Value == value,
            call
        );

    /// <summary>
    /// Creates the <c>initialize</c> key to claim the bootstrap. If etcd does not confirm the write, reads the keys,
    /// because an attempt whose reply was lost may have succeeded.
    /// </summary>
    /// <param name="member">This node's member key, as currently stored.</param>
    public async Task<EtcdWriteResult> ClaimBootstrapAsync(StoredKey member, DcsCall call)
    {
        var transaction = EtcdRequests.ClaimBootstrap(
            _keys.GetPath(DcsRecord.Initialize),
            _keys.GetMemberPath(_self),
            member
        );
        var write = await WriteAsync(DcsRecord.Initialize, transaction, _ => false, call);
        if (write.Outcome == WriteOutcome.Written)
        {
            return write;
        }

        var (reply, _) = await ReadPrefixAsync(call);
        if (reply.Message is not { } range)
        {
            return EtcdWriteResult.Unknown;
        }

        var keys = ToStoredKeys(range).ToDictionary(key => key.Name, StringComparer.Ordinal);
        var claim = keys.GetValueOrDefault(DcsKeys.Initialize);
        var ownMemberKey = keys.GetValueOrDefault(DcsKeys.GetMemberKeyName(_self));

        // The claim transaction also rewrites this node's member key. So if both keys have the same revision, this node
        // created the initialize key.
        return claim is { Value: "" } && claim.ModRevision == ownMemberKey?.ModRevision
            ? new EtcdWriteResult(WriteOutcome.Written, range.Header.Revision, claim)
            : write;
    }

    /// <summary>Writes a key, or deletes it if <paramref name="value"/> is null.</summary>
    /// <param name="expected">The version that the key must have; null for any.</param>
    /// <param name="tenure">If not null, this node must have held the leader lock ever since this tenure began.</param>
    public Task<EtcdWriteResult> WriteKeyAsync(
        DcsRecord record,
        string? value,
        DcsVersion? expected,
        DcsCall call,
        LeaderTenure? tenure = null
    )
    {
        var transaction = EtcdRequests.Write(_keys.GetPath(record), value, expected?.ToNumber());
        if (tenure is not null)
        {
            transaction.WhileLeader(_keys.LeaderPath, _self.Value, tenure);
        }

        return WriteAsync(record, transaction, key => key?.Value == value, call);
    }

    /// <summary>
    /// Runs a transaction on one key. If the reply is lost, reads the key back to determine the outcome.
    /// </summary>
    /// <param name="isApplied">Returns whether the key, as read afterward, proves that the write was applied.</param>
    public async Task<EtcdWriteResult> TransactAsync(
        EtcdChannelKind channelKind,
        string path,
        TxnRequest transaction,
        EtcdRetryMode retryMode,
        Func<StoredKey?, bool> isApplied,
        DcsCall call
    )
    {
        var mayHaveCommitted = false;
        var reply = await connection.RunAsync(
            channelKind,
            retryMode,
            async attempt =>
            {
                var attemptReply = await connection.CallAsync(EtcdMethods.Txn, transaction, attempt);
                if (EtcdErrors.IsTooLarge(attemptReply.Status))
                {
                    var refusal = EtcdErrors.RefuseSize(transaction.CalculateSize());
                    DcsLog.WriteTooLarge(connection.Log, path, refusal.Message);
                    return GrpcReply<TxnResponse>.Failed(refusal);
                }

                mayHaveCommitted |= !attemptReply.IsOk;
                return attemptReply;
            },
            call
        );
        if (reply.Message is { } response)
        {
            var keyAfter = EtcdRequests.GetResultingKey(response) is { } keyValue
                ? EtcdRequests.ToStoredKey(keyValue, _keys.Prefix)
                : null;
            var written = EtcdRequests.WasApplied(response) || (mayHaveCommitted && isApplied(keyAfter));
            return new(written ? WriteOutcome.Written : WriteOutcome.Conflict, response.Header.Revision, keyAfter);
        }

        return EtcdErrors.Classify(reply.Status) switch
        {
            EtcdStatusKind.LeaseNotFound => new EtcdWriteResult(WriteOutcome.Conflict, Revision: 0, Key: null),
            EtcdStatusKind.RetryOtherEndpoint or EtcdStatusKind.RetrySameEndpoint => await ReadBackAsync(
                channelKind,
                path,
                isApplied,
                call
            ),
            _ => reply.Status.Code is StatusCode.PermissionDenied or StatusCode.ResourceExhausted
                ? EtcdWriteResult.Denied
                : EtcdWriteResult.Unknown,
        };
    }

    private async Task<(GrpcReply<RangeResponse> Reply, Instant SentAt)> ReadPrefixAsync(DcsCall call)
    {
        var sentAt = connection.Now;
        var reply = await connection.RunAsync(
            EtcdChannelKind.Bulk,
            EtcdRetryMode.UntilDeadline,
            attempt =>
            {
                sentAt = connection.Now;
                return connection.CallAsync(EtcdMethods.Range, EtcdRequests.ReadPrefix(_keys.Prefix), attempt);
            },
            call
        );
        return (reply, sentAt);
    }

    private IEnumerable<StoredKey> ToStoredKeys(RangeResponse range) =>
        range.Kvs.Select(key => EtcdRequests.ToStoredKey(key, _keys.Prefix));

    private Task<EtcdWriteResult> WriteAsync(
        DcsRecord record,
        TxnRequest transaction,
        Func<StoredKey?, bool> isApplied,
        DcsCall call
    )
    {
        // Bootstrap and synchronous replication depend on the initialize and sync keys, so those writes are retried.
        // Any other key gets one attempt, because the caller can repeat the write later.
        var retryMode = record is DcsRecord.Initialize or DcsRecord.Sync
            ? EtcdRetryMode.UntilDeadline
            : EtcdRetryMode.Once;
        return TransactAsync(EtcdChannelKind.Bulk, _keys.GetPath(record), transaction, retryMode, isApplied, call);
    }

    private async Task<EtcdWriteResult> ReadBackAsync(
        EtcdChannelKind channelKind,
        string path,
        Func<StoredKey?, bool> isApplied,
        DcsCall call
    )
    {
        var reply = await connection.SendAsync(EtcdMethods.Range, EtcdRequests.Read(path), call, channelKind);
        if (reply.Message is not { } range)
        {
            return EtcdWriteResult.Unknown;
        }

        // If the write is not visible, the outcome is still unknown: the request may reach etcd later.
        var found = range.Kvs.Count > 0 ? EtcdRequests.ToStoredKey(range.Kvs[0], _keys.Prefix) : null;
        return isApplied(found)
            ? new EtcdWriteResult(WriteOutcome.Written, range.Header.Revision, found)
            : EtcdWriteResult.Unknown;
    }
}
