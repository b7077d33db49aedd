namespace HaAgent.Guard;

/// <summary>The state of a deadline record.</summary>
public enum WordState
{
    /// <summary>
    /// There is no deadline: the server cannot become writable, or the operator is responsible for it.
    /// </summary>
    Disarmed,

    /// <summary>The server may accept writes until the deadline.</summary>
    Armed,

    /// <summary>
    /// The deadline has passed and the guard terminates the server. The agent must treat its lease as lost until no
    /// process of the server is left.
    /// </summary>
    Fired,
}

/// <summary>The allowed transitions of the deadline field that the agent and the guard share.</summary>
/// <remarks>
/// The field is 0 (disarmed), -1 (fired) or the deadline in nanoseconds of CLOCK_BOOTTIME. Every transition is a
/// compare-and-swap, and none allocates.
/// </remarks>
public static class WordRules
{
    public const long Disarmed = 0;
    public const long Fired = -1;

    public static WordState StateOf(long word) =>
        word switch
        {
            Disarmed => WordState.Disarmed,
            > 0 => WordState.Armed,
            _ => WordState.Fired,
        };

    /// <summary>Sets a new deadline or <see cref="Disarmed"/>. Only the agent calls this.</summary>
    /// <returns>False if the guard has fired, in which case nothing is written.</returns>
    public static bool TrySet(ref long word, long value)
    {
        while (true)
        {
            var seen = Volatile.Read(ref word);
            if (StateOf(seen) == WordState.Fired)
            {
                return false;
            }

            if (Interlocked.CompareExchange(ref word, value, seen) == seen)
            {
                return true;
            }
        }
    }

    /// <summary>Marks the field as fired. The guard calls this when the deadline has passed.</summary>
    /// <returns>False if the field no longer holds <paramref name="deadline"/>.</returns>
    public static bool TryFire(ref long word, long deadline) =>
        Interlocked.CompareExchange(ref word, Fired, deadline) == deadline;

    /// <summary>Disarms a fired field. Call this only when no process of the server is left.</summary>
    public static void Reset(ref long word) => Interlocked.CompareExchange(ref word, Disarmed, Fired);
}
