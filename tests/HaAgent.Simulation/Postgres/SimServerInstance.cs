using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Postgres;

/// <summary>One run of a PostgreSQL server, from the start of the postmaster until its last process exits.</summary>
/// <remarks>
/// The model has two processes: the postmaster, and one that represents all its children. All work is delivered to one
/// of these two, so a frozen process defers the work and a dead process drops it.
/// </remarks>
internal sealed class SimServerInstance
{
    private string? _exitReason;
    private int _epoch;

    public SimServerInstance(SimPostgresServer server)
    {
        Server = server;
        Pid = server.Environment.NewPid();
        StartedAt = server.World.Time.Now;
        Postmaster = server.Host.Start("postmaster");
        Backends = server.Host.Start("postgres");
        Transactions = new(this);
        Senders = new(this);
        Receiver = new(this);
        Shutdown = new(this);
        Startup = new(this);
        SyncRep = new(this);
        Postmaster.Died += OnPostmasterDied;
        Backends.Died += OnBackendsDied;
    }

    public SimPostgresServer Server { get; }
    public int Pid { get; }
    public TimeSpan StartedAt { get; }

    /// <summary>The process that accepts connections and signals. The agent monitors this process.</summary>
    public SimProcess Postmaster { get; }

    /// <summary>Represents the client backends, the walsenders, the walreceiver and the startup process.</summary>
    public SimProcess Backends { get; }
    public SimTransactions Transactions { get; }
    public SimWalSenders Senders { get; }
    public SimWalReceiver Receiver { get; }
    public SimShutdown Shutdown { get; }
    public SimStartupProcess Startup { get; }
    public SimSyncRepState SyncRep { get; }

    /// <summary>True from startup until recovery ends. A primary ends recovery before it accepts connections.</summary>
    public bool IsInRecovery { get; set; } = true;

    /// <summary>If false, new connections fail with SQLSTATE 57P03.</summary>
    public bool AcceptsConnections { get; set; }

    /// <summary>True if a new connection would be accepted and served now.</summary>
    public bool CanServeNewConnections => AcceptsConnections && Postmaster.IsResponsive && !Backends.IsFrozen;

    /// <summary>Whether the server is a primary that can serve new connections.</summary>
    public bool IsServingPrimary => !IsInRecovery && CanServeNewConnections;

    /// <summary>True if client backends exist or can be started.</summary>
    public bool HasClients { get; set; }

    /// <summary>The agent that has last opened a session for its status query. It keeps that session open.</summary>
    public SimProcess? ConnectedAgent { get; set; }

    /// <summary>True while a primary recovers from the crash of one of its child processes.</summary>
    public bool IsRecoveringFromPanic { get; private set; }

    public bool IsAlive => !Postmaster.IsDead || !Backends.IsDead;

    /// <summary>While true, the agent's polls of the data directory fail.</summary>
    public bool AreFilesUnreadable { get; set; }

    /// <summary>While true, an agent that has not identified the postmaster yet cannot do so.</summary>
    public bool IsUnidentifiable { get; set; }

    private SimDirectory Directory => Server.Directory;

    /// <summary>The replay LSN.</summary>
    public Lsn Replayed => Receiver.Replayed;

    /// <summary>The LSN up to which the walsenders may send WAL.</summary>
    public Lsn SendLimit => Directory.Flushed;

    /// <summary>Schedules work in a child process. The work is dropped if the children crash or exit first.</summary>
    public void Schedule(TimeSpan delay, Action action)
    {
        var epoch = _epoch;
        Backends.After(delay, () =>
        {
            if (epoch == _epoch)
            {
                action();
            }
        });
    }

    /// <summary>Ends recovery and starts to accept writes.</summary>
    public void OpenAsPrimary(Lsn insertLsn)
    {
        IsInRecovery = IsRecoveringFromPanic = false;
        Transactions.InsertLsn = insertLsn;
        AcceptsConnections = !Shutdown.IsRequested;
        HasClients = AcceptsConnections;
        Directory.State = ControlState.InProduction;
        Server.Log($"accepts writes on timeline {Directory.Branch} from {insertLsn}");
        if (AcceptsConnections)
        {
            Server.Environment.RaiseBecameWritable(Server);
        }

        Server.RaiseChanged();
        ScheduleCheckpoints();
    }

    public void OpenAsStandby()
    {
        if (AcceptsConnections || Shutdown.IsRequested)
        {
            return;
        }

        AcceptsConnections = true;
        HasClients = true;
        Server.Log($"accepts connections as a standby at {Directory.Branch}:{Directory.Written}");
        Server.RaiseChanged();
    }

    /// <summary>Runs a checkpoint on a primary or a restartpoint on a standby.</summary>
    public void Checkpoint(Action? onCompleted = null) => Schedule(Server.Faults.NextCheckpointTime(), () =>
        {
            if (Server.Faults.IsDiskFull && !IsInRecovery)
            {
                Panic("the disk is full during a checkpoint");
            }
            else if (IsInRecovery)
            {
                RunRestartpoint();
                onCompleted?.Invoke();
            }
            else if (Shutdown.Mode is null)
            {
                WriteCheckpoint();
                onCompleted?.Invoke();
            }
        });

    /// <summary>Writes the checkpoint record, updates pg_control and recycles old WAL.</summary>
    public void WriteCheckpoint()
    {
        var branch = Directory.Branch!;
        var at = Transactions.InsertLsn;
        var record = new SimCheckpoint(branch, at, at, new(at.Value + SimCheckpoint.Length));
        Transactions.InsertLsn = record.End;
        Directory.Written = Directory.Flushed = record.End;
        branch.Extend(record.End);
        branch.Add(record);
        Directory.Checkpoint = record;
        Directory.AdditionalRedo = ByteCount.Zero;
        Directory.MinimumRecoveryEnd = null;
        Server.Environment.Archive?.Archive(branch, record.End, isSegmentSwitched: false);
        Senders.SaveSlots();
        Senders.Recycle(record.Redo);
        Senders.WakeUp();
        Server.RaiseChanged();
    }

    public void RunRestartpoint()
    {
        if (Directory.Branch is not { } branch)
        {
            return;
        }

        var last = branch.FindLastCheckpoint(Lsn.Max(Replayed, Directory.Checkpoint!.End));
        Receiver.UpdateMinimumRecoveryPoint();
        if (last.End <= Directory.Checkpoint.End)
        {
            return; // PostgreSQL skips the restartpoint unless it has replayed a newer checkpoint.
        }

        Directory.Checkpoint = last;
        Senders.SaveSlots();
        Senders.Recycle(last.Redo);
    }

    /// <summary>
    /// Terminates all backends. The postmaster then starts crash recovery, or exits if a shutdown is in progress.
    /// </summary>
    public void Panic(string reason)
    {
        if (Postmaster.IsDead)
        {
            return;
        }

        Server.Log($"PANIC: {reason}");
        Server.World.Count("panic");
        if (Shutdown.Mode is not null)
        {
            Terminate("abnormal shutdown");
            return;
        }

        _epoch++;
        IsRecoveringFromPanic |= !IsInRecovery;
        AcceptsConnections = HasClients = false;
        Transactions.EndSessions();
        Senders.TerminateAll();
        Receiver.Stop();
        Server.RaiseChanged();
        Startup.RestartAfterPanic();
    }

    /// <summary>Terminates the postmaster and its children, and records the reason.</summary>
    public void Terminate(string reason)
    {
        _exitReason ??= reason;
        Postmaster.Kill();
        Backends.Kill();
    }

    private void ScheduleCheckpoints() => Schedule(Server.CheckpointTimeout, () =>
        {
            if (Shutdown.Mode is null && !IsInRecovery)
            {
                Checkpoint();
                ScheduleCheckpoints();
            }
        });

    private void OnPostmasterDied()
    {
        AcceptsConnections = false;
        Server.RaiseChanged();
        if (!Backends.IsDead && _exitReason is null)
        {
            // A backend notices the death of the postmaster only when it next waits, so it may still acknowledge a
            // commit.
            Backends.After(Server.Faults.NextOrphanExitTime(), Backends.Kill);
        }

        ReportExitIfDead();
    }

    private void OnBackendsDied()
    {
        HasClients = false;
        Transactions.EndSessions();
        Senders.TerminateAll();
        Receiver.Stop();
        if (Directory.Content == DirectoryContent.Initialized)
        {
            if (IsInRecovery && Startup.HasReplayedLocalWal && Server.Random.NextBool(0.5))
            {
                // A recent page write may have advanced the minimum recovery point.
                Receiver.UpdateMinimumRecoveryPoint();
            }

            // Written WAL survives in the kernel's page cache when only the processes die.
            Directory.Flushed = Directory.Written;
        }

        Server.RaiseChanged();
        ReportExitIfDead();
    }

    private void ReportExitIfDead()
    {
        if (!IsAlive)
        {
            Server.OnInstanceExited(this, _exitReason ?? "killed");
        }
    }
}
