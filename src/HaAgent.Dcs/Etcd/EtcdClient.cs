using Etcdserverpb;
using Grpc.Core;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd;

/// <summary>
/// Reads and writes the keys of one cluster in etcd. <c>haagentctl</c> uses this class directly; the agent's DCS adds a
/// lease and a watch to it.
/// </summary>
/// <remarks>
/// The client does no background work, and all reads are linearizable. Every call returns by its deadline. Network and
/// etcd errors are returned, not thrown; <see cref="OperationCanceledException"/> means that the caller canceled.
/// </remarks>
public sealed class EtcdClient : IDisposable
{
    private readonly DcsKeys _keys;
    private volatile string _lastFailure = "";

    public EtcdClient(EtcdOptions options, EtcdTiming timing, TimeProvider clock, Random random, ILogger log)
        : this(options, new EtcdConnection(options, timing, clock, random, log)) { }

    internal EtcdClient(EtcdOptions options, EtcdConnection connection)
    {
        _keys = options.Keys;
        Connection = connection;
    }

    /// <summary>Warnings about etcd for the operator, such as an outdated version.</summary>
    public IReadOnlyList<string> Notices => Connection.Notices.All;

    /// <summary>The error message of the last failed call; empty if no call has failed.</summary>
    public string LastFailure => _lastFailure;

    internal EtcdConnection Connection { get; }

    /// <summary>Reads all keys of the cluster.</summary>
    public async Task<DcsReading> ReadAsync(Instant notAfter, CancellationToken stop)
    {
        var (reply, sentAt) = await ReadPrefixAsync(notAfter, stop);
        return reply.Message is { } range
            ? new DcsReading.Answered(Parse(range), sentAt)
            : new DcsReading.Silent(Fail(reply.Status));
    }

    /// <summary>Creates a key, provided that it does not exist.</summary>
    public async Task<WriteOutcome> CreateAsync(
        DcsRecord record,
        string value,
        Instant notAfter,
        CancellationToken stop
    ) => (await CreateKeyAsync(record, value, notAfter, stop)).Outcome;

    /// <summary>Writes a key. If <paramref name="expected"/> is not null, the key must have that version.</summary>
    public async Task<WriteOutcome> WriteAsync(
        DcsRecord record,
        string value,
        DcsVersion? expected,
        Instant notAfter,
        CancellationToken stop
    ) => (await WriteKeyAsync(record, value, expected, notAfter, stop)).Outcome;

    /// <summary>Deletes a key. If <paramref name="expected"/> is not null, the key must have that version.</summary>
    public async Task<WriteOutcome> DeleteAsync(
        DcsRecord record,
        DcsVersion? expected,
        Instant notAfter,
        CancellationToken stop
    ) => (await DeleteKeyAsync(record, expected, notAfter, stop)).Outcome;

    /// <summary>Deletes all keys of the cluster.</summary>
    public async Task<WriteOutcome> DeleteClusterAsync(Instant notAfter, CancellationToken stop)
    {
        var reply = await Connection.RunAsync(
            EtcdPath.Bulk,
            EtcdEffort.UntilDeadline,
            attempt =>
                Connection.CallAsync(
                    EtcdPath.Bulk,
                    EtcdMethods.DeleteRange,
                    EtcdTransactions.DeletePrefix(_keys.Prefix),
                    attempt,
                    stop
                ),
            notAfter,
            stop
        );
        if (!reply.IsOk)
        {
            Fail(reply.Status);
        }

        return reply.IsOk ? WriteOutcome.Written : WriteOutcome.Unknown;
    }

    public void Dispose() => Connection.Dispose();

    internal Task<EtcdWrite> CreateKeyAsync(DcsRecord record, string value, Instant notAfter, CancellationToken stop) =>
        WriteAsync(
            record,
            EtcdTransactions.Create(_keys.PathOf(record), value, lease: 0),
            // Reading back an empty value proves nothing, because another node may have written it.
            key => value.Length > 0 && key?.Value == value,
            notAfter,
            stop
        );

    /// <summary>
    /// Creates the <c>initialize</c> key to claim the bootstrap. If the reply is lost, reads the keys to find out
    /// whether this node's claim succeeded.
    /// </summary>
    /// <param name="member">This node's member key, as currently stored.</param>
    internal async Task<EtcdWrite> ClaimAsync(NodeName self, StoredKey member, Instant notAfter, CancellationToken stop)
    {
        var transaction = EtcdTransactions.Claim(_keys.PathOf(DcsRecord.Initialize), _keys.MemberPath(self), member);
        var write = await WriteAsync(DcsRecord.Initialize, transaction, _ => false, notAfter, stop);
        if (write.Outcome == WriteOutcome.Written)
        {
            return write;
        }

        var (reply, _) = await ReadPrefixAsync(notAfter, stop);
        if (reply.Message is not { } range)
        {
            return EtcdWrite.Unknown;
        }

        var keys = Stored(range).ToDictionary(key => key.Name, StringComparer.Ordinal);
        var claim = keys.GetValueOrDefault(DcsKeys.Initialize);
        var own = keys.GetValueOrDefault(DcsKeys.Member(self));

        // The claim transaction also rewrites this node's member key, so both keys have the same revision.
        return claim is { Value: "" } && claim.ModRevision == own?.ModRevision
            ? new EtcdWrite(WriteOutcome.Written, range.Header.Revision, claim)
            : write;
    }

    internal Task<EtcdWrite> WriteKeyAsync(
        DcsRecord record,
        string value,
        DcsVersion? expected,
        Instant notAfter,
        CancellationToken stop
    ) =>
        WriteAsync(
            record,
            expected is { } version
                ? EtcdTransactions.SetAt(_keys.PathOf(record), value, version.Value)
                : EtcdTransactions.Set(_keys.PathOf(record), value, lease: 0),
            key => key?.Value == value,
            notAfter,
            stop
        );

    internal Task<EtcdWrite> DeleteKeyAsync(
        DcsRecord record,
        DcsVersion? expected,
        Instant notAfter,
        CancellationToken stop
    ) =>
        WriteAsync(
            record,
            expected is { } version
                ? EtcdTransactions.DeleteAt(_keys.PathOf(record), version.Value)
                : EtcdTransactions.Delete(_keys.PathOf(record)),
            key => key is null,
            notAfter,
            stop
        );

    /// <summary>
    /// Writes or deletes a key, provided that the key has the expected version and this node has held the leader lock
    /// without interruption since <paramref name="term"/> began.
    /// </summary>
    /// <param name="value">The new value, or null to delete the key.</param>
    internal Task<EtcdWrite> WriteKeyWhileLeadingAsync(
        NodeName self,
        LeaderTerm term,
        DcsRecord record,
        string? value,
        DcsVersion expected,
        Instant notAfter,
        CancellationToken stop
    ) =>
        WriteAsync(
            record,
            EtcdTransactions.SetWhileLeading(
                _keys.PathOf(record),
                value,
                expected.Value,
                _keys.LeaderPath,
                self.Value,
                term
            ),
            key => key?.Value == value,
            notAfter,
            stop
        );

    /// <summary>
    /// Runs a transaction on one key. If the reply is lost, reads the key back to determine the outcome.
    /// </summary>
    /// <param name="isDone">Returns whether the key, as read afterward, proves that the write was applied.</param>
    internal async Task<EtcdWrite> TransactAsync(
        EtcdPath path,
        string key,
        TxnRequest transaction,
        EtcdEffort effort,
        Func<StoredKey?, bool> isDone,
        Instant notAfter,
        CancellationToken stop
    )
    {
        var mayHaveHappened = false;
        var reply = await Connection.RunAsync(
            path,
            effort,
            async attempt =>
            {
                var answer = await Connection.CallAsync(path, EtcdMethods.Txn, transaction, attempt, stop);
                mayHaveHappened |= !answer.IsOk;
                return answer;
            },
            notAfter,
            stop
        );
        if (reply.Message is { } response)
        {
            var after = EtcdTransactions.KeyAfter(response) is { } left
                ? EtcdTransactions.Stored(left, _keys.Prefix)
                : null;
            var written = EtcdTransactions.TookEffect(response) || (mayHaveHappened && isDone(after));
            return new(written ? WriteOutcome.Written : WriteOutcome.Refused, response.Header.Revision, after);
        }

        Fail(reply.Status);
        return EtcdErrors.Meaning(reply.Status) switch
        {
            EtcdMeaning.LeaseNotFound => new EtcdWrite(WriteOutcome.Refused, Revision: 0, Key: null),
            EtcdMeaning.AnotherEndpoint or EtcdMeaning.Again => await ReadBackAsync(path, key, isDone, notAfter, stop),
            _ => reply.Status.Code is StatusCode.PermissionDenied or StatusCode.ResourceExhausted
                ? EtcdWrite.Denied
                : EtcdWrite.Unknown,
        };
    }

    /// <summary>Stores the status as <see cref="LastFailure"/> and converts it to a <see cref="DcsFailure"/>.</summary>
    internal DcsFailure Fail(GrpcStatus status)
    {
        _lastFailure = status.ToString();
        return EtcdErrors.Failure(status);
    }

    private async Task<(GrpcReply<RangeResponse> Reply, Instant SentAt)> ReadPrefixAsync(
        Instant notAfter,
        CancellationToken stop
    )
    {
        var sentAt = Connection.Now;
        var reply = await Connection.RunAsync(
            EtcdPath.Bulk,
            EtcdEffort.UntilDeadline,
            attempt =>
            {
                sentAt = Connection.Now;
                return Connection.CallAsync(
                    EtcdPath.Bulk,
                    EtcdMethods.Range,
                    EtcdTransactions.ReadPrefix(_keys.Prefix),
                    attempt,
                    stop
                );
            },
            notAfter,
            stop
        );
        return (reply, sentAt);
    }

    private ClusterState Parse(RangeResponse range) =>
        ClusterStateParser.Parse(Stored(range), earlier: null, range.Header.ClusterId, Connection.Guard.Epoch);

    private IEnumerable<StoredKey> Stored(RangeResponse range) =>
        range.Kvs.Select(key => EtcdTransactions.Stored(key, _keys.Prefix));

    private Task<EtcdWrite> WriteAsync(
        DcsRecord record,
        TxnRequest transaction,
        Func<StoredKey?, bool> isDone,
        Instant notAfter,
        CancellationToken stop
    )
    {
        // Bootstrap and synchronous replication depend on these two keys, so their writes are retried. The other keys
        // are written again later anyway.
        var effort = record is DcsRecord.Initialize or DcsRecord.Sync ? EtcdEffort.UntilDeadline : EtcdEffort.Once;
        return TransactAsync(EtcdPath.Bulk, _keys.PathOf(record), transaction, effort, isDone, notAfter, stop);
    }

    private async Task<EtcdWrite> ReadBackAsync(
        EtcdPath path,
        string key,
        Func<StoredKey?, bool> isDone,
        Instant notAfter,
        CancellationToken stop
    )
    {
        var reply = await Connection.RunAsync(
            path,
            EtcdEffort.UntilDeadline,
            attempt => Connection.CallAsync(path, EtcdMethods.Range, EtcdTransactions.Read(key), attempt, stop),
            notAfter,
            stop
        );
        if (reply.Message is not { } range)
        {
            return EtcdWrite.Unknown;
        }

        // If the write is not visible, the outcome is still unknown: the request may reach etcd later.
        var found = range.Kvs.Count > 0 ? EtcdTransactions.Stored(range.Kvs[0], _keys.Prefix) : null;
        return isDone(found) ? new EtcdWrite(WriteOutcome.Written, range.Header.Revision, found) : EtcdWrite.Unknown;
    }
}
