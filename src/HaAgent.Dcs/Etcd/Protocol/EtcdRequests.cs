using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Values;
using HaAgent.Platform.Text;
using Mvccpb;

namespace HaAgent.Dcs.Etcd.Protocol;

/// <summary>Builds the etcd requests that the client sends, and interprets transaction responses.</summary>
/// <remarks>
/// Each branch of a transaction ends by reading the key, unless that branch deletes it. The response therefore contains
/// the key's value, revisions and lease even if the comparison fails, and no second request is needed.
/// </remarks>
internal static class EtcdRequests
{
    public static RangeRequest Read(string path) => new() { Key = ToBytes(path) };

    public static RangeRequest ReadPrefix(string prefix) =>
        new() { Key = ToBytes(prefix), RangeEnd = GetRangeEnd(prefix) };

    public static WatchRequest Watch(string prefix, long fromRevision) =>
        new()
        {
            CreateRequest = new WatchCreateRequest
            {
                Key = ToBytes(prefix),
                RangeEnd = GetRangeEnd(prefix),
                StartRevision = fromRevision,
                Fragment = true,
            },
        };

    public static DeleteRangeRequest DeletePrefix(string prefix) =>
        new() { Key = ToBytes(prefix), RangeEnd = GetRangeEnd(prefix) };

    /// <summary>Creates a key, provided that it does not exist.</summary>
    public static TxnRequest Create(string path, string value, long lease) =>
        Transaction([IsAbsent(path)], [PutOp(path, value, lease), ReadOp(path)], [ReadOp(path)]);

    /// <summary>
    /// Creates the leader key, provided that it does not exist and no other node has been leader since this node
    /// decided to acquire the lock.
    /// </summary>
    /// <param name="unchangedKeys">
    /// The keys that a leader writes, each with its revision at the time of the decision (0 if it was absent).
    /// </param>
    /// <remarks>
    /// The request may reach etcd long after the decision. Any leader in the meantime would have changed the
    /// <c>status</c> key or, in failsafe mode, the <c>failsafe</c> key, which makes the transaction fail.
    /// </remarks>
    public static TxnRequest Acquire(
        string path,
        string value,
        long lease,
        params ReadOnlySpan<(string Path, long Revision)> unchangedKeys
    ) =>
        Transaction(
            [IsAbsent(path), .. unchangedKeys.ToArray().Select(key => HasModRevision(key.Path, key.Revision))],
            [PutOp(path, value, lease), ReadOp(path)],
            [ReadOp(path)]
        );

    /// <inheritdoc cref="IDcsTakeover.TakeOverAsync" path="/summary"/>
    public static TxnRequest TakeOver(DcsKeys keys, ClusterState basis, NodeName self, long lease)
    {
        var holderPath = keys.GetMemberPath(basis.LeaderName);
        return Transaction(
            [
                IsUnchanged(keys.LeaderPath, basis.Leader?.Version),
                IsUnchanged(holderPath, basis.LeaderMember?.KeyVersion),
                IsUnchanged(keys.GetPath(DcsRecord.Sync), basis.Sync.Version),
                IsUnchanged(keys.GetPath(DcsRecord.Config), basis.ConfigVersion),
                IsUnchanged(keys.GetPath(DcsRecord.Challenge), basis.ChallengeVersion),
            ],
            [
                DeleteOp(holderPath),
                PutOp(keys.GetPath(DcsRecord.Deposed), DeposedRecord.WriteTakeover(basis, self), lease: 0),
                PutOp(keys.LeaderPath, self.Value, lease),
                ReadOp(keys.LeaderPath),
            ],
            [ReadOp(keys.LeaderPath)]
        );

        static Compare IsUnchanged(string path, DcsVersion? version) => HasModRevision(path, version?.ToNumber() ?? 0);
    }

    /// <summary>
    /// Creates an empty <c>initialize</c> key if none exists. The same transaction rewrites this node's member key with
    /// its current value.
    /// </summary>
    /// <remarks>
    /// An empty value does not identify its writer, but the member key does: that key gets the same revision as the
    /// <c>initialize</c> key, and each node writes only its own member key.
    /// </remarks>
    public static TxnRequest ClaimBootstrap(string path, string memberPath, StoredKey member) =>
        Transaction(
            [IsAbsent(path)],
            [PutOp(path, "", lease: 0), PutOp(memberPath, member.Value, member.Lease.ToNumber()), ReadOp(path)],
            [ReadOp(path)]
        );

    /// <summary>Writes a key, or deletes it if <paramref name="value"/> is null.</summary>
    /// <param name="modRevision">The revision that the key must have; 0 if it must be absent, and null for any.</param>
    public static TxnRequest Write(string path, string? value, long? modRevision = null, long lease = 0) =>
        Transaction(
            modRevision is { } revision ? [HasModRevision(path, revision)] : [],
            value is null ? [DeleteOp(path)] : [PutOp(path, value, lease), ReadOp(path)],
            [ReadOp(path)]
        );

    /// <summary>Adds the condition that the leader key is still the one of the given tenure.</summary>
    public static TxnRequest WhileLeader(this TxnRequest transaction, string path, string name, LeaderTenure tenure)
    {
        transaction.Compare.Add(HasValue(path, name));
        transaction.Compare.Add(HasLease(path, tenure.Lease));
        transaction.Compare.Add(HasCreateRevision(path, tenure.CreateRevision));
        return transaction;
    }

    /// <summary>
    /// Attaches the leader key to another lease, provided that the key still contains the member name
    /// <paramref name="name"/>.
    /// </summary>
    /// <param name="createRevision">
    /// If not null, the key must still have this create revision, which proves that it was not deleted in between.
    /// </param>
    /// <param name="mayCreate">Whether the same transaction creates the key if it does not exist.</param>
    public static TxnRequest MoveToLease(string path, string name, long lease, long? createRevision, bool mayCreate)
    {
        var conditions = createRevision is { } revision
            ? new[] { HasValue(path, name), HasCreateRevision(path, revision) }
            : [HasValue(path, name)];
        var otherwise = mayCreate ? new RequestOp { RequestTxn = Create(path, name, lease) } : ReadOp(path);
        return Transaction(conditions, [PutOp(path, name, lease), ReadOp(path)], [otherwise]);
    }

    /// <summary>Deletes a key, provided that it has the given value and lease.</summary>
    public static TxnRequest DeleteIfValueAndLease(string path, string value, long lease) =>
        Transaction([HasValue(path, value), HasLease(path, lease)], [DeleteOp(path)], [ReadOp(path)]);

    /// <summary>
    /// Builds a transaction that tests whether the user may read the cluster's keys and write the leader key. The write
    /// never runs, because no key has a negative create revision, but etcd checks the permissions for both branches.
    /// </summary>
    /// <param name="self">This member's name. A process without one is no member, and needs only read access.</param>
    public static TxnRequest ProbePermissions(DcsKeys keys, NodeName self)
    {
        var read = ReadPrefix(keys.Prefix);
        read.Limit = 1;
        return Transaction(
            [HasCreateRevision(keys.LeaderPath, -1)],
            self.IsNone ? [] : [PutOp(keys.LeaderPath, "", lease: 0)],
            [new RequestOp { RequestRange = read }]
        );
    }

    /// <summary>Returns whether the transaction, or the transaction nested in it, applied its write.</summary>
    public static bool WasApplied(TxnResponse response) =>
        response.Succeeded || (GetNestedResponse(response)?.Succeeded ?? false);

    /// <summary>Returns the key as of the end of the transaction, or null if it is absent.</summary>
    public static KeyValue? GetResultingKey(TxnResponse response)
    {
        var responses = (GetNestedResponse(response) ?? response).Responses;
        return responses
            .LastOrDefault(operation => operation.ResponseRange is not null)
            ?.ResponseRange.Kvs.FirstOrDefault();
    }

    public static StoredKey ToStoredKey(KeyValue key, string prefix) =>
        new(
            LosslessText.Decode(key.Key.Span[Encoding.UTF8.GetByteCount(prefix)..]),
            LosslessText.Decode(key.Value.Span),
            key.ModRevision,
            key.CreateRevision,
            LeaseId.FromNumber(key.Lease)
        );

    private static TxnResponse? GetNestedResponse(TxnResponse response) =>
        response.Responses.FirstOrDefault(operation => operation.ResponseTxn is not null)?.ResponseTxn;

    private static TxnRequest Transaction(Compare[] compare, RequestOp[] success, RequestOp[] failure) =>
        new()
        {
            Compare = { compare },
            Success = { success },
            Failure = { failure },
        };

    private static Compare IsAbsent(string path) => HasCreateRevision(path, 0);

    private static Compare HasCreateRevision(string path, long revision) =>
        new()
        {
            Key = ToBytes(path),
            Target = Compare.Types.CompareTarget.Create,
            Result = Compare.Types.CompareResult.Equal,
            CreateRevision = revision,
        };

    private static Compare HasModRevision(string path, long revision) =>
        new()
        {
            Key = ToBytes(path),
            Target = Compare.Types.CompareTarget.Mod,
            Result = Compare.Types.CompareResult.Equal,
            ModRevision = revision,
        };

    private static Compare HasLease(string path, long lease) =>
        new()
        {
            Key = ToBytes(path),
            Target = Compare.Types.CompareTarget.Lease,
            Result = Compare.Types.CompareResult.Equal,
            Lease = lease,
        };

    private static Compare HasValue(string path, string value) =>
        new()
        {
            Key = ToBytes(path),
            Target = Compare.Types.CompareTarget.Value,
            Result = Compare.Types.CompareResult.Equal,
            Value = ToBytes(value),
        };

    private static RequestOp PutOp(string path, string value, long lease) =>
        new()
        {
            RequestPut = new PutRequest
            {
                Key = ToBytes(path),
                Value = ToBytes(value),
                Lease = lease,
            },
        };

    private static RequestOp DeleteOp(string path) =>
        new() { RequestDeleteRange = new DeleteRangeRequest { Key = ToBytes(path) } };

    private static RequestOp ReadOp(string path) => new() { RequestRange = Read(path) };

    private static ByteString ToBytes(string text) => ByteString.CopyFromUtf8(text);

    /// <summary>
    /// Returns the exclusive end of the key range with this prefix. The prefix ends with a slash, so incrementing its
    /// last byte cannot overflow.
    /// </summary>
    private static ByteString GetRangeEnd(string prefix)
    {
        var bytes = Encoding.UTF8.GetBytes(prefix);
        bytes[^1]++;
        return ByteString.CopyFrom(bytes);
    }
}
