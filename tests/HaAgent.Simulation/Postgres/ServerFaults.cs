using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Postgres;

/// <summary>The injected faults of one server, and the random durations of its operations.</summary>
internal sealed class ServerFaults(Chance chance)
{
    private TimeSpan _slowStop;
    private TimeSpan _slowRecovery;
    private TimeSpan _slowPromote;
    private TimeSpan _slowCheckpoint;

    public bool DiskIsFull { get; set; }

    /// <summary>The error that a write to the disk returns, or null if the disk has free space.</summary>
    public string? DiskFullError => DiskIsFull ? "no space left on device" : null;

    /// <summary>While true, every process that uses the disk blocks and cannot even be killed.</summary>
    public bool DiskHangs { get; set; }

    public bool FailNextBackup { get; set; }
    public bool FailNextRewind { get; set; }

    /// <summary>The backup that the next replica creation restores instead of running pg_basebackup.</summary>
    public SimDirectory? NextCloneRestores { get; set; }

    /// <summary>If true, the agent's next attempt to remove the data directory fails with <c>EBUSY</c>.</summary>
    public bool FailNextRemoval { get; set; }

    public void SlowNextStop(TimeSpan more) => _slowStop = more;

    public void SlowNextRecovery(TimeSpan more) => _slowRecovery = more;

    public void SlowNextPromote(TimeSpan more) => _slowPromote = more;

    public void SlowNextCheckpoint(TimeSpan more) => _slowCheckpoint = more;

    public TimeSpan Launch() => chance.Milliseconds(50, 300);

    public TimeSpan CrashRecovery() => chance.Milliseconds(100, 3000) + Take(ref _slowRecovery);

    public TimeSpan StandbyRecovery() => chance.Milliseconds(10, 400) + Take(ref _slowRecovery);

    public TimeSpan Promotion(out bool slow)
    {
        slow = _slowPromote > TimeSpan.Zero;
        return chance.Milliseconds(20, 500) + Take(ref _slowPromote);
    }

    public TimeSpan Checkpoint() =>
        chance.Milliseconds(5, chance.Happens(0.2) ? 3000 : 200) + Take(ref _slowCheckpoint);

    public TimeSpan BackendsEnd() => chance.Milliseconds(1, 15);

    public TimeSpan ShutdownCheckpoint() => chance.Milliseconds(50, 500) + Take(ref _slowStop);

    public TimeSpan ShutdownRestartpoint() => chance.Milliseconds(10, 200) + Take(ref _slowStop);

    /// <summary>Returns the time from SIGQUIT until the last process has exited.</summary>
    public TimeSpan ImmediateEnd() => chance.Milliseconds(1, 10);

    /// <summary>Returns the time that a backend needs to notice that the postmaster has died.</summary>
    public TimeSpan Orphaned() => chance.Milliseconds(1, 30);

    private static TimeSpan Take(ref TimeSpan once)
    {
        var taken = once;
        once = TimeSpan.Zero;
        return taken;
    }
}

internal enum HangKind
{
    /// <summary>All processes are stopped, as by SIGSTOP or a frozen cgroup.</summary>
    Everything,

    /// <summary>
    /// The postmaster accepts no connections and reacts only to SIGKILL. Existing sessions keep working.
    /// </summary>
    PostmasterOnly,

    /// <summary>The disk does not respond. All processes block, and none can be killed until it responds.</summary>
    Disk,
}
