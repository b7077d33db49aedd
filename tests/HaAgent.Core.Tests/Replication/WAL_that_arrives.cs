using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Tests.Replication;

public class WAL_that_arrives
{
    private static readonly TimeSpan LoopWait = TimeSpan.FromSeconds(10);

    [Fact]
    public void Is_noticed_once_in_a_loop_wait()
    {
        var first = WalMovement.After(null, Given.Now, new(100), LoopWait);
        Assert.Same(first, WalMovement.After(first, Given.Now + (LoopWait / 2), new(200), LoopWait));
        Assert.True(WalMovement.After(first, Given.Now + LoopWait, new(200), LoopWait)!.HasMoved);
        Assert.False(WalMovement.After(first, Given.Now + LoopWait, new(100), LoopWait)!.HasMoved);
    }

    [Fact]
    public void Is_not_taken_to_have_stopped_when_the_same_answer_is_seen_again()
    {
        var first = After.Readings(Given.Replica());
        var moving = first.With(new() { Wal = first.Wal! with { HasMoved = true } });
        Assert.Same(
            moving.Wal,
            After.Readings(Given.Replica().State(_ => moving).With(v => v with { At = v.At + (2 * LoopWait) })).Wal
        );
    }

    /// <summary>
    /// Otherwise a replica that stalls briefly could take the lock while the primary still accepts writes.
    /// </summary>
    [Fact]
    public void Is_not_forgotten_when_the_server_does_not_answer_once()
    {
        var silent = WalMovement.After(
            WalMovement.After(null, Given.Now, new(100), LoopWait),
            Given.Now + LoopWait,
            Lsn.Unknown,
            LoopWait
        );
        Assert.True(WalMovement.After(silent, Given.Now + (LoopWait * 1.1), new(200), LoopWait)!.HasMoved);

        var seen = After.Readings(Given.Replica());
        Assert.NotNull(seen.Wal);
        Assert.Same(seen.Wal, After.Readings(Given.Replica().NotAnswering().State(_ => seen)).Wal);
    }
}
