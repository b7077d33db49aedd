using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Tests.Caching;

public sealed class KeyCacheTests
{
    private readonly KeyCache _cache = new(new NodeName("a"));
    private DcsChange _notified;

    public KeyCacheTests() => _cache.Changed += change => _notified |= change;

    [Fact]
    public void KeepsOwnWrite_WhenOlderEventArrives()
    {
        _cache.Rebuild([Key("status", "1", 10)], 10, epoch: 1);
        _cache.ApplyWriteResult("status", Key("status", "3", 13), 13);
        _cache.ApplyEvents([("status", 12, Key("status", "2", 12))]);
        Assert.Equal("3", _cache.Find("status")!.Value);
    }

    [Fact]
    public void KeepsOwnDeletion_WhenOlderEventArrives()
    {
        _cache.Rebuild([Key("leader", "a", 10)], 10, epoch: 1);
        _cache.ApplyWriteResult("leader", null, 12);
        _cache.ApplyEvents([("leader", 11, Key("leader", "a", 11))]);
        Assert.True(_cache.State.IsUnlocked);
        _cache.ApplyEvents([("leader", 12, null), ("leader", 13, Key("leader", "b", 13))]);
        Assert.Equal(new NodeName("b"), _cache.State.LeaderName);
    }

    [Fact]
    public void KeepsOwnWrite_WhenOlderRangeReadArrives()
    {
        _cache.Rebuild([], 10, epoch: 1);
        _cache.ApplyWriteResult("leader", Key("leader", "a", 12), 12);
        Assert.False(_cache.Rebuild([], 11, epoch: 1));
        Assert.Equal(new NodeName("a"), _cache.State.LeaderName);
    }

    [Fact]
    public void DiscardsAllKeys_WhenEpochChanges()
    {
        _cache.Rebuild([Key("leader", "a", 10)], 10, epoch: 1);
        _cache.ApplyWriteResult("status", Key("status", "1", 20), 20);
        Assert.True(_cache.Rebuild([], 3, epoch: 2));
        Assert.True(_cache.State.IsUnlocked);
        Assert.Null(_cache.State.Status.Raw);
    }

    [Fact]
    public void Notifies_WhenLeaderKeyIsRecreatedWithSameName()
    {
        _cache.Rebuild([Key("leader", "a", 10)], 10, epoch: 1);
        _notified = DcsChange.None;
        _cache.ApplyEvents([("leader", 11, null), ("leader", 12, Key("leader", "a", 12))]);
        Assert.Equal(DcsChange.Leader, _notified);
    }

    [Fact]
    public void DoesNotNotifyOfOwnWrite_InEitherArrivalOrder()
    {
        _cache.Rebuild([], 10, epoch: 1);
        using (_cache.BeginOwnWrite("status", "1"))
        {
            _cache.ApplyEvents([("status", 11, Key("status", "1", 11))]);
            _cache.ApplyWriteResult("status", Key("status", "1", 11), 11);
        }

        using (_cache.BeginOwnWrite("status", "2"))
        {
            _cache.ApplyWriteResult("status", Key("status", "2", 12), 12);
            _cache.ApplyEvents([("status", 12, Key("status", "2", 12))]);
        }

        Assert.Equal(DcsChange.None, _notified);
        _cache.ApplyEvents([("status", 13, Key("status", "3", 13))]);
        Assert.Equal(DcsChange.Status, _notified);
    }

    private static StoredKey Key(string name, string value, long revision) =>
        new(name, value, revision, revision, LeaseId.FromNumber(1));
}
