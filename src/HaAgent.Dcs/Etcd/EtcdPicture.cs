using System.Collections.Immutable;
using Etcdserverpb;
using HaAgent.Core.Model;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;

namespace HaAgent.Dcs.Etcd;

/// <summary>The result of one linearizable read of all keys of the cluster.</summary>
internal sealed record KeysRead(ImmutableArray<StoredKey> Keys, ResponseHeader Header)
{
    /// <summary>The <see cref="TermGuard.Epoch"/> of the response.</summary>
    public long Epoch { get; init; }

    public StoredKey? Find(string name) => Keys.FirstOrDefault(key => key.Name == name);
}

/// <summary>
/// Refreshes the <see cref="KeyCache"/> with linearizable reads, and records when the cache was last confirmed to be
/// current.
/// </summary>
/// <remarks>
/// The watch uses such a read to verify the cache, and a lease renewal uses one to confirm the leader key. On the
/// leader, the renewals therefore make further reads unnecessary. The keys total only a few kilobytes.
/// </remarks>
internal sealed class EtcdPicture(EtcdConnection connection, KeyCache cache, DcsKeys keys)
{
    private readonly Lock _gate = new();
    private readonly Pulse _news = new();
    private Instant? _currentAt;
    private Instant? _newsAt;

    /// <summary>Raised on any thread after a read has confirmed the cache.</summary>
    public event Action? Confirmed;

    public KeyCache Cache => cache;

    public DcsKeys Keys => keys;

    /// <summary>Completes after the next successful read or the next change of the timing settings.</summary>
    public Task Next => _news.Next;

    public void JudgeAnew() => _news.Beat();

    /// <summary>
    /// The instant up to which the cache is known to contain every change; null before the first read.
    /// </summary>
    public Instant? CurrentAt
    {
        get
        {
            lock (_gate)
            {
                return _currentAt;
            }
        }
    }

    /// <summary>
    /// When a read last found a change that the watch had not delivered; null if that has never happened.
    /// </summary>
    public Instant? NewsAt
    {
        get
        {
            lock (_gate)
            {
                return _newsAt;
            }
        }
    }

    public async Task<GrpcReply<KeysRead>> ReadAsync(EtcdPath path, EtcdAttempt attempt, CancellationToken stop)
    {
        var sentAt = connection.Now;
        var cached = cache.Snapshot();
        var reply = await connection.CallAsync(
            path,
            EtcdMethods.Range,
            EtcdTransactions.ReadPrefix(keys.Prefix),
            attempt,
            stop
        );
        if (reply.Message is not { } range)
        {
            return GrpcReply<KeysRead>.Failed(reply.Status);
        }

        ImmutableArray<StoredKey> stored = [.. range.Kvs.Select(key => EtcdTransactions.Stored(key, keys.Prefix))];
        var read = new KeysRead(stored, range.Header);
        if (cached.IsNewerThan(read))
        {
            // A linearizable read cannot be older than what was cached when it was sent. etcd must have been wiped or
            // restored from a backup, although its cluster ID and Raft term do not show it.
            connection.Guard.EndEpoch(cached.Epoch, range.Header);
        }

        var epoch = connection.Guard.Epoch;
        var answeredAt = connection.Now;
        var foundNews = cache.Rebuild(stored, range.Header.Revision, epoch, range.Header.ClusterId);
        lock (_gate)
        {
            // The watch and a renewal can read concurrently, so the responses may arrive out of order.
            _currentAt = _currentAt > sentAt ? _currentAt : sentAt;
            _newsAt = foundNews ? answeredAt : _newsAt;
        }

        Confirmed?.Invoke();
        _news.Beat();
        return GrpcReply<KeysRead>.Of(read with { Epoch = epoch });
    }
}
