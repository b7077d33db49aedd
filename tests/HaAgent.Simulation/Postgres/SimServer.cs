using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Simulation.Guarding;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Postgres;

/// <summary>
/// The actual state of PostgreSQL on one host: a data directory and possibly a running server. It is independent of the
/// agents and survives their restarts.
/// </summary>
internal sealed class SimServer : IGuarded
{
    private readonly Outages _outages;

    public SimServer(SimHistory history, SimHost host, string name)
    {
        History = history;
        Host = host;
        Name = name;
        Chance = host.World.Stream($"server {name}");
        Faults = new(host.World.Stream($"durations of {name}"));
        _outages = new(this);
        Directory.ControlWritten = RaiseChanged;
        history.Add(this);
    }

    public string Name { get; }
    public SimHost Host { get; }
    public SimHistory History { get; }
    public SimDirectory Directory { get; private set; } = new();
    public ServerFaults Faults { get; }
    public Chance Chance { get; }

    public SimWorld World => Host.World;

    public string ConnUrl => $"postgres://{Host.Name}:5432/postgres";

    /// <summary>The running server, or null if none of its processes is alive.</summary>
    public ServerRun? Run { get; private set; }

    /// <summary>The command that is working on the directory, such as pg_rewind, or null.</summary>
    public SimTool? Tool { get; set; }

    /// <summary><c>checkpoint_timeout</c>.</summary>
    public TimeSpan CheckpointEvery { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>If true, a standby uses a replication slot with its own name on its upstream server.</summary>
    public bool UsesSlots { get; set; } = true;

    /// <summary>The LSN of the WAL switch before the shutdown checkpoint. Unknown if there was no switch.</summary>
    public Lsn ShutdownSwitch { get; set; }

    /// <summary>Raised on a change that an agent could observe: of a process, of pg_control, or of readiness.</summary>
    public event Action? Changed;

    /// <summary>True if the server could acknowledge a write from some client at this instant.</summary>
    public bool IsWritable =>
        Run is { IsInRecovery: false, HasClients: true, Backends: { IsDead: false, IsFrozen: false } } run
        && !Faults.DiskIsFull
        && (run.CanServeNewConnections || run.Commits.OpenSessions > 0 || run.Commits.UnderWay > 0);

    public bool HasPostmaster => Run is { Postmaster.IsDead: false };

    public bool AnyProcess => Run is not null;

    /// <summary>True if client backends exist, including those of a killed postmaster.</summary>
    public bool HasClientBackends => Run is { HasClients: true };

    /// <summary>Returns true if this server's WAL contains the commit.</summary>
    public bool Contains(Ack ack) => Directory.Contains(ack);

    public bool IsUnmounted => _outages.IsUnmounted;

    /// <summary>Fills the directory from a base backup of a primary. No server may be running.</summary>
    public void RestoreBackup(SimDirectory backup)
    {
        Directory.CopyFrom(backup);
        Directory.CopyId = History.NewCopyId();
        Directory.HasBackupLabel = Directory.WentBack = Directory.WasReplaced = true;
        Directory.Slots.Clear();
        Write($"is restored from a backup that ends at {backup.Branch}:{backup.Flushed}");
        History.RaiseBackupRestored(this);
    }

    /// <summary>Sends a write over a new connection.</summary>
    /// <returns>
    /// False if the connection is refused immediately. Otherwise the write may or may not be acknowledged.
    /// </returns>
    public bool TryWrite(string fromHost, Action<Ack> acknowledged)
    {
        if (!HasPostmaster || !World.Network.Reaches(fromHost, Host.Name))
        {
            return false;
        }

        World.Network.Send(fromHost, Host.Name, () => Run?.Postmaster.Deliver(() =>
            {
                if (Run is { Accepts: true } run)
                {
                    run.Backends.Deliver(() => run.Commits.Write(fromHost, acknowledged));
                }
            }));
        return true;
    }

    /// <summary>Opens a persistent connection, or returns null if it is refused.</summary>
    public SimSession? Connect(string fromHost) =>
        Run is { Accepts: true, IsInRecovery: false, Postmaster: { IsDead: false, IsFrozen: false } } run
        && World.Network.ReachBoth(fromHost, Host.Name)
            ? run.Commits.Open(fromHost)
            : null;

    /// <summary>Starts the postmaster.</summary>
    /// <returns>The error if the postmaster exited immediately; otherwise null.</returns>
    public string? Start()
    {
        if (Run is not null)
        {
            return "pre-existing shared memory block is still in use";
        }

        if (Tool is { Process.Name: Rewinding.SingleUser })
        {
            return "lock file \"postmaster.pid\" already exists";
        }

        Run = new(this);
        Write(
            $"the postmaster starts on {Directory.Branch?.ToString() ?? "nothing"}, {Directory.State}"
                + (Directory.HasStandbySignal ? ", as a standby" : "")
        );
        Run.Recovery.Begin();
        RaiseChanged();
        return null;
    }

    /// <summary>Sends a shutdown signal to the postmaster. Returns false if there is no postmaster.</summary>
    public bool Signal(StopMode mode, string by)
    {
        if (Run is not { Postmaster.IsDead: false } run)
        {
            return false;
        }

        History.RaiseStopRequested(this, mode, by);
        run.Stop.Ask();
        run.Postmaster.Deliver(() => run.Stop.Begin(mode));
        return true;
    }

    /// <summary>Writes the <c>promote</c> signal file. The server may notice it even without SIGUSR1.</summary>
    public void WritePromoteFile(string by)
    {
        Directory.HasPromoteFile = true;
        if (Run is not { Postmaster.IsDead: false } run)
        {
            return;
        }

        Write($"the {by} writes the promote file");
        History.RaisePromoteIssued(this, by);

        // Any signal from a child process, such as a request to restart the walreceiver, makes the postmaster check for
        // the file.
        run.Postmaster.After(Chance.Seconds(0.5, 60), () => run.Backends.Deliver(run.Recovery.Promote));
    }

    /// <summary>Sends SIGUSR1 to trigger the promotion. Returns false if there is no postmaster.</summary>
    public bool SignalPromotion()
    {
        if (Run is not { Postmaster.IsDead: false } run)
        {
            return false;
        }

        run.Postmaster.Deliver(() => run.Backends.Deliver(run.Recovery.Promote));
        return true;
    }

    /// <summary>Sends SIGHUP.</summary>
    /// <param name="upstreamChanged">True if <c>primary_conninfo</c> or <c>primary_slot_name</c> has changed.</param>
    public void Reload(bool upstreamChanged)
    {
        if (Run is { } run && upstreamChanged)
        {
            run.Postmaster.Deliver(() => run.Backends.Deliver(run.Receiver.Reload));
        }

        if (Run is { } server && server.Rule.Names != Directory.CommitNames)
        {
            server.Postmaster.Deliver(server.Rule.Reload);
        }
    }

    /// <summary>Writes <c>synchronous_standby_names</c> to the configuration files and reloads them.</summary>
    public void SetCommitNames(string names)
    {
        Directory.CommitNames = names;
        Reload(upstreamChanged: false);
    }

    public void Quit() => Signal(StopMode.Immediate, "guard");

    public void KillEverything() => _outages.KillEverything();

    /// <summary>Sends SIGKILL to the postmaster but not to its children.</summary>
    public void Kill() => _outages.Kill();

    /// <summary>Simulates a power loss, which also discards unflushed WAL.</summary>
    public void PowerLoss() => _outages.PowerLoss();

    public void Hang(HangKind kind) => _outages.Hang(kind);

    public void Resume() => _outages.Resume();

    /// <summary>Runs an action immediately or, if the disk hangs, when it responds again.</summary>
    public void WhenDiskAnswers(Action action) => _outages.WhenDiskAnswers(action);

    /// <summary>
    /// Makes the directory appear empty or unreadable, as after a failed mount. A running server exits.
    /// </summary>
    public void UnmountDirectory(bool unreadable) => _outages.Unmount(unreadable);

    /// <summary>Mounts the original volume again, which hides any files that were created in its place.</summary>
    public void MountDirectory() => _outages.Mount();

    /// <summary>Crashes one backend. The postmaster terminates the others and starts crash recovery.</summary>
    public void CrashBackend() => Run?.Backends.Deliver(() => Run?.Panic("a backend was killed"));

    public void DiskFull(bool on)
    {
        Write(on ? "the disk is full" : "the disk has free space again");
        Faults.DiskIsFull = on;
    }

    public void OperatorPromote()
    {
        WritePromoteFile("operator");
        SignalPromotion();
    }

    public void OperatorStop(StopMode mode) => Signal(mode, "operator");

    /// <summary>Sends SIGKILL to the command that is working on the directory.</summary>
    public void EndTools()
    {
        Tool?.Process.Kill();
        Tool = null;
    }

    /// <summary>Removes the data or moves it aside. Both have the same effect on the cluster.</summary>
    public void Discard(string reason, bool aside)
    {
        Tool?.End("its files were removed");
        // Only orphaned backends can remain, because the caller has checked for a postmaster.
        Run?.End("its files were removed");
        if (Directory.Content == DirectoryContent.Initialized)
        {
            Write($"the data directory is {(aside ? "moved aside" : "removed")}: {reason}");
            World.Count("directory discarded");
            History.RaiseDiscarded(this, reason);
        }

        Directory.Clear();
    }

    public void Write(string what) => World.Journal.Write($"pg {Name}", what);

    public void RaiseChanged() => Changed?.Invoke();

    internal void OnEnded(ServerRun run, string how)
    {
        if (Run == run)
        {
            Run = null;
            Write($"has exited: {how}");
            History.RaiseEnded(this, how);
            RaiseChanged();
        }
    }

    internal void Show(SimDirectory directory)
    {
        // The marker file is outside the data directory, so it is not replaced.
        (directory.IsMarked, directory.HasServed) = (Directory.IsMarked, Directory.HasServed);
        Directory.ControlWritten = null;
        Directory = directory;
        Directory.ControlWritten = RaiseChanged;
        RaiseChanged();
    }
}
