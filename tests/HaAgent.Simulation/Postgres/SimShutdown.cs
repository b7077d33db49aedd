using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Simulation.Postgres;

/// <summary>Simulates the shutdown of a server after the signal has reached the postmaster.</summary>
/// <remarks>
/// As in PostgreSQL, the client backends exit first. Then the shutdown checkpoint is written and pg_control is updated.
/// Each walsender then waits until its standby has flushed all WAL, and finally the postmaster exits.
/// </remarks>
internal sealed class SimShutdown(SimServerInstance instance)
{
    /// <summary>The size of the WAL record that switches the segment, in bytes.</summary>
    private const ulong SwitchRecordSize = 24;

    /// <summary>In an immediate shutdown, the postmaster kills the children that remain after this time.</summary>
    private static readonly TimeSpan KillChildrenAfter = TimeSpan.FromSeconds(5);

    private bool _isWaitingForSenders;
    private bool _haveClientsExited;

    /// <summary>The most forceful shutdown mode requested so far, or null.</summary>
    public StopMode? Mode { get; private set; }

    /// <summary>
    /// True once a shutdown signal has been sent. The postmaster handles that signal before anything else, so the
    /// server will not start to accept connections.
    /// </summary>
    public bool IsRequested { get; private set; }

    public void MarkRequested() => IsRequested = true;

    /// <summary>A description of what the shutdown is waiting for.</summary>
    public ShutdownWait WaitReason { get; private set; } = new(ShutdownStage.LastProcesses);

    private SimPostgresServer Server => instance.Server;

    private SimDirectory Directory => instance.Server.Directory;

    public void Begin(StopMode mode)
    {
        if (Mode is { } currentMode && currentMode >= mode)
        {
            return;
        }

        var isFirstRequest = Mode is null;
        Mode = mode;
        instance.AcceptsConnections = false;
        Server.Log($"stops ({mode})");
        Server.RaiseChanged();
        switch (mode)
        {
            case StopMode.Immediate:
                var duration = instance.Receiver.IsHung ? KillChildrenAfter : Server.Faults.NextImmediateShutdownTime();
                instance.Schedule(duration, () => instance.Terminate("immediate stop"));
                instance.Transactions.EndSessions();
                instance.HasClients = false;
                break;
            case StopMode.Fast:
                WaitReason = new(ShutdownStage.Clients);
                instance.Schedule(Server.Faults.NextBackendExitTime(), OnClientsExited);
                break;
            case StopMode.Smart when isFirstRequest:
                WaitReason = new(ShutdownStage.Clients);
                WaitForClients();
                break;
        }
    }

    /// <summary>
    /// Completes the shutdown if all standbys have the WAL. Called when a standby flushes WAL or disconnects.
    /// </summary>
    public void ExitIfSendersAreDone()
    {
        if (_isWaitingForSenders && instance.Senders.HaveAllFlushed(Directory.Flushed))
        {
            _isWaitingForSenders = false;
            instance.Schedule(TimeSpan.FromMilliseconds(2), () => instance.Terminate("shut down"));
        }
    }

    private void WaitForClients()
    {
        if (Mode == StopMode.Smart)
        {
            if (instance.Transactions.OpenSessions == 0 && instance.ConnectedAgent is null or { IsDead: true })
            {
                OnClientsExited();
            }
            else
            {
                instance.Schedule(TimeSpan.FromMilliseconds(100), WaitForClients);
            }
        }
    }

    private void OnClientsExited()
    {
        if (Mode == StopMode.Immediate || _haveClientsExited)
        {
            return;
        }

        _haveClientsExited = true;
        instance.HasClients = false;
        instance.Transactions.EndSessions();
        if (instance.Receiver.IsHung)
        {
            WaitReason = new(ShutdownStage.LastProcesses, Processes: "walreceiver");
            Server.RaiseChanged();
            return;
        }

        instance.Receiver.Stop();
        WaitReason = new(ShutdownStage.Checkpoint);
        Server.RaiseChanged();
        if (!instance.IsInRecovery)
        {
            Directory.State = ControlState.ShuttingDown;
            instance.Schedule(Server.Faults.NextShutdownCheckpointTime(), CheckpointPrimary);
        }
        else if (instance.Startup.HasReplayedLocalWal)
        {
            instance.Schedule(Server.Faults.NextShutdownRestartpointTime(), CheckpointStandby);
        }
        else
        {
            instance.Schedule(TimeSpan.FromMilliseconds(5), () => instance.Terminate("stopped while starting"));
        }
    }

    private void CheckpointPrimary()
    {
        if (Mode == StopMode.Immediate)
        {
            return;
        }

        if (Server.Faults.IsDiskFull)
        {
            instance.Terminate("could not shut down cleanly: the disk is full");
            return;
        }

        Server.ShutdownSwitchLsn = Lsn.Unknown;
        if (Server.Environment.Archive is { } archive)
        {
            // PostgreSQL switches the WAL segment so that it can be archived. The shutdown checkpoint starts the next
            // segment.
            Server.ShutdownSwitchLsn = instance.Transactions.InsertLsn;
            instance.Transactions.InsertLsn = new(instance.Transactions.InsertLsn.Value + SwitchRecordSize);
            archive.Archive(Directory.Branch!, instance.Transactions.InsertLsn, isSegmentSwitched: true);
        }

        instance.WriteCheckpoint();
        instance.Senders.WakeUp(isUrgent: true);
        WriteControlFile(ControlState.ShutDown);
    }

    private void CheckpointStandby()
    {
        if (Mode == StopMode.Immediate)
        {
            return;
        }

        instance.RunRestartpoint();
        WriteControlFile(ControlState.ShutDownInRecovery);
    }

    private void WriteControlFile(ControlState state)
    {
        Directory.State = state;
        Server.Log($"is down at {Directory.Branch}:{Directory.Checkpoint!.At} ({state})");
        WaitReason = new(ShutdownStage.LastProcesses, Processes: "walsender");
        _isWaitingForSenders = true;
        ExitIfSendersAreDone();
    }
}
