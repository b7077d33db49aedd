using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;

namespace HaAgent.Runtime.Tests.Status;

public class ReplicationLagMeterTests
{
    private readonly ReplicationLagMeter _meter = new();

    [Fact]
    public void ReportsZero_WhenPrimaryWritesAfterLongIdleTime()
    {
        Assert.Equal(0, Measure(second: 0, leader: 100, replayed: 100));
        Assert.Equal(0, Measure(second: 3600, leader: 100, replayed: 100));
        Assert.Equal(0, Measure(second: 3610, leader: 200, replayed: 100));
        Assert.Equal(0, Measure(second: 3620, leader: 300, replayed: 200));
    }

    [Fact]
    public void CountsFromOldestWalThatIsNotReplayed()
    {
        Measure(second: 10, leader: 200, replayed: 100);
        Measure(second: 20, leader: 300, replayed: 100);

        Assert.Equal(20, Measure(second: 30, leader: 300, replayed: 150));
        Assert.Equal(20, Measure(second: 40, leader: 300, replayed: 200));
        Assert.Equal(0, Measure(second: 50, leader: 300, replayed: 300));
    }

    [Fact]
    public void ForgetsWalOfFormerLeader_WhenNewLeaderLacksIt()
    {
        Measure(second: 10, leader: 900, replayed: 100);

        Assert.Equal(0, Measure(second: 60, leader: 120, replayed: 120));
    }

    [Fact]
    public void KeepsCounting_WhenServerDoesNotRespondForSomeTime()
    {
        Measure(second: 10, leader: 200, replayed: 100);

        Assert.Null(_meter.Measure(sql: null, new Lsn(200), At(20)));
        Assert.Equal(20, Measure(second: 30, leader: 200, replayed: 100));
    }

    [Fact]
    public void StaysAccurate_WhenLagSpansMoreReadingsThanSamples()
    {
        const int Delay = 10 * ReplicationLagMeter.MaxSamples;
        double? lag = null;
        for (var second = 1; second <= 2 * Delay; second++)
        {
            lag = Measure(second, leader: second + 1, replayed: Math.Max(1, second - Delay));
        }

        Assert.InRange(lag!.Value, Delay * 0.99, Delay);
    }

    private static Instant At(int second) => Instant.Zero + TimeSpan.FromSeconds(second);

    private double? Measure(int second, int leader, int replayed)
    {
        var sql = new SqlReading.Answered
        {
            QueriedAt = At(second),
            InRecovery = true,
            Replayed = new Lsn((ulong)replayed),
        };
        return _meter.Measure(sql, new Lsn((ulong)leader), At(second))?.TotalSeconds;
    }
}
