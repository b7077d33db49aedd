using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Caching;

/// <summary>
/// Caches the keys of the cluster. Range reads, watch events and this process's own writes update the cache.
/// Thread-safe.
/// </summary>
/// <remarks>
/// A cached key never goes back to an older revision, unless the DCS was replaced or restored. A write's result is
/// applied immediately and may be ahead of the watch. The revision of such a key is tracked until the watch catches up,
/// so that an older event or range read cannot undo the write.
/// </remarks>
internal sealed class KeyCache(NodeName self)
{
    private const long NoEpoch = -1;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, StoredKey> _keys = new(StringComparer.Ordinal);

    /// <summary>
    /// The keys whose cached state is newer than the watch, including deleted keys, each with the revision of that
    /// state.
    /// </summary>
    private readonly Dictionary<string, long> _aheadOfWatch = new(StringComparer.Ordinal);

    /// <summary>The values of this process's writes that are in flight. A null value is a deletion.</summary>
    private readonly Dictionary<string, string?> _pendingWrites = new(StringComparer.Ordinal);

    /// <summary>
    /// The IDs of all leases that this node's member key was ever seen attached to, regardless of which process wrote
    /// the key.
    /// </summary>
    private readonly HashSet<LeaseId> _memberLeases = [];

    private long _epoch = NoEpoch;
    private ulong _clusterId;
    private DcsVoters? _voters;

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
                return _state ??= _lastParsed =
                    ClusterStateParser.Parse(_keys.Values, _lastParsed, _clusterId, _epoch, _voters);
            }
        }
    }

    public KeyCacheSnapshot TakeSnapshot()
    {
        lock (_lock)
        {
            return new(_epoch, _aheadOfWatch.Values.Append(_revision).Max(), [.. _keys.Values]);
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
    /// Returns whether this node's member key was ever seen attached to the lease, even if the key has since been
    /// overwritten.
    /// </summary>
    public bool WasMemberKeyAttachedTo(LeaseId lease)
    {
        lock (_lock)
        {
            return _memberLeases.Contains(lease);
        }
    }

    /// <summary>
    /// Replaces the cached keys with those that were read at <paramref name="revision"/>. A cached key that is newer
    /// than the read is kept.
    /// </summary>
    /// <param name="epoch">
    /// The epoch of the read. A higher epoch than the cached one means that the DCS was replaced or restored, so the
    /// cached revisions no longer apply.
    /// </param>
    /// <returns>
    /// Whether the read changed any cached key. False if the read was ignored because it is older than the cache.
    /// </returns>
    public bool Rebuild(
        IEnumerable<StoredKey> keys,
        long revision,
        long epoch,
        ulong clusterId = 0,
        DcsVoters? voters = null
    )
    {
        var change = DcsChange.None;
        var foundChanges = false;
        lock (_lock)
        {
            if (epoch > _epoch)
            {
                change = _epoch == NoEpoch ? DcsChange.None : DcsChange.Other;
                _aheadOfWatch.Clear();
                _epoch = epoch;
                _clusterId = clusterId;
                _revision = 0;
                _state = null;
            }

            if (epoch == _epoch && voters != _voters)
            {
                _voters = voters;
                _state = null;
            }

            if (epoch < _epoch || revision < _revision)
            {
                // The watch or another read has already delivered something newer.
                return false;
            }

            var read = keys.ToDictionary(key => key.Name, StringComparer.Ordinal);
            foreach (var name in _keys.Keys.Union(read.Keys).ToArray())
            {
                if (_aheadOfWatch.GetValueOrDefault(name) <= revision)
                {
                    foundChanges |= _keys.GetValueOrDefault(name) != read.GetValueOrDefault(name);
                    change |= ReplaceKey(name, read.GetValueOrDefault(name));
                }
            }

            AdvanceRevision(revision);
        }

        RaiseChanged(change);
        return foundChanges;
    }

    /// <summary>Applies watch events. They must be in revision order and include all events of each revision.</summary>
    /// <param name="events">The name, the revision, and the new key (null for a deletion) of each event.</param>
    public void ApplyEvents(IReadOnlyList<(string Name, long Revision, StoredKey? Key)> events)
    {
        var change = DcsChange.None;
        lock (_lock)
        {
            foreach (var (name, revision, key) in events)
            {
                // Skip events that are older than what a read or a write has already stored.
                if (revision > _revision && revision >= _aheadOfWatch.GetValueOrDefault(name))
                {
                    change |= ReplaceKey(name, key);
                }
            }

            // Use the revision of the last event, not the one in the response header. A watch that is catching up
            // receives the events in batches, and every header contains etcd's newest revision, which may be ahead of
            // the batch.
            AdvanceRevision(events[^1].Revision);
        }

        RaiseChanged(change);
    }

    /// <summary>Stores a key from the response to a write, unless the cache already has a newer revision.</summary>
    /// <param name="key">
    /// The key after the write, or null if the key did not exist at <paramref name="revision"/>.
    /// </param>
    public void ApplyWriteResult(string name, StoredKey? key, long revision)
    {
        var change = DcsChange.None;
        lock (_lock)
        {
            // The watch or a later response may already have stored a newer revision.
            if (revision > _revision && revision >= _aheadOfWatch.GetValueOrDefault(name))
            {
                change = ReplaceKey(name, key);
                _aheadOfWatch[name] = revision;
            }
        }

        RaiseChanged(change);
    }

    /// <summary>
    /// Registers a write by this process, so that the resulting change does not raise <see cref="Changed"/>. Dispose
    /// the returned object when the write has finished.
    /// </summary>
    /// <remarks>
    /// A new value in the leader, failover, config or operation key still raises the event; see <see
    /// cref="ShouldNotify"/>.
    /// </remarks>
    public IDisposable BeginOwnWrite(string name, string? value)
    {
        lock (_lock)
        {
            _pendingWrites[name] = value;
        }

        return new OwnWrite(this, name);
    }

    private void AdvanceRevision(long revision)
    {
        _revision = Math.Max(_revision, revision);
        foreach (var (name, knownRevision) in _aheadOfWatch)
        {
            if (knownRevision <= _revision)
            {
                _aheadOfWatch.Remove(name);
            }
        }
    }

    private DcsChange ReplaceKey(string name, StoredKey? after)
    {
        var before = _keys.GetValueOrDefault(name);
        if (before == after)
        {
            return DcsChange.None;
        }

        if (after is null)
        {
            _keys.Remove(name);
        }
        else
        {
            _keys[name] = after;
            if (name == DcsKeys.GetMemberKeyName(self))
            {
                _memberLeases.Add(after.Lease);
            }
        }

        _state = null;
        return ShouldNotify(name, before, after) ? DcsKeys.GetChangeKind(name) : DcsChange.None;
    }

    private bool ShouldNotify(string name, StoredKey? before, StoredKey? after)
    {
        var isOwnWrite = _pendingWrites.TryGetValue(name, out var written) && written == after?.Value;
        // The HA loop compares the revisions of the keys in DcsMark to detect data loss in the DCS, so a write by
        // another process matters even if the value is the same.
        if (DcsKeys.IsPartOfMark(name) && !isOwnWrite)
        {
            return true;
        }

        var hasNewValue = before?.Value != after?.Value;
        var hasNewIdentity = before?.CreateRevision != after?.CreateRevision || before?.Lease != after?.Lease;
        var isOwnLeasedMemberKey = name == DcsKeys.GetMemberKeyName(self) && after is { Lease.IsNone: false };
        return name switch
        {
            // A recreated key or a different lease means a new leader, even if the key still contains the same member
            // name.
            DcsKeys.Leader => hasNewValue || (!isOwnWrite && hasNewIdentity),

            // The REST API of this process writes these keys, so the HA loop must also be notified of local writes.
            DcsKeys.Failover or DcsKeys.Config or DcsKeys.Operation or DcsKeys.LastingState or DcsKeys.Backup =>
                hasNewValue,
            _ => hasNewValue && !isOwnWrite && !isOwnLeasedMemberKey,
        };
    }

    private void RaiseChanged(DcsChange change)
    {
        if (change != DcsChange.None)
        {
            Changed?.Invoke(change);
        }
    }

    private void EndOwnWrite(string name)
    {
        lock (_lock)
        {
            _pendingWrites.Remove(name);
        }
    }

    private sealed class OwnWrite(KeyCache cache, string name) : IDisposable
    {
        public void Dispose() => cache.EndOwnWrite(name);
    }
}
