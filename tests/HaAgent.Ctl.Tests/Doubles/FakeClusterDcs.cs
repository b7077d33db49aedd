using HaAgent.Dcs.Contracts;
using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Tests.Doubles;

/// <summary>An in-memory DCS for one cluster, with key revisions as in etcd.</summary>
internal sealed class FakeClusterDcs : IOperatorDcs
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

    public DcsSurvey Survey { get; set; } =
        new(DcsAvailability.Available, [.. "abc".Select(name => new DcsServerState($"{name}:2379", true))]);

    /// <summary>Whether all reads fail.</summary>
    public bool IsUnavailable { get; init; }

    public bool IsEmpty => _keys.Count == 0;

    /// <summary>Called before each conditional write, to simulate a concurrent change.</summary>
    public Action<FakeClusterDcs>? BeforeWrite { get; set; }

    public string Name => "etcd";
    public string Address => "memory";
    public string LastFailure => "";

    public int Reads { get; private set; }
    public int Writes { get; private set; }

    /// <summary>
    /// Queues a change to the keys. Each read applies one queued change before it returns the cluster state.
    /// </summary>
    public void QueueChangeBeforeRead(Action<FakeClusterDcs> change) => _changesBeforeRead.Enqueue(change);

    public Task<DcsReading> ReadFreshAsync(Instant deadline, CancellationToken cancellationToken)
    {
        if (IsUnavailable)
        {
            return Task.FromResult<DcsReading>(new DcsReading.Unavailable(DcsFailure.TimedOut));
        }

        if (_changesBeforeRead.TryDequeue(out var change))
        {
            change(this);
        }

        Reads++;
        var cluster = ClusterStateParser.Parse(
            _keys.Select(key => new StoredKey(
                key.Key,
                key.Value.Value,
                key.Value.Revision,
                key.Value.Revision,
                LeaseId.FromNumber(1)
            ))
        );
        return Task.FromResult<DcsReading>(new DcsReading.Available(cluster, Instant.Zero));
    }

    public Task<WriteOutcome> WriteAsync(
        DcsRecord record,
        string? value,
        DcsVersion? expected,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        var key = new DcsKeys("", "demo").GetPath(record)["/demo/".Length..];
        if (expected is null)
        {
            return record == DcsRecord.Failover && FailoverOutcome is { } outcome
                ? Task.FromResult(outcome)
                : StoreAsync(key, value);
        }

        BeforeWrite?.Invoke(this);
        return new DcsVersion(_keys.GetValueOrDefault(key).Revision) == expected
            ? StoreAsync(key, value)
            : Task.FromResult(WriteOutcome.Conflict);
    }

    public Task<WriteOutcome> DeleteClusterAsync(Instant deadline, CancellationToken cancellationToken)
    {
        if (DeleteOutcome == WriteOutcome.Written)
        {
            _keys.Clear();
        }

        return Task.FromResult(DeleteOutcome);
    }

    public Task<DcsSurvey> SurveyAsync(CancellationToken cancellationToken) => Task.FromResult(Survey);

    public Task<NamespaceListing> ListClustersAsync(Instant deadline, CancellationToken cancellationToken) =>
        throw new NotSupportedException("This DCS has only one cluster.");

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private Task<WriteOutcome> StoreAsync(string key, string? value)
    {
        Writes++;
        this[key] = value;
        return Task.FromResult(WriteOutcome.Written);
    }
}
