using HaAgent.Core.State.Lease;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;
using HaAgent.Shared.Nodes;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Runtime.Tests.Status;

public class RenewalMeterTests
{
    private static readonly WriteAuthority Lease = new WriteAuthority.Lease(
        LeaseTimes.From(Given.Now - TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(30))
    );

    private readonly RenewalMeter _meter = new(NullLogger.Instance);

    [Fact]
    public void CountsDelayInFirstBucketThatFits()
    {
        RecordDelays(0, 1, 1.0001, 1000, 1000.0001, 5001);
        Assert.Equal(
            [2, 3, 3, 3, 3, 3, 3, 3, 3, 4, 5],
            Enumerable.Range(0, DelayHistogram.Bounds.Length).Select(_meter.Delays.CountUpTo)
        );
        Assert.Equal(6, _meter.Delays.Count);
        Assert.Equal(TimeSpan.FromMilliseconds(5001), _meter.Delays.Max);
        Assert.Equal(TimeSpan.FromMilliseconds(7003.0002), _meter.Delays.Sum);
    }

    [Fact]
    public void CountsEarlyRenewalAsZero()
    {
        RecordDelays(-700);
        Assert.Equal((1, 1, TimeSpan.Zero), (_meter.Delays.Count, _meter.Delays.CountUpTo(0), _meter.Delays.Sum));
    }

    [Fact]
    public void IgnoresRenewal_WithoutDueTimeOrLease()
    {
        _meter.RecordSent(Instant.Zero, Given.Now, Lease);
        _meter.RecordSent(Given.Now - TimeSpan.FromSeconds(3), Given.Now, new WriteAuthority.None());
        Assert.Equal((0, TimeSpan.Zero), (_meter.Delays.Count, _meter.Delays.Max));
    }

    [Fact]
    public void RecordsLatencySeparately()
    {
        RecordDelays(2);
        _meter.RecordCompleted(Given.Now, Given.Now + TimeSpan.FromMilliseconds(30));
        Assert.Equal(TimeSpan.FromMilliseconds(2), _meter.Delays.Max);
        Assert.Equal((1, TimeSpan.FromMilliseconds(30)), (_meter.Latencies.Count, _meter.Latencies.Max));
    }

    [Fact]
    public void KeepsEarlierHistogramUnchanged()
    {
        RecordDelays(1);
        var read = _meter.Delays;
        RecordDelays(4000);
        Assert.Equal((1, TimeSpan.FromMilliseconds(1)), (read.Count, read.Max));
    }

    private void RecordDelays(params double[] milliseconds) =>
        Array.ForEach(milliseconds, delay =>
            _meter.RecordSent(Given.Now, Given.Now + TimeSpan.FromMilliseconds(delay), Lease)
        );
}
