using HaAgent.Dcs.Etcd.Locking;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Tests.Etcd;

public class RenewalDetectorTests
{
    [Theory]
    [InlineData(19, 1ul, true)]
    [InlineData(15, 1ul, false)] // The difference is within the rounding tolerance.
    [InlineData(19, 2ul, false)] // A new etcd leader has restarted the TTL.
    public void DetectsRenewal_WhenExpiryMovesWithinOneRaftTerm(int remaining, ulong term, bool expected)
    {
        var detector = new RenewalDetector();
        var first = default(Instant);
        var second = first + TimeSpan.FromSeconds(5);
        Assert.False(detector.ShowsRenewal(7, new LeaseTimeToLive(TimeSpan.FromSeconds(19), 1), first, first));

        Assert.Equal(expected, detector.ShowsRenewal(7, new(TimeSpan.FromSeconds(remaining), term), second, second));
    }
}
