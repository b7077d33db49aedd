using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Simulation.Postgres;

/// <summary>Simulates the shutdown of a server after the signal has reached the postmaster.</summary>
/// <remarks>
/// As in PostgreSQL, the client backends exit first. Then the shutdown checkpoint is written and pg_control is updated.
/// Each walsender then waits until its standby has flushed all WAL, and finally the postmaster exits.
/// </remarks>
internal sealed class ServerStop(ServerRun run)
{
    private bool _checkpointed;
    private bool _clientsEnded;

    /// <summary>The most forceful shutdown mode requested so far, or null.</summary>
    public StopMode? Mode { get; private set; }

    /// <summary>
    /// True once a shutdown signal is pending. The postmaster handles it before anything else, so the server no longer
    /// opens for connections.
    /// </summary>
    public bool IsAsked { get; private set; }

    public void Ask() => IsAsked = true;

    /// <summary>A description of what the shutdown is waiting for.</summary>
    public string WaitsFor { get; private set; } = "the remaining processes to exit";

    private SimServer Server => run.Server;

    private SimDirectory Directory => run.Server.Directory;

    public void Begin(StopMode mode)
    {
        if (Mode is { } before && before >= mode)
        {
            return;
        }

        var first = Mode is null;
        Mode = mode;
        run.Accepts = false;
        Server.Write($"stops ({mode})");
        Server.RaiseChanged();
        switch (mode)
        {
            case StopMode.Immediate:
                run.Later(Server.Faults.ImmediateEnd(), () => run.End("immediate stop"));
                run.Commits.EndSessions();
                run.HasClients = false;
                break;
            case StopMode.Fast:
                WaitsFor = "client backends to exit";
                run.Later(Server.Faults.BackendsEnd(), ClientsEnded);
                break;
            case StopMode.Smart when first:
                WaitsFor = "client backends to exit";
                AwaitClients();
                break;
        }
    }

    /// <summary>
    /// Completes the shutdown if all standbys have the WAL. Called when a standby flushes WAL or disconnects.
    /// </summary>
    public void CheckSenders()
    {
        if (_checkpointed && run.Senders.AllHave(Directory.Flushed))
        {
            _checkpointed = false;
            run.Later(TimeSpan.FromMilliseconds(2), () => run.End("shut down"));
        }
    }

    private void AwaitClients()
    {
        if (Mode == StopMode.Smart)
        {
            if (run.Commits.OpenSessions == 0)
            {
                ClientsEnded();
            }
            else
            {
                run.Later(TimeSpan.FromMilliseconds(100), AwaitClients);
            }
        }
    }

    private void ClientsEnded()
    {
        if (Mode == StopMode.Immediate || _clientsEnded)
        {
            return;
        }

        _clientsEnded = true;
        run.HasClients = false;
        run.Commits.EndSessions();
        run.Receiver.End();
        WaitsFor = "the shutdown checkpoint";
        Server.RaiseChanged();
        if (!run.IsInRecovery)
        {
            Directory.State = ControlState.ShuttingDown;
            run.Later(Server.Faults.ShutdownCheckpoint(), CheckpointPrimary);
        }
        else if (run.Recovery.HasReplayedLocalWal)
        {
            run.Later(Server.Faults.ShutdownRestartpoint(), CheckpointStandby);
        }
        else
        {
            run.Later(TimeSpan.FromMilliseconds(5), () => run.End("stopped while starting"));
        }
    }

    private void CheckpointPrimary()
    {
        if (Mode == StopMode.Immediate)
        {
            return;
        }

        if (Server.Faults.DiskIsFull)
        {
            run.End("could not shut down cleanly: the disk is full");
            return;
        }

        Server.ShutdownSwitch = Lsn.Unknown;
        if (Server.History.Archive is { } archive)
        {
            // PostgreSQL switches the WAL segment so that it can be archived. The shutdown checkpoint starts the next
            // segment.
            Server.ShutdownSwitch = run.Commits.Insert;
            run.Commits.Insert = new(run.Commits.Insert.Value + 24);
            archive.Take(Directory.Branch!, run.Commits.Insert, switched: true);
        }

        run.WriteCheckpoint();
        run.Senders.Nudge(hurry: true);
        Down(ControlState.ShutDown);
    }

    private void CheckpointStandby()
    {
        if (Mode == StopMode.Immediate)
        {
            return;
        }

        run.Restartpoint();
        Down(ControlState.ShutDownInRecovery);
    }

    private void Down(ControlState state)
    {
        Directory.State = state;
        Server.Write($"is down at {Directory.Branch}:{Directory.Checkpoint!.At} ({state})");
        WaitsFor = "walsenders to send the remaining WAL";
        _checkpointed = true;
        CheckSenders();
    }
}
