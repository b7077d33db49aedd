using HaAgent.Core.Cluster;
using HaAgent.Ctl.DcsAccess;
using HaAgent.Dcs.Records;

namespace HaAgent.Ctl.Tests.Doubles;

/// <summary>An in-memory DCS for one cluster, with key revisions as in etcd.</summary>
internal sealed class FakeClusterDcs : IClusterDcs
{
    private readonly Dictionary<string, (string Value, long Revision)> _keys = [];
    private readonly Queue<Action<FakeClusterDcs>> _changesBeforeRead = [];
    private long _revision;

    public string? this[string key]
    {
        get => _keys.TryGetValue(key, out var entry) ? entry.Value : null;
        set
        {
            if (value is null)
            {
                _keys.Remove(key);
            }
            else
            {
                _keys[key] = (value, ++_revision);
            }
        }
    }

    /// <summary>If set, writes of the failover key return this outcome and change nothing.</summary>
    public WriteOutcome? FailoverOutcome { get; set; }

    public WriteOutcome DeleteOutcome { get; set; } = WriteOutcome.Written;

    public bool IsEmpty => _keys.Count == 0;

    /// <summary>Called before each conditional write, to simulate a concurrent change.</summary>
    public Action<FakeClusterDcs>? BeforeWrite { get; set; }

    public int Reads { get; private set; }
    public int Writes { get; private set; }

    /// <summary>
    /// Queues a change to the keys. Each read applies one queued change before it returns the cluster state.
    /// </summary>
    public void QueueChangeBeforeRead(Action<FakeClusterDcs> change) => _changesBeforeRead.Enqueue(change);

    public Task<ClusterState> ReadAsync(CancellationToken cancellationToken)
    {
        if (_changesBeforeRead.TryDequeue(out var change))
        {
            change(this);
        }

        Reads++;
        return Task.FromResult(
            ClusterStateParser.Parse(
                _keys.Select(key => (key.Key, key.Value.Value, key.Value.Revision, key.Value.Revision, Lease: 1L))
            )
        );
    }

    public Task<WriteOutcome> WriteFailoverAsync(string json, CancellationToken cancellationToken)
    {
        if (FailoverOutcome is { } outcome)
        {
            return Task.FromResult(outcome);
        }

        return StoreAsync("failover", json);
    }

    public Task<WriteOutcome> ClearFailoverAsync(DcsVersion expected, CancellationToken cancellationToken)
    {
        BeforeWrite?.Invoke(this);
        return _keys.GetValueOrDefault("failover").Revision == expected.Value
            ? StoreAsync("failover", "{}")
            : Task.FromResult(WriteOutcome.Conflict);
    }

    public Task<WriteOutcome> WriteRecreatedSlotsAsync(
        string json,
        DcsVersion expected,
        CancellationToken cancellationToken
    )
    {
        BeforeWrite?.Invoke(this);
        return _keys.GetValueOrDefault("haagent/recreated_slots").Revision == expected.Value
            ? StoreAsync("haagent/recreated_slots", json)
            : Task.FromResult(WriteOutcome.Conflict);
    }

    public Task<WriteOutcome> DeleteAsync(CancellationToken cancellationToken)
    {
        if (DeleteOutcome == WriteOutcome.Written)
        {
            _keys.Clear();
        }

        return Task.FromResult(DeleteOutcome);
    }

    public Task<WriteOutcome> WriteConfigAsync(string json, DcsVersion expected, CancellationToken cancellationToken)
    {
        BeforeWrite?.Invoke(this);
        return _keys.GetValueOrDefault("config").Revision == expected.Value
            ? StoreAsync("config", json)
            : Task.FromResult(WriteOutcome.Conflict);
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private Task<WriteOutcome> StoreAsync(string key, string value)
    {
        Writes++;
        this[key] = value;
        return Task.FromResult(WriteOutcome.Written);
    }
}
