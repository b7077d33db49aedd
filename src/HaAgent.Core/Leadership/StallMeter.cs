using HaAgent.Core.Model;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Leadership;

/// <summary>
/// Measures the delay and the latency of lease renewals, which show whether other work stalls the loop.
/// </summary>
internal sealed class StallMeter(ILogger logger)
{
    private static readonly TimeSpan Noteworthy = TimeSpan.FromSeconds(1);

    /// <summary>The time from when each renewal was due until it was sent.</summary>
    public DelayHistogram Delays { get; private set; } = DelayHistogram.Empty;

    /// <summary>The time from when each renewal was sent until it completed or timed out.</summary>
    public DelayHistogram Answers { get; private set; } = DelayHistogram.Empty;

    /// <summary>Records that a renewal was sent.</summary>
    /// <param name="due">When the renewal was due; zero if it was requested immediately.</param>
    public void Sent(Instant due, Instant now, NodeAuthority authority)
    {
        if (authority is not NodeAuthority.Lease || due == Instant.Zero)
        {
            return;
        }

        var late = now - due;
        Delays = Delays.With(late);
        if (late > Noteworthy)
        {
            LeadershipLog.LateRenewal(logger, late);
        }
    }

    /// <summary>Records that a renewal has completed.</summary>
    /// <param name="sent">When the renewal was passed to the DCS client.</param>
    public void Answered(Instant sent, Instant now) => Answers = Answers.With(now - sent);
}
