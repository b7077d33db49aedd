using HaAgent.Model.Values;

namespace HaAgent.Postgres.Connections.Sql;

/// <summary>Limits on-demand probes of the server, such as those during an election, to 8 per 20 ms.</summary>
/// <remarks>
/// The 8 probes may run back to back. Under light load callers therefore never wait, and under heavy load they wait at
/// most 20 ms. A fixed 1 ms delay between probes would not work, because timers round to kernel ticks and would wait
/// either 0 or 4 ms.
/// </remarks>
internal sealed class ProbeRateLimiter
{
    private const int MaxProbesPerWindow = 8;
    private static readonly TimeSpan Window = TimeSpan.FromMilliseconds(20);

    private Instant _windowEnd = Instant.Zero;
    private int _probeCount;

    /// <summary>Returns how long the next probe has to wait, in whole milliseconds.</summary>
    public TimeSpan GetDelay(Instant now) =>
        _probeCount < MaxProbesPerWindow ? TimeSpan.Zero : _windowEnd.DelayFrom(now);

    public void RecordProbe(Instant now)
    {
        if (now >= _windowEnd)
        {
            _windowEnd = now + Window;
            _probeCount = 0;
        }

        _probeCount++;
    }
}
