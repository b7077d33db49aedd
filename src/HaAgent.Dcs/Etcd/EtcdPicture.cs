using System.Collections.Immutable;
using Etcdserverpb;
using HaAgent.Core.Model;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;

namespace HaAgent.Dcs.Etcd;

/// <summary>All keys of the cluster as one linearizable read showed them.</summary>
internal sealed record KeysRead(ImmutableArray<StoredKey> Keys, ResponseHeader Header)
{
    /// <summary>The <see cref="TermGuard.Epoch"/> that the answer belongs to.</summary>
    public long Epoch { get; init; }

    public StoredKey? Find(string name) => Keys.FirstOrDefault(key => key.Name == name);
}

/// <summary>Reads all keys into the cache for every caller, and knows since when the cache is known to be current.</summary>
/// <remarks>
/// The watch checks the cache by such a read, and a renewal confirms the leader key by one. So a leader needs no other checks. The keys are a
/// few kilobytes.
/// </remarks>
internal sealed class EtcdPicture(EtcdConnection connection, KeyCache cache, DcsKeys keys)
{
    private readonly Lock _gate = new();
    private readonly Pulse _news = new();
    private Instant? _currentAt;
    private Instant? _newsAt;

    /// <summary>Raised on any thread when the cache was found to be current.</summary>
    public event Action? Confirmed;

    /// <summary>Signals that the cache was found to be current, or that it must be decided again how long it may be used.</summary>
    public Task Next => _news.Next;

    public void JudgeAnew() => _news.Beat();

    /// <summary>The cache held every change up to this instant; null before the first read.</summary>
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

    /// <summary>When a read last showed a change that the watch had not delivered; null: never.</summary>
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
            // The read is linearizable, and older than what was known when it was sent. So this is another store with the same name and as many
            // elections. It was started without its data, or from a backup. Nothing that we know about it is valid.
            connection.Guard.EndEpoch(cached.Epoch, range.Header);
        }

        var epoch = connection.Guard.Epoch;
        var answeredAt = connection.Now;
        var foundNews = cache.Rebuild(stored, range.Header.Revision, epoch, range.Header.ClusterId);
        lock (_gate)
        {
            // The watch and a renewal read at the same time, so the answers may come in another order than the requests.
            _currentAt = _currentAt > sentAt ? _currentAt : sentAt;
            _newsAt = foundNews ? answeredAt : _newsAt;
        }

        Confirmed?.Invoke();
        _news.Beat();
        return GrpcReply<KeysRead>.Of(read with { Epoch = epoch });
    }
}
