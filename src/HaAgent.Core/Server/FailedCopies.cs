using HaAgent.Core.Model;

namespace HaAgent.Core.Server;

/// <summary>
/// The copies that have failed in a row. Each may have cost the source a whole copy, so the wait before the next one doubles, up to ten minutes.
/// A try that failed at once has cost nothing. It is repeated soon, and it leaves the wait that earlier tries have built up as it is.
/// </summary>
/// <param name="Leader">Who led the cluster at the last one.</param>
/// <param name="Backoff">The wait that the costly tries have built up.</param>
/// <param name="Wait">The wait after the last try. It is shorter when that try has cost little.</param>
public readonly record struct FailedCopies(int Count, NodeName Leader, TimeSpan Backoff, TimeSpan Wait)
{
    /// <summary>A source has had enough rest when it was left alone ten times as long as it was used.</summary>
    private const int RestPerTry = 10;

    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(10);

    public FailedCopies AndAnother(NodeName leader, TimeSpan took, TimeSpan loopWait)
    {
        if (Count == 0 || leader != Leader)
        {
            return new(1, leader, loopWait, TimeSpan.Zero);
        }

        var enough = Math.Min(took.Ticks * RestPerTry, LongestWait.Ticks);
        var wait = new TimeSpan(Math.Min(Backoff.Ticks * 2, enough));
        return new(Count + 1, leader, wait > Backoff ? wait : Backoff, wait);
    }

    /// <summary>How long the next copy waits after the last failure: one <c>loop_wait</c> at least, and no longer when another member leads now.</summary>
    public TimeSpan WaitUnder(NodeName leader, TimeSpan loopWait) =>
        leader == Leader && Wait > loopWait ? Wait : loopWait;
}
