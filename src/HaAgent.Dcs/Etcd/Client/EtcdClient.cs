using Etcdserverpb;
using Grpc.Core;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd.Client;

/// <summary>
/// Reads and writes the keys of one cluster in etcd. <c>haagentctl</c> uses it through
/// <see cref="EtcdOperatorDcs"/>, and the agent through <see cref="EtcdDcs"/>, which adds a lease and a watch.
/// </summary>
/// <remarks>
/// The client does no background work, and all reads are linearizable. Every call returns by its deadline. Network and
/// etcd errors are returned, not thrown; <see cref="OperationCanceledException"/> means that the caller canceled.
/// </remarks>
public sealed class EtcdClient : IDisposable
{
    private readonly DcsKeys _keys;
    private volatile string _lastFailure = "";

    public EtcdClient(EtcdOptions options, CacheTiming timing, TimeProvider clock, Random random, ILogger log)
        : this(options, new EtcdConnection(options, timing, clock, random, log)) { }

    internal EtcdClient(EtcdOptions options, EtcdConnection connection)
    {
        _keys = options.Keys;
        Connection = connection;
    }

    /// <summary>Warnings about etcd for the operator, such as an outdated version.</summary>
    public IReadOnlyList<string> Notices => Connection.Notices.All;

    /// <summary>
    /// The error message of the last failed call; empty if no call has failed. A failure that the client itself caused,
    /// for example by leaving almost no time for the call, does not replace an earlier message.
    /// </summary>
    public string LastFailure => _lastFailure;

    internal EtcdConnection Connection { get; }

    /// <summary>Reads all keys of the cluster.</summary>
    public async Task<DcsReading> ReadAsync(Instant deadline, CancellationToken cancellationToken)
    {
        var (reply, sentAt) = await ReadPrefixAsync(deadline, cancellationToken);
        return reply.Message is { } range
            ? new DcsReading.Available(Parse(range), sentAt)
            : new DcsReading.Unavailable(RecordFailure(reply.Status));
    }

    /// <summary>Returns the names of all keys in the namespace, relative to it; null if the read has failed.</summary>
    public async Task<IEnumerable<string>?> ListNamespaceAsync(Instant deadline, CancellationToken cancellationToken)
    {
        var request = EtcdRequests.ReadPrefix(_keys.NamespacePrefix);
        request.KeysOnly = true;
        var reply = await Connection.RunAsync(
            EtcdChannelKind.Bulk,
            EtcdRetryMode.UntilDeadline,
            attempt =>
                Connection.CallAsync(EtcdChannelKind.Bulk, EtcdMethods.Range, request, attempt, cancellationToken),
            deadline,
            cancellationToken
        );
        if (!reply.IsOk)
        {
            RecordFailure(reply.Status);
        }

        return reply.Message?.Kvs.Select(key => EtcdRequests.ToStoredKey(key, _keys.NamespacePrefix).Name);
    }

    /// <summary>Creates a key, provided that it does not exist.</summary>
    public async Task<WriteOutcome> CreateAsync(
        DcsRecord record,
        string value,
        Instant deadline,
        CancellationToken cancellationToken
    ) => (await CreateKeyAsync(record, value, deadline, cancellationToken)).Outcome;

    /// <summary>Writes a key. If <paramref name="expected"/> is not null, the key must have that version.</summary>
    public async Task<WriteOutcome> WriteAsync(
        DcsRecord record,
        string value,
        DcsVersion? expected,
        Instant deadline,
        CancellationToken cancellationToken
    ) => (await WriteKeyAsync(record, value, expected, deadline, cancellationToken)).Outcome;

    /// <summary>Deletes a key. If <paramref name="expected"/> is not null, the key must have that version.</summary>
    public async Task<WriteOutcome> DeleteAsync(
        DcsRecord record,
        DcsVersion? expected,
        Instant deadline,
        CancellationToken cancellationToken
    ) => (await DeleteKeyAsync(record, expected, deadline, cancellationToken)).Outcome;

    /// <summary>Deletes all keys of the cluster.</summary>
    public async Task<WriteOutcome> DeleteClusterAsync(Instant deadline, CancellationToken cancellationToken)
    {
        var reply = await Connection.RunAsync(
            EtcdChannelKind.Bulk,
            EtcdRetryMode.UntilDeadline,
            attempt =>
                Connection.CallAsync(
                    EtcdChannelKind.Bulk,
                    EtcdMethods.DeleteRange,
                    EtcdRequests.DeletePrefix(_keys.Prefix),
                    attempt,
                    cancellationToken
                ),
            deadline,
            cancellationToken
        );
        if (!reply.IsOk)
        {
            RecordFailure(reply.Status);
        }

        return reply.IsOk ? WriteOutcome.Written : WriteOutcome.Unknown;
    }

    public void Dispose() => Connection.Dispose();

    internal Task<EtcdWriteResult> CreateKeyAsync(
        DcsRecord record,
        string value,
        Instant deadline,
        CancellationToken cancellationToken
    ) =>
        WriteAsync(
            record,
            EtcdRequests.Create(_keys.GetPath(record), value, lease: 0),
            // Reading back an empty value does not prove that this write succeeded: another node may have written the
            // same empty value.
            key => value.Length > 0 && key?.Value == value,
            deadline,
            cancellationToken
        );

    /// <summary>
    /// Creates the <c>initialize</c> key to claim the bootstrap. If etcd does not confirm the write, reads the keys,
    /// because an attempt whose reply was lost may have succeeded.
    /// </summary>
    /// <param name="member">This node's member key, as currently stored.</param>
    internal async Task<EtcdWriteResult> ClaimBootstrapAsync(
        NodeName self,
        StoredKey member,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        var transaction = EtcdRequests.ClaimBootstrap(
            _keys.GetPath(DcsRecord.Initialize),
            _keys.GetMemberPath(self),
            member
        );
        var write = await WriteAsync(DcsRecord.Initialize, transaction, _ => false, deadline, cancellationToken);
        if (write.Outcome == WriteOutcome.Written)
        {
            return write;
        }

        var (reply, _) = await ReadPrefixAsync(deadline, cancellationToken);
        if (reply.Message is not { } range)
        {
            return EtcdWriteResult.Unknown;
        }

        var keys = ToStoredKeys(range).ToDictionary(key => key.Name, StringComparer.Ordinal);
        var claim = keys.GetValueOrDefault(DcsKeys.Initialize);
        var ownMemberKey = keys.GetValueOrDefault(DcsKeys.GetMemberKeyName(self));

        // The claim transaction also rewrites this node's member key. So if both keys have the same revision, this node
        // created the initialize key.
        return claim is { Value: "" } && claim.ModRevision == ownMemberKey?.ModRevision
            ? new EtcdWriteResult(WriteOutcome.Written, range.Header.Revision, claim)
            : write;
    }

    internal Task<EtcdWriteResult> WriteKeyAsync(
        DcsRecord record,
        string value,
        DcsVersion? expected,
        Instant deadline,
        CancellationToken cancellationToken
    ) =>
        WriteAsync(
            record,
            expected is { } version
                ? EtcdRequests.SetIfModRevision(_keys.GetPath(record), value, version.ToNumber())
                : EtcdRequests.Set(_keys.GetPath(record), value, lease: 0),
            key => key?.Value == value,
            deadline,
            cancellationToken
        );

    internal Task<EtcdWriteResult> DeleteKeyAsync(
        DcsRecord record,
        DcsVersion? expected,
        Instant deadline,
        CancellationToken cancellationToken
    ) =>
        WriteAsync(
            record,
            expected is { } version
                ? EtcdRequests.DeleteIfModRevision(_keys.GetPath(record), version.ToNumber())
                : EtcdRequests.Delete(_keys.GetPath(record)),
            key => key is null,
            deadline,
            cancellationToken
        );

    /// <summary>
    /// Writes or deletes a key, provided that the key has the expected version and this node has held the leader lock
    /// without interruption since <paramref name="tenure"/> began.
    /// </summary>
    /// <param name="value">The new value, or null to delete the key.</param>
    internal Task<EtcdWriteResult> WriteKeyAsLeaderAsync(
        NodeName self,
        LeaderTenure tenure,
        DcsRecord record,
        string? value,
        DcsVersion expected,
        Instant deadline,
        CancellationToken cancellationToken
    ) =>
        WriteAsync(
            record,
            EtcdRequests.SetAsLeader(
                _keys.GetPath(record),
                value,
                expected.ToNumber(),
                _keys.LeaderPath,
                self.Value,
                tenure
            ),
            key => key?.Value == value,
            deadline,
            cancellationToken
        );

    /// <summary>
    /// Runs a transaction on one key. If the reply is lost, reads the key back to determine the outcome.
    /// </summary>
    /// <param name="isApplied">Returns whether the key, as read afterward, proves that the write was applied.</param>
    internal async Task<EtcdWriteResult> TransactAsync(
        EtcdChannelKind channelKind,
        string path,
        TxnRequest transaction,
        EtcdRetryMode retryMode,
        Func<StoredKey?, bool> isApplied,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        var mayHaveCommitted = false;
        var reply = await Connection.RunAsync(
            channelKind,
            retryMode,
            async attempt =>
            {
                var attemptReply = await Connection.CallAsync(
                    channelKind,
                    EtcdMethods.Txn,
                    transaction,
                    attempt,
                    cancellationToken
                );
                mayHaveCommitted |= !attemptReply.IsOk;
                return attemptReply;
            },
            deadline,
            cancellationToken
        );
        if (reply.Message is { } response)
        {
            var keyAfter = EtcdRequests.GetResultingKey(response) is { } keyValue
                ? EtcdRequests.ToStoredKey(keyValue, _keys.Prefix)
                : null;
            var written = EtcdRequests.WasApplied(response) || (mayHaveCommitted && isApplied(keyAfter));
            return new(written ? WriteOutcome.Written : WriteOutcome.Conflict, response.Header.Revision, keyAfter);
        }

        RecordFailure(reply.Status);
        return EtcdErrors.Classify(reply.Status) switch
        {
            EtcdStatusKind.LeaseNotFound => new EtcdWriteResult(WriteOutcome.Conflict, Revision: 0, Key: null),
            EtcdStatusKind.RetryOtherEndpoint or EtcdStatusKind.RetrySameEndpoint => await ReadBackAsync(
                channelKind,
                path,
                isApplied,
                deadline,
                cancellationToken
            ),
            _ => reply.Status.Code is StatusCode.PermissionDenied or StatusCode.ResourceExhausted
                ? EtcdWriteResult.Denied
                : EtcdWriteResult.Unknown,
        };
    }

    /// <summary>
    /// Stores the status text as <see cref="LastFailure"/>, and returns the status as a <see cref="DcsFailure"/>. A
    /// failure that the client caused does not replace an earlier message.
    /// </summary>
    internal DcsFailure RecordFailure(GrpcStatus status)
    {
        if (!status.IsCausedByClient || _lastFailure.Length == 0)
        {
            _lastFailure = status.ToString();
        }

        return EtcdErrors.ToDcsFailure(status);
    }

    private async Task<(GrpcReply<RangeResponse> Reply, Instant SentAt)> ReadPrefixAsync(
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        var sentAt = Connection.Now;
        var reply = await Connection.RunAsync(
            EtcdChannelKind.Bulk,
            EtcdRetryMode.UntilDeadline,
            attempt =>
            {
                sentAt = Connection.Now;
                return Connection.CallAsync(
                    EtcdChannelKind.Bulk,
                    EtcdMethods.Range,
                    EtcdRequests.ReadPrefix(_keys.Prefix),
                    attempt,
                    cancellationToken
                );
            },
            deadline,
            cancellationToken
        );
        return (reply, sentAt);
    }

    private ClusterState Parse(RangeResponse range) =>
        ClusterStateParser.Parse(
            ToStoredKeys(range),
            previous: null,
            range.Header.ClusterId,
            Connection.TermTracker.Epoch
        );

    private IEnumerable<StoredKey> ToStoredKeys(RangeResponse range) =>
        range.Kvs.Select(key => EtcdRequests.ToStoredKey(key, _keys.Prefix));

    private Task<EtcdWriteResult> WriteAsync(
        DcsRecord record,
        TxnRequest transaction,
        Func<StoredKey?, bool> isApplied,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        // Bootstrap and synchronous replication depend on the initialize and sync keys, so those writes are retried.
        // Any other key gets one attempt, because the caller can repeat the write later.
        var retryMode = record is DcsRecord.Initialize or DcsRecord.Sync
            ? EtcdRetryMode.UntilDeadline
            : EtcdRetryMode.Once;
        return TransactAsync(
            EtcdChannelKind.Bulk,
            _keys.GetPath(record),
            transaction,
            retryMode,
            isApplied,
            deadline,
            cancellationToken
        );
    }

    private async Task<EtcdWriteResult> ReadBackAsync(
        EtcdChannelKind channelKind,
        string path,
        Func<StoredKey?, bool> isApplied,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        var reply = await Connection.RunAsync(
            channelKind,
            EtcdRetryMode.UntilDeadline,
            attempt =>
                Connection.CallAsync(
                    channelKind,
                    EtcdMethods.Range,
                    EtcdRequests.Read(path),
                    attempt,
                    cancellationToken
                ),
            deadline,
            cancellationToken
        );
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
