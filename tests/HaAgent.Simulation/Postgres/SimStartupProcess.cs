using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Simulation.Postgres;

/// <summary>Simulates PostgreSQL's startup process: crash recovery, standby recovery and promotion.</summary>
internal sealed class SimStartupProcess(SimServerInstance instance)
{
    /// <summary>The size of an <c>XLOG_END_OF_RECOVERY</c> record in bytes.</summary>
    private const ulong EndOfRecoveryRecordLength = 48;

    private static readonly TimeSpan HangCheckInterval = TimeSpan.FromSeconds(1);

    public bool IsPromoting { get; private set; }

    private SimPostgresServer Server => instance.Server;

    private SimDirectory Directory => instance.Server.Directory;

    /// <summary>
    /// True once all local WAL has been replayed. Further WAL comes from the upstream server or the archive.
    /// </summary>
    public bool HasReplayedLocalWal { get; private set; }

    /// <summary>True while this process replays local WAL or ends recovery, and is not blocked.</summary>
    public bool IsWorking =>
        (IsPromoting || (!HasReplayedLocalWal && !WaitsForRestoreCommand)) && !instance.Backends.IsFrozen;

    /// <summary>Whether the agent interrupts a <c>restore_command</c> that hangs.</summary>
    public bool MaySkipArchive { get; set; }

    private bool WaitsForRestoreCommand =>
        Server.Faults.IsRestoreCommandHung && !Directory.SkipsRecoveryCommands && !MaySkipArchive;

    public void Begin()
    {
        Directory.HasPromoteFile = false; // The postmaster removes the file at startup.
        instance.Schedule(Server.Faults.NextLaunchTime(), () =>
        {
            if (Directory.Content != DirectoryContent.Initialized || Directory.IsPartiallyRewound)
            {
                instance.Terminate("found no usable data directory");
            }
            else if (Server.Faults.CannotStart)
            {
                instance.Terminate("could not load a library");
            }
            else
            {
                Recover();
            }
        });
    }

    /// <summary>Restarts recovery after a backend crash. The postmaster keeps its PID.</summary>
    public void RestartAfterPanic()
    {
        HasReplayedLocalWal = false;
        IsPromoting = false;
        instance.IsInRecovery = true;
        Directory.Flushed = Directory.Written;
        instance.Schedule(Server.Faults.NextLaunchTime(), Recover);
    }

    /// <summary>Starts a promotion if the <c>promote</c> signal file exists.</summary>
    public void Promote()
    {
        // If local WAL is still being replayed, the file is checked again afterwards.
        var canPromote = instance.IsInRecovery && HasReplayedLocalWal && !IsPromoting;
        if (!canPromote || !Directory.HasPromoteFile || instance.Shutdown.IsRequested)
        {
            return;
        }

        if (WaitsForRestoreCommand || Server.Faults.DoPromotionsHang || instance.Receiver.IsHung)
        {
            instance.Schedule(HangCheckInterval, Promote);
            return;
        }

        Directory.HasPromoteFile = false;
        IsPromoting = true;
        instance.Receiver.Stop();
        var duration = Server.Faults.NextPromotionTime(out var isSlow);
        if (isSlow)
        {
            Server.World.Count("promotion slow");
        }

        instance.Schedule(duration, EndRecovery);
    }

    /// <summary>Opens a standby for connections if newly received WAL has made it consistent.</summary>
    public void CheckConsistency()
    {
        if (!HasReplayedLocalWal || instance.AcceptsConnections || !IsConsistent)
        {
            return;
        }

        if (Directory.HasBackupLabel)
        {
            Directory.HasBackupLabel = false;
            instance.Receiver.UpdateMinimumRecoveryPoint();
        }

        instance.OpenAsStandby();
    }

    private bool IsConsistent =>
        Directory.MinimumRecoveryEnd is not { } minimum
        || Directory.Branch!.Includes(minimum.Branch, minimum.At, Directory.Written);

    private void Recover()
    {
        if (instance.Shutdown.IsRequested)
        {
            return;
        }

        instance.Senders.RestoreSlots();
        Directory.DropDamagedWal();
        if (
            Directory is { HasStandbySignal: true, Branch.Parent: not null }
            && Directory.Written == Directory.Branch.StartLsn
        )
        {
            // A timeline without any local WAL was only the recovery target, which a start chooses again.
            Directory.Branch = Directory.Branch.Parent;
        }

        if (Directory.HasStandbySignal && WaitsForRestoreCommand)
        {
            instance.Schedule(HangCheckInterval, Recover);
            return;
        }

        Directory.ReadBackupLabel();
        if (Directory.HasStandbySignal)
        {
            Directory.State = ControlState.InArchiveRecovery;
            if (Directory.MinimumRecoveryEnd is not { } minimum || minimum.At < Directory.Checkpoint!.Redo)
            {
                Directory.MinimumRecoveryEnd = (Directory.Checkpoint!.Branch, Directory.Checkpoint.Redo);
            }

            var duration = Server.Faults.NextStandbyRecoveryTime();
            instance.Schedule(duration / 2, AcceptConnectionsIfConsistent);
            instance.Schedule(duration, StartStreaming);
        }
        else if (Directory is { State: ControlState.ShutDown, HasBackupLabel: false })
        {
            OpenOnCurrentTimeline(Directory.Flushed);
        }
        else
        {
            Server.World.Count("crash recovery");
            Server.Log("recovers");
            Directory.State = ControlState.InCrashRecovery;
            instance.Schedule(Server.Faults.NextCrashRecoveryTime(), FinishCrashRecovery);
        }
    }

    /// <summary>
    /// Opens a standby for connections as soon as it is consistent. Until the standby has replayed its local WAL, it
    /// reports an LSN that is lower than the end of the WAL on its disk.
    /// </summary>
    private void AcceptConnectionsIfConsistent()
    {
        // After a thaw of the host, the end of local replay may be processed first. Replay never moves backward.
        if (HasReplayedLocalWal)
        {
            return;
        }

        var canBeConsistent = !Directory.HasBackupLabel && IsConsistent;
        if (canBeConsistent && Directory.MinimumRecoveryEnd is { } minimum && minimum.At < Directory.Written)
        {
            Server.World.Count("standby accepted connections while replaying local WAL");
            instance.Receiver.SetLocalReplayPosition(minimum.At);
            instance.OpenAsStandby();
        }
    }

    private void StartStreaming()
    {
        if (instance.Shutdown.IsRequested)
        {
            return;
        }

        HasReplayedLocalWal = true;
        instance.Receiver.StartAt(Directory.Written);
        CheckConsistency();
        Promote();
    }

    private void FinishCrashRecovery()
    {
        if (instance.Shutdown.IsRequested)
        {
            return;
        }

        if (Server.Faults.IsDiskFull)
        {
            Server.World.Count("recovery found the disk full");
            instance.Terminate("could not recover: the disk is full");
            return;
        }

        if (!IsConsistent)
        {
            instance.Terminate("WAL ends before consistent recovery point");
            return;
        }

        Directory.HasBackupLabel = false;
        OpenOnCurrentTimeline(Directory.Flushed);
        instance.WriteCheckpoint();
    }

    /// <summary>
    /// Opens as a primary without a new timeline ID, even if another server has also continued this timeline.
    /// </summary>
    private void OpenOnCurrentTimeline(Lsn end)
    {
        var branch = Directory.Branch!;
        if (branch.Writer != Server || branch.End != end)
        {
            Server.World.Count("timeline continued on two servers");
            branch = Server.Environment.NewBranch(branch.TimelineId, branch, end, Server);
            Directory.Branch = branch;
        }

        Directory.MinimumRecoveryEnd = null;
        Directory.Written = Directory.Flushed = end;
        instance.OpenAsPrimary(end);
    }

    private void EndRecovery()
    {
        if (instance.Shutdown.IsRequested)
        {
            IsPromoting = false;
            return;
        }

        if (!IsConsistent)
        {
            instance.Terminate("WAL ends before consistent recovery point");
            return;
        }

        if (Server.Faults.IsDiskFull)
        {
            instance.Terminate("could not end recovery: the disk is full");
            return;
        }

        Directory.DropDamagedWal();
        var end = Directory.Written;
        var highest =
            Server.Environment.Archive?.HighestTimeline is { } archived && archived > Directory.HighestKnownTimeline
                ? archived
                : Directory.HighestKnownTimeline;
        highest = Directory.HighestSkippedTimeline > highest ? Directory.HighestSkippedTimeline : highest;
        var branch = Server.Environment.NewBranch(new(highest.Value + 1), Directory.Branch, end, Server);
        var insertLsn = new Lsn(end.Value + EndOfRecoveryRecordLength);
        Directory.Branch = branch;
        Directory.HighestKnownTimeline = branch.TimelineId;
        Directory.Flushed = Directory.Written = insertLsn;
        branch.Extend(insertLsn);
        Server.Environment.Archive?.Archive(branch, insertLsn, isSegmentSwitched: false);
        Directory.HasStandbySignal = false;
        Directory.MinimumRecoveryEnd = (branch, insertLsn);
        IsPromoting = false;
        Server.World.Count("promoted");
        instance.OpenAsPrimary(insertLsn);
        instance.Senders.WakeUp();
        instance.Checkpoint();
    }
}
