using HaAgent.Core.Model;

namespace HaAgent.Core.Server;

/// <summary>
/// A sample of a replica's LSN. One is taken about every <c>loop_wait</c>, to detect whether the replica still receives
/// WAL.
/// </summary>
/// <param name="At">When the server was queried.</param>
/// <param name="HasAdvanced">Whether the LSN has advanced since the previous sample.</param>
public sealed record WalProgressSample(Instant At, Lsn Position, bool HasAdvanced)
{
    /// <summary>
    /// The minimum time between samples, as a fraction of <c>loop_wait</c>. It is below 1 because an iteration may
    /// start slightly early.
    /// </summary>
    private const double MinIntervalFactor = 0.9;

    /// <summary>Updates the sample from a new probe. A probe without an LSN is ignored.</summary>
    /// <param name="at">When the server was queried. Two iterations that see the same probe yield one sample.</param>
    /// <returns>Null if the LSN has never been known.</returns>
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
