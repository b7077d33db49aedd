using HaAgent.Model.Values;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Postgres.Tests.Server.Monitoring;

public class StartupProgressTrackerTests
{
    private const int Samples = 10;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);
    private static readonly StartupSample Idle = new(GetSegment(1, 3), new Lsn(0x3000100), IsBusy: false, 0);

    [Fact]
    public void Advances_WhenReplayReachesNewSegments() =>
        Assert.True(Advances(i => Idle with { WalSegment = GetSegment(1, i) }));

    [Fact]
    public void Advances_WhenWalArrivesSlowly() =>
        Assert.True(Advances(i => Idle with { WalEnd = new Lsn(0x3000100 + (ulong)i), ActivityCounter = i }));

    [Fact]
    public void Advances_WhenOneSegmentTakesLong() =>
        Assert.True(Advances(i => Idle with { IsBusy = true, ActivityCounter = i }));

    [Fact]
    public void Stalls_WhenStandbyRetriesOnSeveralTimelines() =>
        Assert.False(
            Advances(i =>
                Idle with
                {
                    WalSegment = GetSegment(1 + (i % 2), 3),
                    IsBusy = i % 2 == 1,
                    ActivityCounter = i,
                }
            )
        );

    [Fact]
    public void Stalls_WhenStartupProcessHangsWhileWalArrives() =>
        Assert.False(Advances(i => Idle with { WalEnd = new Lsn(0x3000100 + (ulong)i), IsBusy = true }));

    [Fact]
    public void StartsOver_WhenPostmasterChanges()
    {
        var tracker = new StartupProgressTracker();
        tracker.Update(pid: 1, Instant.Zero, Idle);
        Assert.Equal(Instant.Zero + Interval, tracker.Update(pid: 2, Instant.Zero + Interval, Idle).AdvancedAt);
    }

    private static bool Advances(Func<int, StartupSample> getSample)
    {
        var tracker = new StartupProgressTracker();
        var progress = Enumerable
            .Range(0, Samples)
            .Select(i => tracker.Update(pid: 1, Instant.Zero + (Interval * i), getSample(i)))
            .ToList();
        return progress[^1].AdvancedAt > Instant.Zero + Interval;
    }

    private static string GetSegment(int timeline, int number) => $"{timeline:X8}{number:X16}";
}
