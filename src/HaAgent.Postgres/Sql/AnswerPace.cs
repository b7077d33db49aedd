using HaAgent.Core.Model;

namespace HaAgent.Postgres.Sql;

/// <summary>Limits how often the server is asked for its position during an election: 8 times in 20 ms.</summary>
/// <remarks>
/// These 8 may follow each other at once. So a few callers, as in an election, do not wait, and with many callers it is 20 ms at most. A pause
/// of 1 ms before each one would not work: timers cut off fractions and count in the kernel's ticks, so it would be 0 ms or 4 ms.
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
