using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Tests.Caching;

public sealed class CacheTimingTests
{
    [Theory]
    [InlineData(30, 10, 10, 11, 21)]
    [InlineData(20, 1, 3, 2, 5)]
    [InlineData(20, 1, 9, 2, 11)]
    [InlineData(5, 1, 1, 2, 3.5)]
    [InlineData(5, 1, 2, 2, 4)]
    public void KeepsCacheUsableThroughOneFailedRefresh(
        int ttl,
        int loopWait,
        int retryTimeout,
        double refreshInterval,
        double maxCacheAge
    )
    {
        var timing = new CacheTiming(
            TimeSpan.FromSeconds(ttl),
            TimeSpan.FromSeconds(loopWait),
            TimeSpan.FromSeconds(retryTimeout)
        );
        Assert.Equal(
            (refreshInterval, maxCacheAge),
            (timing.RefreshInterval.TotalSeconds, timing.MaxCacheAge.TotalSeconds)
        );

        // With three endpoints, the cache must outlast the refresh interval, one failed attempt, the backoff and a
        // round trip.
        var oneFailure =
            timing.RefreshInterval
            + AttemptPlan.Create(timing.RetryTimeout, 3).AttemptTimeout
            + TimeSpan.FromMilliseconds(200);
        Assert.True(oneFailure < timing.MaxCacheAge && timing.MaxCacheAge <= timing.Ttl, $"{oneFailure}");
    }

    [Theory]
    [InlineData(9, 11)]
    [InlineData(20, 21)]
    [InlineData(30, 21)]
    public void ShorterTimingLeavesTimeForOneRead_WithinPreviousLimit(int changedAt, int expected)
    {
        var fast = new CacheTiming(TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2));
        var previousExpiry = Instant.Zero + CacheTiming.Default.MaxCacheAge;
        Assert.Equal(
            Instant.Zero + TimeSpan.FromSeconds(expected),
            fast.GetGraceEnd(previousExpiry, Instant.Zero + TimeSpan.FromSeconds(changedAt))
        );
    }
}
