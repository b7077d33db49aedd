using HaAgent.Core.Model;

namespace HaAgent.Core.Server;

/// <summary>The copies that have failed in a row.</summary>
/// <param name="Leader">Who led the cluster at the last one.</param>
/// <param name="Wait">How long that leader is left alone after the last one.</param>
public readonly record struct FailedCopies(int Count, NodeName Leader, TimeSpan Wait)
{
    /// <summary>A source that is left alone ten times as long as it was used has rest enough.</summary>
    private const int RestPerTry = 10;

    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Each failure may have cost the source a whole copy, so the wait doubles, up to ten minutes. A try that failed at once has cost nothing: it is repeated
    /// soon, and does not make later waits longer.
    /// </summary>
    public FailedCopies AndAnother(NodeName leader, TimeSpan took, TimeSpan loopWait)
    {
        if (Count == 0 || leader != Leader)
        {
            return new(1, leader, loopWait);
        }

        var longest = Math.Min(took.Ticks * RestPerTry, LongestWait.Ticks);
        return new(Count + 1, leader, new(Math.Max(loopWait.Ticks, Math.Min(Wait.Ticks * 2, longest))));
    }
}
