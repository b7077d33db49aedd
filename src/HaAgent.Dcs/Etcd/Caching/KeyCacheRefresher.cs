using System.Collections.Immutable;
using Etcdserverpb;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Etcd.Caching;

/// <summary>The result of one linearizable read of all keys of the cluster.</summary>
internal sealed record PrefixReadResult(ImmutableArray<StoredKey> Keys, ResponseHeader Header)
{
    /// <summary>The <see cref="RaftTermTracker.Epoch"/> of the response.</summary>
    public long Epoch { get; init; }

    public StoredKey? Find(string name) => Keys.FirstOrDefault(key => key.Name == name);
}

/// <summary>
/// Refreshes the <see cref="KeyCache"/> with linearizable reads, and records when the cache was last confirmed to be
/// current.
/// </summary>
/// <remarks>
/// The watch uses such a read to verify the cache, and a lease renewal uses one to verify that this process still holds
/// the leader lock. On the leader, the renewals are frequent enough that the watch needs no reads of its own. Reading
/// all keys is cheap, because they total only a few kilobytes.
/// </remarks>
internal sealed class KeyCacheRefresher(EtcdConnection connection, KeyCache cache, DcsKeys keys)
{
    private readonly Lock _lock = new();
    private readonly BroadcastSignal _signal = new();
    private Instant? _confirmedAt;
    private Instant? _missedChangeAt;

    /// <summary>Raised after a read has confirmed the cache. Handlers can run on any thread.</summary>
    public event Action? Confirmed;

    public KeyCache Cache => cache;

    public DcsKeys Keys => keys;

    /// <summary>Completes after the next successful read or the next change of the timing settings.</summary>
    public Task NextSignal => _signal.Next;

    public void NotifyTimingChanged() => _signal.Signal();

    /// <summary>
    /// The instant up to which the cache is known to contain every change; null before the first read.
    /// </summary>
    public Instant? ConfirmedAt
    {
        get
        {
            lock (_lock)
            {
                return _confirmedAt;
            }
        }
    }

    /// <summary>
    /// When a read last found a change that the watch had not delivered; null if that has never happened.
    /// </summary>
    public Instant? MissedChangeAt
    {
        get
        {
            lock (_lock)
            {
                return _missedChangeAt;
            }
        }
    }

    public async Task<GrpcReply<PrefixReadResult>> RefreshAsync(
        EtcdChannelKind channelKind,
        EtcdAttempt attempt,
        CancellationToken cancellationToken
    )
    {
        var sentAt = connection.Now;
        var cached = cache.TakeSnapshot();
        var reply = await connection.CallAsync(
            channelKind,
            EtcdMethods.Range,
            EtcdRequests.ReadPrefix(keys.Prefix),
            attempt,
            cancellationToken
        );
        if (reply.Message is not { } range)
        {
            return GrpcReply<PrefixReadResult>.Failed(reply.Status);
        }

        ImmutableArray<StoredKey> stored = [.. range.Kvs.Select(key => EtcdRequests.ToStoredKey(key, keys.Prefix))];
        var read = new PrefixReadResult(stored, range.Header);
        if (cached.IsNewerThan(read.Header.Revision, read.Find))
        {
            // A linearizable read cannot be older than what was cached when the read was sent. etcd must have been
            // wiped or restored from a backup, even if its cluster ID and Raft term look unchanged.
            connection.TermTracker.EndEpoch(cached.Epoch, range.Header);
        }

        var epoch = connection.TermTracker.Epoch;
        var answeredAt = connection.Now;
        var foundChanges = cache.Rebuild(stored, range.Header.Revision, epoch, range.Header.ClusterId);
        lock (_lock)
        {
            // The watch and a lease renewal can read concurrently, so the responses may arrive out of order. Never move
            // the confirmation time backward.
            _confirmedAt = _confirmedAt > sentAt ? _confirmedAt : sentAt;
            _missedChangeAt = foundChanges ? answeredAt : _missedChangeAt;
        }

        Confirmed?.Invoke();
        _signal.Signal();
        return GrpcReply<PrefixReadResult>.Success(read with { Epoch = epoch });
    }
}
