using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Postgres;

/// <summary>One run of a PostgreSQL server, from the start of the postmaster until its last process exits.</summary>
/// <remarks>
/// The model has two processes: the postmaster, and one that represents all its children. All work is delivered to one
/// of them, so a frozen process defers the work and a dead process drops it.
/// </remarks>
internal sealed class ServerRun
{
    private string? _endsAs;
    private int _epoch;

    public ServerRun(SimServer server)
    {
        Server = server;
        Pid = server.History.NewPid();
        StartedAt = server.World.Time.Now;
        Postmaster = server.Host.Start("postmaster");
        Backends = server.Host.Start("postgres");
        Commits = new(this);
        Senders = new(this);
        Receiver = new(this);
        Stop = new(this);
        Recovery = new(this);
        Rule = new(this);
        Postmaster.Died += OnPostmasterDied;
        Backends.Died += OnBackendsDied;
    }

    public SimServer Server { get; }
    public int Pid { get; }
    public TimeSpan StartedAt { get; }

    /// <summary>Accepts connections and signals. The agent monitors this process.</summary>
    public SimProcess Postmaster { get; }

    /// <summary>Represents the client backends, the walsenders, the walreceiver and the startup process.</summary>
    public SimProcess Backends { get; }
    public Commits Commits { get; }
    public WalSenders Senders { get; }
    public WalReceiver Receiver { get; }
    public ServerStop Stop { get; }
    public Recovery Recovery { get; }
    public CommitRule Rule { get; }

    /// <summary>True from startup until recovery ends. A primary ends recovery before it accepts connections.</summary>
    public bool IsInRecovery { get; set; } = true;

    /// <summary>If false, new connections fail with SQLSTATE 57P03.</summary>
    public bool Accepts { get; set; }

    /// <summary>True if a new connection would be accepted and served now.</summary>
    public bool CanServeNewConnections =>
        this is { Accepts: true, Postmaster: { IsDead: false, IsFrozen: false }, Backends.IsFrozen: false };

    /// <summary>True if client backends exist or can be started.</summary>
    public bool HasClients { get; set; }

    public bool IsAlive => !Postmaster.IsDead || !Backends.IsDead;

    private SimDirectory Directory => Server.Directory;

    /// <summary>The replay LSN.</summary>
    public Lsn Replayed => Receiver.Replayed;

    /// <summary>The LSN up to which the walsenders may send WAL.</summary>
    public Lsn SendLimit => Directory.Flushed;

    /// <summary>Schedules work in a child process. The work is dropped if the children crash or exit first.</summary>
    public void Later(TimeSpan after, Action action)
    {
        var epoch = _epoch;
        Backends.After(after, () =>
        {
            if (epoch == _epoch)
            {
                action();
            }
        });
    }

    /// <summary>Ends recovery and starts to accept writes.</summary>
    public void OpenAsPrimary(Lsn insert)
    {
        IsInRecovery = false;
        Commits.Insert = insert;
        Accepts = !Stop.IsAsked;
        HasClients = Accepts;
        Directory.State = ControlState.InProduction;
        Server.Write($"accepts writes on timeline {Directory.Branch} from {insert}");
        if (Accepts)
        {
            Server.History.RaiseBecameWritable(Server);
        }

        Server.RaiseChanged();
        ScheduleCheckpoints();
    }

    public void OpenAsStandby()
    {
        if (Accepts || Stop.IsAsked)
        {
            return;
        }

        Accepts = true;
        HasClients = true;
        Server.Write($"accepts connections as a standby at {Directory.Branch}:{Directory.Written}");
        Server.RaiseChanged();
    }

    /// <summary>Runs a checkpoint on a primary or a restartpoint on a standby.</summary>
    public void Checkpoint(Action? done = null) => Later(Server.Faults.Checkpoint(), () =>
        {
            if (Server.Faults.DiskIsFull && !IsInRecovery)
            {
                Panic("the disk is full during a checkpoint");
            }
            else if (IsInRecovery)
            {
                Restartpoint();
                done?.Invoke();
            }
            else if (Stop.Mode is null)
            {
                WriteCheckpoint();
                done?.Invoke();
            }
        });

    /// <summary>Writes the checkpoint record, updates pg_control and recycles old WAL.</summary>
    public void WriteCheckpoint()
    {
        var branch = Directory.Branch!;
        var at = Commits.Insert;
        var record = new CheckpointRecord(branch, at, at, new(at.Value + CheckpointRecord.Length));
        Commits.Insert = record.End;
        Directory.Written = Directory.Flushed = record.End;
        branch.Extend(record.End);
        branch.Add(record);
        Directory.Checkpoint = record;
        Directory.MinimumRecoveryEnd = null;
        Server.History.Archive?.Take(branch, record.End, switched: false);
        Senders.Recycle(record.Redo);
        Senders.Nudge();
        Server.RaiseChanged();
    }

    public void Restartpoint()
    {
        if (Directory.Branch is not { } branch)
        {
            return;
        }

        var last = branch.LastCheckpoint(Lsn.Max(Replayed, Directory.Checkpoint!.End));
        Directory.Checkpoint = last.End >= Directory.Checkpoint.End ? last : Directory.Checkpoint;
        Receiver.NoteMinimum();
        Senders.Recycle(Directory.Checkpoint.Redo);
    }

    /// <summary>
    /// Terminates all backends. The postmaster then starts crash recovery, unless it is shutting down.
    /// </summary>
    public void Panic(string why)
    {
        if (Postmaster.IsDead)
        {
            return;
        }

        Server.Write($"PANIC: {why}");
        Server.World.Count("panic");
        if (Stop.Mode is not null)
        {
            End("abnormal shutdown");
            return;
        }

        _epoch++;
        Accepts = HasClients = false;
        Commits.EndSessions();
        Senders.EndAll();
        Receiver.End();
        Server.RaiseChanged();
        Recovery.AfterPanic();
    }

    /// <summary>Terminates the postmaster and its children, and records the reason.</summary>
    public void End(string how)
    {
        _endsAs ??= how;
        Postmaster.Kill();
        Backends.Kill();
    }

    private void ScheduleCheckpoints() => Later(Server.CheckpointEvery, () =>
        {
            if (Stop.Mode is null && !IsInRecovery)
            {
                Checkpoint();
                ScheduleCheckpoints();
            }
        });

    private void OnPostmasterDied()
    {
        Accepts = false;
        Server.RaiseChanged();
        if (!Backends.IsDead && _endsAs is null)
        {
            // A backend notices the death of the postmaster only when it next waits, so it may still acknowledge a
            // commit.
            Backends.After(Server.Faults.Orphaned(), Backends.Kill);
        }

        NoteEnd();
    }

    private void OnBackendsDied()
    {
        HasClients = false;
        Commits.EndSessions();
        Senders.EndAll();
        Receiver.End();
        if (Directory.Content == DirectoryContent.Initialized)
        {
            if (IsInRecovery && Recovery.HasReplayedLocalWal && Server.Chance.Happens(0.5))
            {
                Receiver.NoteMinimum(); // A recent page write may have advanced the minimum recovery point.
            }

            // Written WAL survives in the kernel's page cache when only the processes die.
            Directory.Flushed = Directory.Written;
        }

        Server.RaiseChanged();
        NoteEnd();
    }

    private void NoteEnd()
    {
        if (!IsAlive)
        {
            Server.OnEnded(this, _endsAs ?? "killed");
        }
    }
}
