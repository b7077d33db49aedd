using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;

namespace HaAgent.Dcs.Tests;

public sealed class EtcdTimingTests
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
        var timing = new EtcdTiming(
            TimeSpan.FromSeconds(ttl),
            TimeSpan.FromSeconds(loopWait),
            TimeSpan.FromSeconds(retryTimeout)
        );
        Assert.Equal((refreshInterval, maxCacheAge), (timing.CheckEvery.TotalSeconds, timing.FreshFor.TotalSeconds));

        // With three endpoints, the cache must outlast the refresh interval, one failed attempt, the backoff and a
        // round trip.
        var oneFailure =
            timing.CheckEvery + AttemptPlan.For(timing.RetryTimeout, 3).Each + TimeSpan.FromMilliseconds(200);
        Assert.True(oneFailure < timing.FreshFor && timing.FreshFor <= timing.Ttl, $"{oneFailure}");
    }
}
