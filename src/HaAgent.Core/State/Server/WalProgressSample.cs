using HaAgent.Model.Values;

namespace HaAgent.Core.State.Server;

/// <summary>
/// A sample of a replica's LSN. The agent takes a sample about every <c>loop_wait</c>, to detect whether the replica
/// still receives WAL.
/// </summary>
/// <param name="At">When the server was queried.</param>
/// <param name="HasAdvanced">Whether the LSN has advanced since the previous sample.</param>
public sealed record WalProgressSample(Instant At, Lsn Position, bool HasAdvanced)
{
    /// <summary>
    /// The minimum time between samples, as a fraction of <c>loop_wait</c>. The factor is below 1 because an iteration
    /// of the HA loop may start slightly early.
    /// </summary>
    private const double MinIntervalFactor = 0.9;

    /// <summary>Updates the sample from a new probe.</summary>
    /// <param name="at">When the server was queried. Two iterations that see the same probe yield one sample.</param>
    /// <returns>
    /// A new sample, or <paramref name="previous"/> (which may be null) if the probe has no LSN or was taken too soon
    /// after the previous sample.
    /// </returns>
    internal static WalProgressSample? Update(WalProgressSample? previous, Instant at, Lsn position, TimeSpan loopWait)
    {
        if (!position.IsKnown)
        {
            return previous;
        }

        if (previous is null)
        {
            return new WalProgressSample(at, position, HasAdvanced: false);
        }

        var isTooSoon = at < previous.At + (loopWait * MinIntervalFactor);
        return isTooSoon ? previous : new WalProgressSample(at, position, HasAdvanced: position > previous.Position);
    }
}
