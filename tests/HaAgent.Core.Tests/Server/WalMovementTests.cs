using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Tests.Server;

public class WalMovementTests
{
    private static readonly TimeSpan LoopWait = TimeSpan.FromSeconds(10);

    [Fact]
    public void SamplesOncePerLoopWait()
    {
        var first = WalMovement.Update(null, Given.Now, new(100), LoopWait);
        Assert.Same(first, WalMovement.Update(first, Given.Now + (LoopWait / 2), new(200), LoopWait));
        Assert.True(WalMovement.Update(first, Given.Now + LoopWait, new(200), LoopWait)!.HasMoved);
        Assert.False(WalMovement.Update(first, Given.Now + LoopWait, new(100), LoopWait)!.HasMoved);
    }

    [Fact]
    public void KeepsSample_WhenSameProbeIsSeenAgain()
    {
        var first = StateAfter.Readings(Given.Replica());
        var moving = first.With(new() { Wal = first.Wal! with { HasMoved = true } });
        Assert.Same(
            moving.Wal,
            StateAfter
                .Readings(
                    Given.Replica().WithState(_ => moving).With(view => view with { At = view.At + (2 * LoopWait) })
                )
                .Wal
        );
    }

    /// <summary>
    /// If a failed probe discarded the sample, a briefly unresponsive replica could acquire the lock while the primary
    /// still accepts writes.
    /// </summary>
    [Fact]
    public void KeepsSample_WhenOneProbeFails()
    {
        var afterFailedProbe = WalMovement.Update(
            WalMovement.Update(null, Given.Now, new(100), LoopWait),
            Given.Now + LoopWait,
            Lsn.Unknown,
            LoopWait
        );
        Assert.True(WalMovement.Update(afterFailedProbe, Given.Now + (LoopWait * 1.1), new(200), LoopWait)!.HasMoved);

        var seen = StateAfter.Readings(Given.Replica());
        Assert.NotNull(seen.Wal);
        Assert.Same(seen.Wal, StateAfter.Readings(Given.Replica().NotResponding().WithState(_ => seen)).Wal);
    }
}
