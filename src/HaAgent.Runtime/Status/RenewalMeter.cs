using HaAgent.Core.State.Lease;
using HaAgent.Model.Values;
using HaAgent.Runtime.Fencing;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Status;

/// <summary>
/// Measures how late lease renewals are sent and how long they take. These metrics show whether other work blocks the
/// loop.
/// </summary>
internal sealed class RenewalMeter(ILogger logger)
{
    private static readonly TimeSpan WarningThreshold = TimeSpan.FromSeconds(1);

    /// <summary>The time from when each renewal was due until it was sent.</summary>
    public DelayHistogram Delays { get; private set; } = DelayHistogram.Empty;

    /// <summary>The time from when each renewal was sent until it completed or timed out.</summary>
    public DelayHistogram Latencies { get; private set; } = DelayHistogram.Empty;

    /// <summary>
    /// Records the delay of a renewal that was just sent. Ignores the renewal if there is no confirmed lease or no due
    /// time.
    /// </summary>
    /// <param name="due">When the renewal was due; zero if it was not scheduled in advance.</param>
    public void RecordSent(Instant due, Instant now, WriteAuthority authority)
    {
        if (authority is not WriteAuthority.Lease || due == Instant.Zero)
        {
            return;
        }

        var late = now - due;
        Delays = Delays.With(late);
        if (late > WarningThreshold)
        {
            LeadershipLog.LateRenewal(logger, late.TotalSeconds);
        }
    }

    /// <summary>Records that a renewal has completed.</summary>
    /// <param name="sentAt">When the renewal was passed to the DCS client.</param>
    public void RecordCompleted(Instant sentAt, Instant now) => Latencies = Latencies.With(now - sentAt);
}
