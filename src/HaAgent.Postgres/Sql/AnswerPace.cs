using HaAgent.Core.Model;

namespace HaAgent.Postgres.Sql;

/// <summary>Limits on-demand probes of the server, as used during an election, to 8 per 20 ms.</summary>
/// <remarks>
/// The 8 probes may run back to back, so a few callers never wait and many callers wait at most 20 ms. A fixed delay of
/// 1 ms would not work, because timers round to kernel ticks and would wait either 0 or 4 ms.
/// </remarks>
internal sealed class AnswerPace
{
    private const int Most = 8;
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(20);

    private Instant _ends = Instant.Zero;
    private int _begun;

    /// <returns>How long the next caller has to wait, in whole milliseconds.</returns>
    public TimeSpan PauseAt(Instant now) => _begun < Most ? TimeSpan.Zero : _ends.WaitFrom(now);

    public void Begin(Instant now)
    {
        if (now >= _ends)
        {
            (_ends, _begun) = (now + Period, 0);
        }

        _begun++;
    }
}
