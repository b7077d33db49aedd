using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Consul.Client;
using HaAgent.Dcs.Consul.Keys;
using HaAgent.Dcs.Sessions;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Tests.Consul;

/// <summary>Tests the orders of responses that a real Consul produces only by chance, or only after minutes.</summary>
public sealed class ConsulCacheTests
{
    private readonly ListingCache _cache = new(new NodeName("a"), new(CacheTiming.Default, TimeProvider.System), () =>
        default
    );

    public ConsulCacheTests() => Apply(List(20, ("config", 10), ("status", 15)), _cache.Current);

    [Fact]
    public void IgnoresResponse_WhenLaterOneHasOvertakenIt()
    {
        var basis = _cache.Current;
        Apply(List(30, ("config", 30), ("status", 25)), basis);

        Assert.True(Apply(List(25, ("config", 10), ("status", 25)), basis));

        Assert.Equal((30, 0), (_cache.Keys.Find("config")!.ModRevision, _cache.Current.Epoch));
    }

    [Fact]
    public void KeepsEpoch_WhenRemovedTombstoneLowersIndex()
    {
        Apply(List(15, ("config", 10), ("status", 15)), _cache.Current);

        Assert.Equal((20, 0), (_cache.Current.Index, _cache.Current.Epoch));
    }

    [Fact]
    public void StartsEpoch_WhenDeletedKeyReappears()
    {
        Apply(List(40, ("config", 10), ("status", 40), ("failover", 12)), _cache.Current);

        Assert.Equal(1, _cache.Keys.State.Epoch);
    }

    [Fact]
    public void IgnoresResponse_WhenItMayPredateRestore()
    {
        var basis = _cache.Current;
        Apply(List(10, ("config", 10), ("status", 5)), basis);

        Assert.False(Apply(List(21, ("config", 10), ("status", 21)), basis));
        Assert.False(_cache.ApplyStale(List(21, ("config", 10), ("status", 21)), basis));

        Assert.Equal(5, _cache.Keys.Find("status")!.ModRevision);
    }

    [Theory]
    [InlineData(12)]
    [InlineData(40)]
    public void NeverGoesBack_BecauseOfStaleRead(long index)
    {
        Assert.False(_cache.ApplyStale(List(index, ("config", index), ("status", 11)), _cache.Current));

        Assert.Equal((15, 0), (_cache.Keys.Find("status")!.ModRevision, _cache.Current.Epoch));
    }

    [Theory]
    [InlineData("10s", 10.0)]
    [InlineData("7.5s", 7.5)]
    [InlineData("1h1m0s", 3660.0)]
    [InlineData("500ms", null)]
    [InlineData("NaNs", null)]
    [InlineData("", null)]
    public void ParsesDurations(string text, double? seconds) =>
        Assert.Equal(seconds, GoDuration.Parse(text)?.TotalSeconds);

    private static KeyListing List(long index, params (string Name, long Version)[] keys) =>
        ConsulKeyStore.ToListing(index, keys.Select(key => new KvEntryJson(key.Name, 0, 1, key.Version)), prefix: "");

    private bool Apply(KeyListing read, KeyListing basis) => _cache.ApplyLinearizable(read, basis, default);
}
