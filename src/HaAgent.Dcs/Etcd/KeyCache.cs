using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Dcs.Records;

namespace HaAgent.Dcs.Etcd;

/// <summary>What is known of the cluster's keys: a range read, moved forward by watch events and by our own writes.</summary>
/// <remarks>
/// A key only moves forward in revisions. Own writes are applied when they are answered and may be ahead of the watch; until
/// the watch has caught up they are kept apart, so that neither an older event nor an older range undoes them.
/// Safe for concurrent use.
/// </remarks>
internal sealed class KeyCache(NodeName self)
{
    private const long NoEpoch = -1;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, StoredKey> _keys = new(StringComparer.Ordinal);

    /// <summary>Keys that are ahead of the watch, by the revision at which we know them; the key may be absent then.</summary>
    private readonly Dictionary<string, long> _ahead = new(StringComparer.Ordinal);

    /// <summary>Own writes whose answer is awaited; null: a delete.</summary>
    private readonly Dictionary<string, string?> _own = new(StringComparer.Ordinal);

    /// <summary>Every lease on which this member's key was seen, whichever process wrote it.</summary>
    private readonly HashSet<long> _memberLeases = [];

    private long _epoch = NoEpoch;
    private ulong _clusterId;

    /// <summary>All changes up to this revision are in the cache.</summary>
    private long _revision;
    private ClusterState? _state;
    private ClusterState? _lastParsed;

    /// <summary>Raised after a change by somebody else, and after a change that matters whoever made it.</summary>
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

    /// <summary>Whether this member's key was ever seen on the lease, even if it was overwritten since.</summary>
    public bool HasHeldMemberKey(long lease)
    {
        lock (_lock)
        {
            return _memberLeases.Contains(lease);
        }
    }

    /// <summary>Replaces everything by the keys that were read at <paramref name="revision"/>.</summary>
    /// <param name="epoch">
    /// If it is another one than before, the old content is from another cluster, or from a past that etcd does not know any more.
    /// </param>
    /// <returns>True when it brought something that was not known before.</returns>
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

    /// <summary>Events of the watch, in the order of their revisions; none of a revision may be missing.</summary>
    /// <param name="events">Name, revision, and the key as put; null when deleted.</param>
    public void Apply(IReadOnlyList<(string Name, long Revision, StoredKey? Key)> events)
    {
        var change = DcsChange.None;
        lock (_lock)
        {
            foreach (var (name, revision, key) in events)
            {
                // A read has already shown the older ones.
                if (revision > _revision && revision >= _ahead.GetValueOrDefault(name))
                {
                    change |= Replace(name, key);
                }
            }

            // The revision in the header would be too high: a watch that catches up gets the events in parts, all with the newest revision.
            Advance(events[^1].Revision);
        }

        Raise(change);
    }

    /// <summary>A key as an answer outside the watch showed it at <paramref name="revision"/>; null: absent then.</summary>
    public void Learn(string name, StoredKey? key, long revision)
    {
        var change = DcsChange.None;
        lock (_lock)
        {
            // The watch, or a later answer, may have come first.
            if (revision > _revision && revision >= _ahead.GetValueOrDefault(name))
            {
                change = Replace(name, key);
                _ahead[name] = revision;
            }
        }

        Raise(change);
    }

    /// <summary>Announces an own write, so that its event in the watch does not wake the loop for a change that we made ourselves.</summary>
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

        return name switch
        {
            // The same name on another lease, or in a key that was created again, must count as another leader.
            DcsKeys.Leader => before?.Value != now?.Value
                || (!isOwn && (before?.CreateRevision != now?.CreateRevision || before?.Lease != now?.Lease)),

            // Requests and settings are also written by this process, but by its REST API and not by the loop.
            DcsKeys.Failover or DcsKeys.Config => before?.Value != now?.Value,
            _ => before?.Value != now?.Value && !isOwn && !(name == DcsKeys.Member(self) && now is { Lease: not 0 }),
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
