using HaAgent.Ctl.Interaction;

namespace HaAgent.Ctl.Tests.Interaction;

public class ProgressBarTests
{
    private const long Megabyte = 1_000_000;

    private readonly SteppedClock _clock = new();
    private readonly ProgressBar _bar;

    public ProgressBarTests() => _bar = new ProgressBar("b", _clock);

    [Fact]
    public void ShowsRateAndRemainingTime()
    {
        Assert.Equal("b: 0:01 elapsed", After(1, null, null));
        Assert.Equal("b: [#-------------------]   5% 50/1000 MB, 0:02 elapsed", After(1, 50, 1000));
        Assert.Equal("b: [#####---------------]  25% 250/1000 MB, 10.0 MB/s, 1:15 left", After(20, 250, 1000));
    }

    [Fact]
    public void LowersTheRate_WhenCopyStalls()
    {
        After(0, 0, 100);
        After(1, 10, 100);
        Assert.EndsWith("1.0 MB/s, 1:30 left", After(10, 10, 100), Ordinal);
    }

    [Fact]
    public void StartsAgain_WhenCopyIsRepeated()
    {
        After(0, 500, 1000);
        After(1, 10, 1000);
        Assert.Contains(" 10.0 MB/s", After(1, 20, 1000), Ordinal);
    }

    [Fact]
    public void HandlesMissingOrExceededTotal()
    {
        After(0, 0, null);
        Assert.Equal("b: 300 MB copied, 10.0 MB/s, 0:30 elapsed", After(30, 300, null));
        Assert.StartsWith("b: [####################] 100% 400/400 MB", After(1, 400, 350), Ordinal);
    }

    private string After(int seconds, long? megabytes, long? total)
    {
        _clock.Seconds += seconds;
        _bar.Update(megabytes * Megabyte, total * Megabyte, note: null);
        return _bar.Render();
    }

    private sealed class SteppedClock : TimeProvider
    {
        public long Seconds { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Seconds;
    }
}
