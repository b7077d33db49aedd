using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using HaAgent.Dcs.Records;
using Mvccpb;

namespace HaAgent.Dcs.Etcd;

/// <summary>Every compare-and-set that we use, and every other write and read, as requests to etcd.</summary>
/// <remarks>
/// A transaction also reads its key, whether the compare succeeded or not. So the answer says who holds the key, since which revision and on
/// which lease, without a second request.
/// </remarks>
internal static class EtcdTransactions
{
    public static RangeRequest Read(string path) => new() { Key = Bytes(path) };

    public static RangeRequest ReadPrefix(string prefix) => new() { Key = Bytes(prefix), RangeEnd = EndOf(prefix) };

    public static WatchRequest Watch(string prefix, long fromRevision) =>
        new()
        {
            CreateRequest = new()
            {
                Key = Bytes(prefix),
                RangeEnd = EndOf(prefix),
                StartRevision = fromRevision,
                Fragment = true,
            },
        };

    public static DeleteRangeRequest DeletePrefix(string prefix) =>
        new() { Key = Bytes(prefix), RangeEnd = EndOf(prefix) };

    /// <summary>Creates a key that must not exist: the leader key in a race, <c>initialize</c> in a bootstrap.</summary>
    public static TxnRequest Create(string path, string value, long lease) =>
        When([IsAbsent(path)], [Put(path, value, lease), ReadOp(path)], [ReadOp(path)]);

    /// <summary>
    /// Takes the leader key if nobody holds it, and if there was no other leader since the decision to take it. A leader writes its status, so a
    /// changed status shows this, and in failsafe mode a changed list of members. The request may arrive long after the decision.
    /// </summary>
    /// <param name="lastWritten">What the last leader has written, by path, with its revision when the decision was made; 0: there was none.</param>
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

    /// <summary>Creates <c>initialize</c> as an empty claim, and writes the own member key again with it, unchanged.</summary>
    /// <remarks>
    /// An empty value does not tell who wrote it. Two keys of one revision do: only the claimant writes its member key.
    /// </remarks>
    public static TxnRequest Claim(string path, string memberPath, StoredKey member) =>
        When(
            [IsAbsent(path)],
            [Put(path, "", lease: 0), Put(memberPath, member.Value, member.Lease), ReadOp(path)],
            [ReadOp(path)]
        );

    /// <summary>Writes whatever is there.</summary>
    public static TxnRequest Set(string path, string value, long lease) =>
        When([], [Put(path, value, lease), ReadOp(path)], []);

    /// <summary>Writes if the key has this version; 0: if it is absent.</summary>
    public static TxnRequest SetAt(string path, string value, long modRevision, long lease = 0) =>
        When([HasVersion(path, modRevision)], [Put(path, value, lease), ReadOp(path)], [ReadOp(path)]);

    /// <summary>
    /// Writes or deletes a key that has this version, while the leader key is the one of this <paramref name="term"/>. The request may arrive long
    /// after the decision, when another leader has relied on what the key says.
    /// </summary>
    /// <param name="value">Null: delete the key.</param>
    /// <param name="modRevision">0: the key is absent.</param>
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

    /// <summary>Binds the leader key to another lease if it still has this name.</summary>
    /// <param name="createRevision">If known: only if the key was never deleted since.</param>
    /// <param name="mayCreate">If nobody holds it any more, take it again, in the same transaction.</param>
    public static TxnRequest Move(string path, string name, long lease, long? createRevision, bool mayCreate)
    {
        var isOurs = createRevision is { } revision
            ? new[] { HoldsValue(path, name), WasCreatedAt(path, revision) }
            : [HoldsValue(path, name)];
        var otherwise = mayCreate ? new RequestOp { RequestTxn = Create(path, name, lease) } : ReadOp(path);
        return When(isOurs, [Put(path, name, lease), ReadOp(path)], [otherwise]);
    }

    /// <summary>Deletes if the key still holds this value, on this lease.</summary>
    public static TxnRequest DeleteIfHolds(string path, string value, long lease) =>
        When([HoldsValue(path, value), HangsOn(path, lease)], [DeleteOp(path)], [ReadOp(path)]);

    public static TxnRequest Delete(string path) => When([], [DeleteOp(path)], []);

    /// <summary>Deletes if the key has this version.</summary>
    public static TxnRequest DeleteAt(string path, long modRevision) =>
        When([HasVersion(path, modRevision)], [DeleteOp(path)], [ReadOp(path)]);

    /// <summary>
    /// Reads one of the cluster's keys and writes nothing, because no key was ever created at a revision below zero. But etcd allows it only to
    /// a user who may write the leader key.
    /// </summary>
    public static TxnRequest NameLeader(DcsKeys keys)
    {
        var read = ReadPrefix(keys.Prefix);
        read.Limit = 1;
        return When(
            [WasCreatedAt(keys.LeaderPath, -1)],
            [Put(keys.LeaderPath, "", lease: 0)],
            [new() { RequestRange = read }]
        );
    }

    /// <summary>Did a put or delete happen, in the transaction or in the one nested in it?</summary>
    public static bool TookEffect(TxnResponse response) => response.Succeeded || (Nested(response)?.Succeeded ?? false);

    /// <summary>The key as the transaction left it; null when it is absent.</summary>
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
            RequestPut = new()
            {
                Key = Bytes(path),
                Value = Bytes(value),
                Lease = lease,
            },
        };

    private static RequestOp DeleteOp(string path) => new() { RequestDeleteRange = new() { Key = Bytes(path) } };

    private static RequestOp ReadOp(string path) => new() { RequestRange = Read(path) };

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    /// <summary>The first key after all that begin with the prefix. A prefix ends with a slash, so its last byte can grow.</summary>
    private static ByteString EndOf(string prefix)
    {
        var bytes = Encoding.UTF8.GetBytes(prefix);
        bytes[^1]++;
        return ByteString.CopyFrom(bytes);
    }
}
