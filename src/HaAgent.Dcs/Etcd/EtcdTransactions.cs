using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using HaAgent.Dcs.Records;
using Mvccpb;

namespace HaAgent.Dcs.Etcd;

/// <summary>Builds the etcd requests that the client sends, and interprets transaction responses.</summary>
/// <remarks>
/// A transaction also reads its key, whether or not the comparison succeeds. The response therefore contains the key's
/// value, revisions and lease, and no second request is needed.
/// </remarks>
internal static class EtcdTransactions
{
    public static RangeRequest Read(string path) => new() { Key = Bytes(path) };

    public static RangeRequest ReadPrefix(string prefix) => new() { Key = Bytes(prefix), RangeEnd = EndOf(prefix) };

    public static WatchRequest Watch(string prefix, long fromRevision) =>
        new()
        {
            CreateRequest = new WatchCreateRequest
            {
                Key = Bytes(prefix),
                RangeEnd = EndOf(prefix),
                StartRevision = fromRevision,
                Fragment = true,
            },
        };

    public static DeleteRangeRequest DeletePrefix(string prefix) =>
        new() { Key = Bytes(prefix), RangeEnd = EndOf(prefix) };

    /// <summary>Creates a key, provided that it does not exist.</summary>
    public static TxnRequest Create(string path, string value, long lease) =>
        When([IsAbsent(path)], [Put(path, value, lease), ReadOp(path)], [ReadOp(path)]);

    /// <summary>
    /// Creates the leader key, provided that it does not exist and no other node has been leader since this node
    /// decided to acquire the lock.
    /// </summary>
    /// <param name="lastWritten">
    /// The keys that a leader writes, each with its revision at the time of the decision (0 if it was absent).
    /// </param>
    /// <remarks>
    /// The request may reach etcd long after the decision. A leader in between would have changed the <c>status</c> key
    /// or, in failsafe mode, the <c>failsafe</c> key.
    /// </remarks>
    public static TxnRequest Acquire(
        string path,
        string value,
        long lease,
        params ReadOnlySpan<(string Path, long Revision)> lastWritten
    ) =>
        When(
            [IsAbsent(path), .. lastWritten.ToArray().Select(record => HasVersion(record.Path, record.Revision))],
            [Put(path, value, lease), ReadOp(path)],
            [ReadOp(path)]
        );

    /// <summary>Creates an empty <c>initialize</c> key, and rewrites this node's member key unchanged.</summary>
    /// <remarks>
    /// An empty value does not identify its writer. Writing both keys in one revision does, because each node writes
    /// only its own member key.
    /// </remarks>
    public static TxnRequest Claim(string path, string memberPath, StoredKey member) =>
        When(
            [IsAbsent(path)],
            [Put(path, "", lease: 0), Put(memberPath, member.Value, member.Lease), ReadOp(path)],
            [ReadOp(path)]
        );

    /// <summary>Writes a key unconditionally.</summary>
    public static TxnRequest Set(string path, string value, long lease) =>
        When([], [Put(path, value, lease), ReadOp(path)], []);

    /// <summary>Writes a key, provided that it has this revision. Revision 0 means that the key is absent.</summary>
    public static TxnRequest SetAt(string path, string value, long modRevision, long lease = 0) =>
        When([HasVersion(path, modRevision)], [Put(path, value, lease), ReadOp(path)], [ReadOp(path)]);

    /// <summary>
    /// Writes or deletes a key, provided that it has this revision and the leader key still belongs to
    /// <paramref name="term"/>.
    /// </summary>
    /// <param name="value">The new value, or null to delete the key.</param>
    /// <param name="modRevision">The expected revision; 0 means that the key is absent.</param>
    /// <remarks>
    /// The request may reach etcd long after the decision, when another leader has already relied on the old value.
    /// </remarks>
    public static TxnRequest SetWhileLeading(
        string path,
        string? value,
        long modRevision,
        string leaderPath,
        string name,
        LeaderTerm term
    ) =>
        When(
            [
                HasVersion(path, modRevision),
                HoldsValue(leaderPath, name),
                HangsOn(leaderPath, term.Lease),
                WasCreatedAt(leaderPath, term.CreateRevision),
            ],
            value is null ? [DeleteOp(path)] : [Put(path, value, lease: 0), ReadOp(path)],
            [ReadOp(path)]
        );

    /// <summary>Attaches the leader key to another lease, provided that the key still contains this name.</summary>
    /// <param name="createRevision">If not null, the key must not have been deleted since this revision.</param>
    /// <param name="mayCreate">Whether the same transaction creates the key if it does not exist.</param>
    public static TxnRequest Move(string path, string name, long lease, long? createRevision, bool mayCreate)
    {
        var isOurs = createRevision is { } revision
            ? new[] { HoldsValue(path, name), WasCreatedAt(path, revision) }
            : [HoldsValue(path, name)];
        var otherwise = mayCreate ? new RequestOp { RequestTxn = Create(path, name, lease) } : ReadOp(path);
        return When(isOurs, [Put(path, name, lease), ReadOp(path)], [otherwise]);
    }

    /// <summary>Deletes a key, provided that it has this value and this lease.</summary>
    public static TxnRequest DeleteIfHolds(string path, string value, long lease) =>
        When([HoldsValue(path, value), HangsOn(path, lease)], [DeleteOp(path)], [ReadOp(path)]);

    public static TxnRequest Delete(string path) => When([], [DeleteOp(path)], []);

    /// <summary>Deletes a key, provided that it has this revision.</summary>
    public static TxnRequest DeleteAt(string path, long modRevision) =>
        When([HasVersion(path, modRevision)], [DeleteOp(path)], [ReadOp(path)]);

    /// <summary>
    /// Builds a transaction that tests whether the user may read the cluster's keys and write the leader key. The write
    /// never runs, because no key has a negative create revision, but etcd checks the permissions for both branches.
    /// </summary>
    public static TxnRequest NameLeader(DcsKeys keys)
    {
        var read = ReadPrefix(keys.Prefix);
        read.Limit = 1;
        return When(
            [WasCreatedAt(keys.LeaderPath, -1)],
            [Put(keys.LeaderPath, "", lease: 0)],
            [new RequestOp { RequestRange = read }]
        );
    }

    /// <summary>Returns whether the transaction, or the transaction nested in it, applied its write.</summary>
    public static bool TookEffect(TxnResponse response) => response.Succeeded || (Nested(response)?.Succeeded ?? false);

    /// <summary>Returns the key as of the end of the transaction, or null if it is absent.</summary>
    public static KeyValue? KeyAfter(TxnResponse response)
    {
        var answers = (Nested(response) ?? response).Responses;
        return answers.LastOrDefault(answer => answer.ResponseRange is not null)?.ResponseRange.Kvs.FirstOrDefault();
    }

    public static StoredKey Stored(KeyValue key, string prefix) =>
        new(
            StoredText.Decode(key.Key.Span[Encoding.UTF8.GetByteCount(prefix)..]),
            StoredText.Decode(key.Value.Span),
            key.ModRevision,
            key.CreateRevision,
            key.Lease
        );

    private static TxnResponse? Nested(TxnResponse response) =>
        response.Responses.FirstOrDefault(answer => answer.ResponseTxn is not null)?.ResponseTxn;

    private static TxnRequest When(Compare[] compare, RequestOp[] success, RequestOp[] failure) =>
        new()
        {
            Compare = { compare },
            Success = { success },
            Failure = { failure },
        };

    private static Compare IsAbsent(string path) => WasCreatedAt(path, 0);

    private static Compare WasCreatedAt(string path, long revision) =>
        new()
        {
            Key = Bytes(path),
            Target = Compare.Types.CompareTarget.Create,
            Result = Compare.Types.CompareResult.Equal,
            CreateRevision = revision,
        };

    private static Compare HasVersion(string path, long revision) =>
        new()
        {
            Key = Bytes(path),
            Target = Compare.Types.CompareTarget.Mod,
            Result = Compare.Types.CompareResult.Equal,
            ModRevision = revision,
        };

    private static Compare HangsOn(string path, long lease) =>
        new()
        {
            Key = Bytes(path),
            Target = Compare.Types.CompareTarget.Lease,
            Result = Compare.Types.CompareResult.Equal,
            Lease = lease,
        };

    private static Compare HoldsValue(string path, string value) =>
        new()
        {
            Key = Bytes(path),
            Target = Compare.Types.CompareTarget.Value,
            Result = Compare.Types.CompareResult.Equal,
            Value = Bytes(value),
        };

    private static RequestOp Put(string path, string value, long lease) =>
        new()
        {
            RequestPut = new PutRequest
            {
                Key = Bytes(path),
                Value = Bytes(value),
                Lease = lease,
            },
        };

    private static RequestOp DeleteOp(string path) =>
        new() { RequestDeleteRange = new DeleteRangeRequest { Key = Bytes(path) } };

    private static RequestOp ReadOp(string path) => new() { RequestRange = Read(path) };

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    /// <summary>
    /// Returns the exclusive end of the key range with this prefix. The prefix ends with a slash, so incrementing its
    /// last byte cannot overflow.
    /// </summary>
    private static ByteString EndOf(string prefix)
    {
        var bytes = Encoding.UTF8.GetBytes(prefix);
        bytes[^1]++;
        return ByteString.CopyFrom(bytes);
    }
}
