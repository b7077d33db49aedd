namespace HaAgent.Guard;

/// <summary>
/// Terminates every PostgreSQL process of the data directory while the deadline record is fired, and logs the result.
/// </summary>
internal sealed class Firing(DeadlineWord word, ServerProcesses server, GuardJournal journal)
{
    /// <summary>The interval between scans for server processes, in nanoseconds.</summary>
    private const long RoundEvery = 100_000_000;

    /// <summary>
    /// The interval between scans while a process survives SIGKILL, in nanoseconds. Such a process is blocked on disk
    /// I/O, and the guard can only wait.
    /// </summary>
    private const long HungRoundEvery = 1_000_000_000;

    private long _deadline;
    private long _next;

    // These fields describe the termination that is in progress.
    private long? _late;
    private long _began;
    private bool _killed;
    private bool _toldThatSomeAreLeft;

    /// <summary>Whether a termination has started and some of the server's processes still exist.</summary>
    public bool IsUnderWay { get; private set; }

    private static long Now => LinuxClock.Nanoseconds(LinuxClock.Boottime);

    /// <summary>Starts fencing. Call this immediately after marking the record as fired.</summary>
    public void Begin(long deadline, long now) => (_deadline, _next, _late) = (deadline, 0, now - deadline);

    /// <summary>Scans for server processes and terminates them, if a scan is due.</summary>
    /// <returns>The time of the next scan, in nanoseconds of CLOCK_BOOTTIME.</returns>
    public long Continue(long now)
    {
        if (now < _next)
        {
            return _next;
        }

        if (!server.IsEmpty())
        {
            End(now);
        }
        else
        {
            Gone();
        }

        _next = Now + (IsUnderWay ? HungRoundEvery : RoundEvery);
        return _next;
    }

    /// <summary>
    /// Ends and logs the termination in progress, if any. Call this when no process is left: either the guard found
    /// none, or the agent found none and reset the record.
    /// </summary>
    public void Gone()
    {
        if (IsUnderWay)
        {
            journal.Ended(word.DataDirectory(), _killed, _late, took: Now - _began);
        }

        (IsUnderWay, _killed, _toldThatSomeAreLeft, _late) = (false, false, false, null);
    }

    private void End(long now)
    {
        if (!IsUnderWay)
        {
            (IsUnderWay, _began) = (true, now);
        }

        // Skip the immediate shutdown if the lease has already expired (because the whole machine was suspended) or if
        // the processes have already been sent SIGKILL.
        var isPastEnd = _deadline != 0 && now - _deadline >= word.Margin;
        var shutdownTimeout = _killed || isPastEnd ? 0 : word.Margin / GuardTimes.OrderlyShare;
        _killed |= server.End(shutdownTimeout);
        if (server.IsEmpty() || word.State != WordState.Fired)
        {
            Gone();
        }
        else if (!_toldThatSomeAreLeft)
        {
            _toldThatSomeAreLeft = true;
            journal.Left(word.DataDirectory(), server.Scan().Length, _late, took: Now - _began);
        }
    }
}
