using HaAgent.Model.Values;

namespace HaAgent.Core.State.Server;

/// <summary>The backoff after consecutive failed attempts to create a replica.</summary>
/// <param name="FailureCount">The number of consecutive failures under the same leader.</param>
/// <param name="Leader">The leader at the time of the last failure.</param>
/// <param name="LongestDelay">The longest delay so far.</param>
/// <param name="Delay">
/// The delay after the last failure, before <see cref="GetDelay"/> raises it to at least <c>loop_wait</c>. It is zero
/// after the first failure, and can be shorter than <see cref="LongestDelay"/> if the last attempt failed quickly.
/// </param>
/// <remarks>
/// Each attempt may cost the source server a full base backup, so the delay doubles, up to ten minutes. An attempt that
/// fails quickly costs little, so it is retried soon and does not increase <see cref="LongestDelay"/>.
/// </remarks>
public readonly record struct ReplicaCreationBackoff(
    int FailureCount,
    NodeName Leader,
    TimeSpan LongestDelay,
    TimeSpan Delay
)
{
    /// <summary>The delay is at most this multiple of the duration of the failed attempt.</summary>
    private const int MaxDelayFactor = 10;

    private static readonly TimeSpan MaxDelay = TimeSpan.FromMinutes(10);

    public ReplicaCreationBackoff WithFailure(NodeName leader, TimeSpan duration, TimeSpan loopWait)
    {
        if (FailureCount == 0 || leader != Leader)
        {
            return new(1, leader, loopWait, TimeSpan.Zero);
        }

        var limit = Math.Min(duration.Ticks * MaxDelayFactor, MaxDelay.Ticks);
        var delay = new TimeSpan(Math.Min(LongestDelay.Ticks * 2, limit));
        return new(FailureCount + 1, leader, delay > LongestDelay ? delay : LongestDelay, delay);
    }

    /// <summary>
    /// Returns the delay before the next attempt. The delay is at least <c>loop_wait</c>, and drops to <c>loop_wait</c>
    /// if the leader has changed.
    /// </summary>
    public TimeSpan GetDelay(NodeName leader, TimeSpan loopWait) =>
        leader == Leader && Delay > loopWait ? Delay : loopWait;
}
