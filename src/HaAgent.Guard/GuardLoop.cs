namespace HaAgent.Guard;

/// <summary>Watches one deadline word and ends the server when the deadline passes.</summary>
/// <remarks>
/// It knows only the word and the processes: no store, no network, no disk, no messages. It writes FIRED before it sends the first signal, so an
/// agent that wakes up at this moment cannot continue as if nothing had happened. While the word says FIRED, everything that runs in the data
/// directory is ended: <see cref="Firing"/>.
/// </remarks>
internal sealed class GuardLoop(
    DeadlineWord word,
    ServerProcesses server,
    BoottimeTimer timer,
    KnockListener knocks,
    GuardJournal journal
)
{
    /// <summary>How often it looks when it has fired, or when nobody can wake it. Nanoseconds.</summary>
    private const long LookOften = 250_000_000;

    /// <summary>
    /// So many looks in a row must find no agent. One look may fall between the end of an agent and the first word of the next one.
    /// </summary>
    private const int LooksAlone = 4;

    private readonly Firing _firing = new(word, server, journal);
    private int _alone;
    private int _postmaster;
    private long _postmasterStart;

    /// <summary>How often it shows that it is alive, and checks whether its agent is there.</summary>
    private long LookEvery => knocks.Hears && word.AgentKnocks ? DeadlineWord.GuardLooksEvery : LookOften;

    private bool AgentIsThere => word.Agent is var (pid, start) && pid != 0 && Proc.StartTicks(pid) == start;

    private static long Now => LinuxClock.Nanoseconds(LinuxClock.Boottime);

    /// <summary>Returns when there is nothing left to guard: its agent is gone, or another guard has taken over.</summary>
    public void Run()
    {
        while (Look() is { } next)
        {
            if (word.State == WordState.Disarmed)
            {
                journal.SayWhatIsLeft();
            }

            timer.SleepUntil(next, knocks.Descriptor);
            knocks.Forget();
        }

        journal.SayWhatIsLeft(patienceMs: 1000);
    }

    /// <summary>Does everything that a firing does, but without an effect. So nothing must be loaded or compiled when it matters.</summary>
    /// <exception cref="IOException">Something that a firing needs is refused.</exception>
    public void Rehearse()
    {
        using (
            var nobody = new ServerProcesses(
                [
                    [0],
                ],
                static () => false
            )
        )
        {
            nobody.Rehearse();
        }

        _ = server.IsEmpty();
        FindPostmaster();
        _ = word.TryFire(deadline: -2); // there is never such a deadline
        _ = AgentIsGone();
        journal.Rehearse();
        knocks.Forget();
        timer.SleepUntil(1);
    }

    /// <returns>When to look again; null: never.</returns>
    private long? Look()
    {
        if (word.GuardPid != Environment.ProcessId)
        {
            return null;
        }

        var now = Now;
        word.GuardLookedAt = now;
        if (word.State != WordState.Fired)
        {
            _firing.Gone(); // the agent has reset the word
        }

        switch (word.State)
        {
            case WordState.Armed when word.Deadline is { } deadline:
                if (now >= deadline)
                {
                    return Fire(deadline, now);
                }

                FindPostmaster();
                return Math.Min(deadline, now + LookEvery);

            case WordState.Fired:
                var next = Math.Min(_firing.Continue(now), now + LookOften);
                return AgentIsGone() && TryLeave() ? null : next;

            default:
                return AgentIsGone() ? null : now + LookEvery;
        }
    }

    private long Fire(long deadline, long now)
    {
        if (!word.TryFire(deadline))
        {
            return now;
        }

        _firing.Begin(deadline, now);
        return Math.Min(_firing.Continue(now), now + LookOften);
    }

    /// <summary>After a firing, when the agent is gone: false as long as there is something to end.</summary>
    /// <remarks>
    /// Somebody may start a server here by hand, a month later. The guard of a later agent must not end it because of this firing, so the word
    /// is reset. If the agent is there, it resets the word itself, because it must first give up a key. So this is checked once more. An agent
    /// that starts only now finds no server, and resets the word at its start in the same way. A word on which another guard has fired is left
    /// to that guard.
    /// </remarks>
    private bool TryLeave()
    {
        if (!server.IsEmpty() || AgentIsThere || word.GuardPid != Environment.ProcessId)
        {
            return false;
        }

        word.Reset();
        return true;
    }

    /// <summary>While all is well: remember where the server works, in case somebody moves the directory.</summary>
    private void FindPostmaster()
    {
        if (_postmaster != 0 && Proc.StartTicks(_postmaster) == _postmasterStart)
        {
            return;
        }

        // The identity is kept only for the orphans of a dead postmaster. After them the inode may be reused, or
        // another server may be started in a directory that was moved away.
        if (server.Identity != default && (server.Postmaster() != 0 || server.IsEmpty()))
        {
            server.Identity = default;
        }

        _postmaster = server.Postmaster();
        _postmasterStart = _postmaster == 0 ? 0 : Proc.StartTicks(_postmaster);
        if (_postmaster != 0 && server.Identify(_postmaster))
        {
            word.Identify(server.Identity.Device, server.Identity.Inode);
        }
    }

    private bool AgentIsGone()
    {
        _alone = AgentIsThere ? 0 : _alone + 1;
        return _alone >= LooksAlone;
    }
}
