using HaAgent.Core.State.Lease;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.State.Lease;

public class LeaseTimesTests
{
    [Theory]
    [InlineData(30, 23.47, 28.47)]
    [InlineData(20, 15.647, 18.98)]
    [InlineData(5, 3.662, 4.495)]
    public void LeavesTimeToStopServerBeforeLeaseEnds(double ttl, double fence, double guard)
    {
        var times = LeaseTimes.From(Given.Now, TimeSpan.FromSeconds(ttl));
        Assert.Equal(fence, (times.FenceAt - Given.Now).TotalSeconds, 2);
        Assert.Equal(guard, (times.GuardAt - Given.Now).TotalSeconds, 2);
    }

    [Fact]
    public void OrdersDeadlines_ForEveryTtl()
    {
        for (var seconds = 2; seconds < 3600; seconds++)
        {
            var times = LeaseTimes.From(Given.Now, TimeSpan.FromSeconds(seconds));
            Assert.True(
                times.SentAt < times.FenceAt && times.FenceAt < times.GuardAt && times.GuardAt < times.LeaseEnd,
                $"{seconds} s"
            );
            Assert.True(times.LeaseEnd - times.SentAt < TimeSpan.FromSeconds(seconds), $"{seconds} s");
        }
    }

    [Fact]
    public void LeavesFullRetryTimeoutBeforeFence_ForAllValidSettings()
    {
        for (var ttl = 5; ttl <= 120; ttl++)
        {
            for (var retry = 1; retry <= (ttl - 1) / 2; retry++)
            {
                var loopWait = TimeSpan.FromSeconds(ttl - (2 * retry));
                var times = LeaseTimes.From(Given.Now, TimeSpan.FromSeconds(ttl));
                var interval = times.GetRenewalInterval(loopWait, TimeSpan.FromSeconds(retry));
                Assert.True(
                    interval > TimeSpan.Zero && interval <= loopWait,
                    $"ttl {ttl} retry {retry}: every {interval}"
                );
                Assert.True(
                    times.SentAt + interval + TimeSpan.FromSeconds(retry) <= times.FenceAt,
                    $"ttl {ttl} retry {retry}"
                );
            }
        }
    }

    [Fact]
    public void RenewsOncePerLoopWait_WithDefaults() =>
        Assert.Equal(
            10,
            LeaseTimes
                .From(Given.Now, TimeSpan.FromSeconds(30))
                .GetRenewalInterval(TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(10))
                .TotalSeconds
        );
}
