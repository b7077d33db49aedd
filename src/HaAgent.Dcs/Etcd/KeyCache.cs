using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Dcs.Records;

namespace HaAgent.Dcs.Etcd;

/// <summary>
/// Caches the keys of the cluster. Range reads, watch events and this process's own writes update the cache.
/// Thread-safe.
/// </summary>
/// <remarks>
/// A cached key never goes back to an older revision. The result of a write is applied immediately and may be ahead of
/// the watch. Its revision is tracked until the watch catches up, so that an older event or range read cannot undo the
/// write.
/// </remarks>
internal sealed class KeyCache(NodeName self)
{
    private const long NoEpoch = -1;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, StoredKey> _keys = new(StringComparer.Ordinal);

    /// <summary>The keys that are ahead of the watch, including deleted ones, each with its known revision.</summary>
    private readonly Dictionary<string, long> _ahead = new(StringComparer.Ordinal);

    /// <summary>The values of this process's writes that are in flight. A null value is a deletion.</summary>
    private readonly Dictionary<string, string?> _own = new(StringComparer.Ordinal);

    /// <summary>Every lease on which this member's key was seen, whichever process wrote it.</summary>
    private readonly HashSet<long> _memberLeases = [];

    private long _epoch = NoEpoch;
    private ulong _clusterId;

    /// <summary>All changes up to this revision are in the cache.</summary>
    private long _revision;
    private ClusterState? _state;
    private ClusterState? _lastParsed;

    /// <summary>Raised after a change that the HA loop must react to.</summary>
    public event Action<DcsChange>? Changed;

    public ClusterState State
    {
        get
        {
            lock (_lock)
            {
                return _state ??= _lastParsed = ClusterStateParser.Parse(_keys.Values, _lastParsed, _clusterId, _epoch);
            }
        }
    }

    public CachedKeys Snapshot()
    {
        lock (_lock)
        {
            return new(_epoch, _ahead.Values.Append(_revision).Max(), [.. _keys.Values]);
        }
    }

    public StoredKey? Find(string name)
    {
        lock (_lock)
        {
            return _keys.GetValueOrDefault(name);
        }
    }

    /// <summary>
    /// Returns whether this member's key was ever attached to the lease, even if it has been overwritten since.
    /// </summary>
    public bool HasHeldMemberKey(long lease)
    {
        lock (_lock)
        {
            return _memberLeases.Contains(lease);
        }
    }

    /// <summary>Replaces the content with the keys that were read at <paramref name="revision"/>.</summary>
    /// <param name="epoch">
    /// The <see cref="TermGuard.Epoch"/> of the read. A higher epoch means that etcd was replaced or restored, so the
    /// cached revisions no longer apply.
    /// </param>
    /// <returns>Whether the read differed from the cache.</returns>
    public bool Rebuild(IEnumerable<StoredKey> keys, long revision, long epoch, ulong clusterId = 0)
    {
        var change = DcsChange.None;
        var foundNews = false;
        lock (_lock)
        {
            if (epoch > _epoch)
            {
                change = _epoch == NoEpoch ? DcsChange.None : DcsChange.Other;
                _ahead.Clear();
                (_epoch, _clusterId, _revision, _state) = (epoch, clusterId, 0, null);
            }

            if (epoch < _epoch || revision < _revision)
            {
                // The watch or another read has already delivered something newer.
                return false;
            }

            var read = keys.ToDictionary(key => key.Name, StringComparer.Ordinal);
            foreach (var name in _keys.Keys.Union(read.Keys).ToArray())
            {
                if (_ahead.GetValueOrDefault(name) <= revision)
                {
                    foundNews |= _keys.GetValueOrDefault(name) != read.GetValueOrDefault(name);
                    change |= Replace(name, read.GetValueOrDefault(name));
                }
            }

            Advance(revision);
        }

        Raise(change);
        return foundNews;
    }

    /// <summary>Applies watch events. They must be in revision order and include all events of each revision.</summary>
    /// <param name="events">The name, the revision, and the new key (null for a deletion) of each event.</param>
    public void Apply(IReadOnlyList<(string Name, long Revision, StoredKey? Key)> events)
    {
        var change = DcsChange.None;
        lock (_lock)
        {
            foreach (var (name, revision, key) in events)
            {
                // Skip events that are older than what a read or a write has already stored.
                if (revision > _revision && revision >= _ahead.GetValueOrDefault(name))
                {
                    change |= Replace(name, key);
                }
            }

            // Use the revision of the last event, not the one in the response header. A watch that is catching up
            // receives the events in batches, and every header contains the newest revision.
            Advance(events[^1].Revision);
        }

        Raise(change);
    }

    /// <summary>
    /// Stores a key from the response to a write. A null key was absent at <paramref name="revision"/>.
    /// </summary>
    public void Learn(string name, StoredKey? key, long revision)
    {
        var change = DcsChange.None;
        lock (_lock)
        {
            // The watch or a later response may already have stored a newer revision.
            if (revision > _revision && revision >= _ahead.GetValueOrDefault(name))
            {
                change = Replace(name, key);
                _ahead[name] = revision;
            }
        }

        Raise(change);
    }

    /// <summary>
    /// Registers a write by this process until the result is disposed, so that the resulting watch event does not wake
    /// the HA loop.
    /// </summary>
    public IDisposable BeginOwn(string name, string? value)
    {
        lock (_lock)
        {
            _own[name] = value;
        }

        return new OwnWrite(this, name);
    }

    private void Advance(long revision)
    {
        _revision = Math.Max(_revision, revision);
        foreach (var (name, at) in _ahead)
        {
            if (at <= _revision)
            {
                _ahead.Remove(name);
            }
        }
    }

    private DcsChange Replace(string name, StoredKey? now)
    {
        var before = _keys.GetValueOrDefault(name);
        if (before == now)
        {
            return DcsChange.None;
        }

        if (now is null)
        {
            _keys.Remove(name);
        }
        else
        {
            _keys[name] = now;
            if (name == DcsKeys.Member(self))
            {
                _memberLeases.Add(now.Lease);
            }
        }

        _state = null;
        return Wakes(name, before, now) ? DcsKeys.ChangeOf(name) : DcsChange.None;
    }

    private bool Wakes(string name, StoredKey? before, StoredKey? now)
    {
        var isOwn = _own.TryGetValue(name, out var written) && written == now?.Value;
        if (DcsKeys.CountsForMark(name) && !isOwn)
        {
            return true;
        }

        var hasNewValue = before?.Value != now?.Value;
        var hasNewIdentity = before?.CreateRevision != now?.CreateRevision || before?.Lease != now?.Lease;
        var isOwnMemberKey = name == DcsKeys.Member(self) && now is { Lease: not 0 };
        return name switch
        {
            // A recreated key or another lease means a new leader, even if the name is the same.
            DcsKeys.Leader => hasNewValue || (!isOwn && hasNewIdentity),

            // This process writes these keys from the REST API, so the HA loop must be notified of own writes too.
            DcsKeys.Failover or DcsKeys.Config => hasNewValue,
            _ => hasNewValue && !isOwn && !isOwnMemberKey,
        };
    }

    private void Raise(DcsChange change)
    {
        if (change != DcsChange.None)
        {
            Changed?.Invoke(change);
        }
    }

    private void EndOwn(string name)
    {
        lock (_lock)
        {
            _own.Remove(name);
        }
    }

    private sealed class OwnWrite(KeyCache cache, string name) : IDisposable
    {
        public void Dispose() => cache.EndOwn(name);
    }
}
