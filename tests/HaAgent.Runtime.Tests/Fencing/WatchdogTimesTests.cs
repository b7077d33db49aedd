using HaAgent.Core.State.Lease;
using HaAgent.Runtime.Fencing;

namespace HaAgent.Runtime.Tests.Fencing;

public class WatchdogTimesTests
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan HalfASecond = TimeSpan.FromSeconds(0.5);

    [Theory]
    [
        InlineData(30, 5),
        InlineData(20, 5),
        InlineData(20, 0),
        InlineData(30, 1),
        InlineData(30, -1),
        InlineData(5, 5),
        InlineData(60, 90)
    ]
    public void ResetsBeforeLeaseEnds_WhenAgentFreezesOrIsKilled(int ttl, int margin)
    {
        var reset = TimeSpan.Zero;
        var leaseEnd = TimeSpan.FromSeconds(ttl) * (1 - LeaseTimes.ClockRateError);
        for (var at = TimeSpan.FromMilliseconds(3); at < leaseEnd; at += HalfASecond)
        {
            var seconds = WatchdogTimes.GetTimeoutSeconds(
                leaseEnd - at,
                margin < 0 ? TimeSpan.FromSeconds(ttl) / 2 : TimeSpan.FromSeconds(margin)
            );
            if (seconds < 1)
            {
                continue;
            }

            reset = at + TimeSpan.FromSeconds(seconds);

            // In the worst case, the agent is killed just before its next keepalive, and the kernel then sends one
            // more.
            var resetAfterKill = reset + HalfASecond;
            Assert.True(resetAfterKill <= leaseEnd, $"keepalive at {at} with a timeout of {seconds} s");
        }

        // The reset must not come too early, because a running agent needs time to shut PostgreSQL down.
        Assert.True(reset >= leaseEnd - TimeSpan.FromSeconds(2), $"the host is reset too early, at {reset}");
    }

    /// <summary>If the agent is killed just before the reset, the kernel restarts the device's full timeout.</summary>
    [Fact]
    public void ResetsInTimeWithHalfTtlMargin_WhenAgentFreezesAndIsThenKilled()
    {
        var leaseEnd = Ttl * (1 - LeaseTimes.ClockRateError);
        for (var at = TimeSpan.Zero; at < (Ttl / 2) - TimeSpan.FromSeconds(2.5); at += HalfASecond)
        {
            Assert.True(
                at + (2 * TimeSpan.FromSeconds(WatchdogTimes.GetTimeoutSeconds(leaseEnd - at, Ttl / 2))) <= leaseEnd,
                $"frozen at {at}"
            );
        }
    }

    [Fact]
    public void KeepsMargin_WhileLeaseCanBeRenewed()
    {
        for (var left = Ttl; left > TimeSpan.FromSeconds(7); left -= HalfASecond)
        {
            Assert.InRange(
                WatchdogTimes.GetTimeoutSeconds(left, TimeSpan.FromSeconds(5)),
                2,
                (left - TimeSpan.FromSeconds(5)).TotalSeconds
            );
        }
    }
}
