namespace HaAgent.Guard;

/// <summary>Watches one deadline record and terminates the server when the deadline passes.</summary>
/// <remarks>
/// The loop depends only on the record and on <c>/proc</c>, not on the DCS, the network or the disk. It marks the
/// record as fired before it sends the first signal, so an agent that resumes at that moment cannot extend the
/// deadline. While the record is fired, <see cref="Firing"/> terminates every PostgreSQL process of the data directory.
/// </remarks>
internal sealed class GuardLoop(
    DeadlineWord word,
    ServerProcesses server,
    BoottimeTimer timer,
    KnockListener knocks,
    GuardJournal journal
)
{
    /// <summary>The interval between checks after firing, or if wake-ups are unavailable, in nanoseconds.</summary>
    private const long LookOften = 250_000_000;

    /// <summary>
    /// The number of consecutive checks that must find no agent before the guard exits. A single check could fall
    /// between the exit of one agent and the registration of the next.
    /// </summary>
    private const int LooksAlone = 4;

    private readonly Firing _firing = new(word, server, journal);
    private int _alone;
    private int _postmaster;
    private long _postmasterStart;

    /// <summary>The interval at which the guard records its heartbeat and checks that the agent is running.</summary>
    private long LookEvery => knocks.Hears && word.AgentKnocks ? DeadlineWord.GuardLooksEvery : LookOften;

    private bool AgentIsThere => word.Agent is var (pid, start) && pid != 0 && Proc.StartTicks(pid) == start;

    private static long Now => LinuxClock.Nanoseconds(LinuxClock.Boottime);

    /// <summary>Runs until the agent is gone and nothing is left to guard, or until another guard takes over.</summary>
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

        journal.SayWhatIsLeft(GuardJournal.WriteTimeoutMs);
    }

    /// <summary>
    /// Runs the fencing code without any effect, so that nothing has to be loaded or compiled when the guard fires.
    /// </summary>
    /// <exception cref="IOException">A system call that fencing needs is not permitted.</exception>
    public void Rehearse()
    {
        byte[] impossiblePath = [0];
        using (var noServer = new ServerProcesses([impossiblePath], static () => false))
        {
            noServer.Rehearse();
        }

        _ = server.IsEmpty();
        FindPostmaster();
        _ = word.TryFire(deadline: -2); // the deadline field never holds this value
        _ = AgentIsGone();
        journal.Rehearse();
        knocks.Forget();
        timer.SleepUntil(1);
    }

    /// <summary>Checks the record once and acts on its state.</summary>
    /// <returns>The time of the next check, or null if the guard should exit.</returns>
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
            _firing.Gone(); // the agent may have reset the record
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

    /// <summary>
    /// Resets the fired record so that the guard can exit, once both the agent and the server are gone.
    /// </summary>
    /// <returns>False if the guard must keep running.</returns>
    /// <remarks>
    /// An operator may later start a server in this directory by hand. The reset keeps the guard of a later agent from
    /// terminating that server because of this firing.
    /// <para>
    /// A running agent resets the record itself, because it must release the leader lock first, so this method checks
    /// for an agent again. An agent that starts after that check finds no server and also resets the record. A record
    /// that another guard has taken over is left to that guard.
    /// </para>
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

    /// <summary>
    /// Remembers the device and inode of the postmaster's working directory, so that the server is still found if the
    /// directory is moved.
    /// </summary>
    private void FindPostmaster()
    {
        if (_postmaster != 0 && Proc.StartTicks(_postmaster) == _postmasterStart)
        {
            return;
        }

        // The identity is kept only while orphans of a dead postmaster remain. Once they are gone, the inode may be
        // reused, or another server may be started in a directory that was moved away.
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
