using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Simulation.Postgres;

/// <summary>Simulates PostgreSQL's startup process: crash recovery, standby recovery and promotion.</summary>
internal sealed class Recovery(ServerRun run)
{
    /// <summary>The size of an <c>XLOG_END_OF_RECOVERY</c> record in bytes.</summary>
    private const ulong EndOfRecovery = 48;

    private bool _promoting;

    private SimServer Server => run.Server;

    private SimDirectory Directory => run.Server.Directory;

    /// <summary>
    /// True once all local WAL has been replayed. Further WAL comes from the upstream server or the archive.
    /// </summary>
    public bool HasReplayedLocalWal { get; private set; }

    public void Begin()
    {
        Directory.HasPromoteFile = false; // The postmaster removes the file at startup.
        run.Later(Server.Faults.Launch(), () =>
        {
            if (Directory.Content != DirectoryContent.Initialized || Directory.IsBroken)
            {
                run.End("found no usable data directory");
            }
            else
            {
                Recover();
            }
        });
    }

    /// <summary>Restarts recovery after a backend crash. The postmaster keeps its PID.</summary>
    public void AfterPanic()
    {
        HasReplayedLocalWal = false;
        _promoting = false;
        run.IsInRecovery = true;
        Directory.Flushed = Directory.Written;
        run.Later(Server.Faults.Launch(), Recover);
    }

    /// <summary>Starts a promotion if the <c>promote</c> signal file exists.</summary>
    public void Promote()
    {
        // If local WAL is still being replayed, the file is checked again afterwards.
        var canPromote = run.IsInRecovery && HasReplayedLocalWal && !_promoting;
        if (!canPromote || !Directory.HasPromoteFile || run.Stop.IsAsked)
        {
            return;
        }

        Directory.HasPromoteFile = false;
        _promoting = true;
        run.Receiver.End();
        var takes = Server.Faults.Promotion(out var slow);
        if (slow)
        {
            Server.World.Count("promotion slow");
        }

        run.Later(takes, EndRecovery);
    }

    /// <summary>Opens a standby for connections if newly received WAL has made it consistent.</summary>
    public void CheckConsistency()
    {
        if (!HasReplayedLocalWal || run.Accepts || !IsConsistent)
        {
            return;
        }

        if (Directory.HasBackupLabel)
        {
            Directory.HasBackupLabel = false;
            run.Receiver.NoteMinimum();
        }

        run.OpenAsStandby();
    }

    private bool IsConsistent =>
        Directory.MinimumRecoveryEnd is not { } minimum
        || Directory.Branch!.Includes(minimum.Branch, minimum.At, Directory.Written);

    private void Recover()
    {
        if (run.Stop.IsAsked)
        {
            return;
        }

        if (Directory.HasStandbySignal)
        {
            Directory.State = ControlState.InArchiveRecovery;
            if (Directory.MinimumRecoveryEnd is not { } minimum || minimum.At < Directory.Checkpoint!.Redo)
            {
                Directory.MinimumRecoveryEnd = (Directory.Checkpoint!.Branch, Directory.Checkpoint.Redo);
            }

            var takes = Server.Faults.StandbyRecovery();
            run.Later(takes / 2, AnswerEarly);
            run.Later(takes, StandBy);
        }
        else if (Directory is { State: ControlState.ShutDown, HasBackupLabel: false })
        {
            OpenOnOwnTimeline(Directory.Flushed);
        }
        else
        {
            Server.World.Count("crash recovery");
            Server.Write("recovers");
            Directory.State = ControlState.InCrashRecovery;
            run.Later(Server.Faults.CrashRecovery(), AfterCrashRecovery);
        }
    }

    /// <summary>
    /// A standby accepts connections as soon as it is consistent. Until it has replayed its local WAL, it reports an
    /// LSN that is lower than the end of the WAL on its disk.
    /// </summary>
    private void AnswerEarly()
    {
        var canBeConsistent = !Directory.HasBackupLabel && IsConsistent;
        if (canBeConsistent && Directory.MinimumRecoveryEnd is { } minimum && minimum.At < Directory.Written)
        {
            Server.World.Count("standby accepted connections while replaying local WAL");
            run.Receiver.ReplayOwn(minimum.At);
            run.OpenAsStandby();
        }
    }

    private void StandBy()
    {
        if (run.Stop.IsAsked)
        {
            return;
        }

        HasReplayedLocalWal = true;
        run.Receiver.BeginAt(Directory.Written);
        CheckConsistency();
        Promote();
    }

    private void AfterCrashRecovery()
    {
        if (run.Stop.IsAsked)
        {
            return;
        }

        if (Server.Faults.DiskIsFull)
        {
            Server.World.Count("recovery found the disk full");
            run.End("could not recover: the disk is full");
            return;
        }

        if (!IsConsistent)
        {
            run.End("WAL ends before consistent recovery point");
            return;
        }

        Directory.HasBackupLabel = false;
        OpenOnOwnTimeline(Directory.Flushed);
        run.WriteCheckpoint();
    }

    /// <summary>
    /// Opens as a primary without a new timeline ID, even if another server has also continued this timeline.
    /// </summary>
    private void OpenOnOwnTimeline(Lsn end)
    {
        var branch = Directory.Branch!;
        if (branch.Writer != Server || branch.End != end)
        {
            Server.World.Count("timeline continued on two servers");
            branch = Server.History.NewBranch(branch.Number, branch, end, Server);
            Directory.Branch = branch;
        }

        Directory.MinimumRecoveryEnd = null;
        Directory.Written = Directory.Flushed = end;
        run.OpenAsPrimary(end);
    }

    private void EndRecovery()
    {
        if (run.Stop.IsAsked)
        {
            return;
        }

        if (!IsConsistent)
        {
            run.End("WAL ends before consistent recovery point");
            return;
        }

        if (Server.Faults.DiskIsFull)
        {
            run.End("could not end recovery: the disk is full");
            return;
        }

        var end = Directory.Written;
        var highest =
            Server.History.Archive?.Newest is { } archived && archived > Directory.HighestKnown
                ? archived
                : Directory.HighestKnown;
        highest = Directory.PassedOver > highest ? Directory.PassedOver : highest;
        var branch = Server.History.NewBranch(new(highest.Value + 1), Directory.Branch, end, Server);
        var open = new Lsn(end.Value + EndOfRecovery);
        Directory.Branch = branch;
        Directory.HighestKnown = branch.Number;
        Directory.Flushed = Directory.Written = open;
        branch.Extend(open);
        Server.History.Archive?.Take(branch, open, switched: false);
        Directory.HasStandbySignal = false;
        Directory.MinimumRecoveryEnd = (branch, open);
        _promoting = false;
        Server.World.Count("promoted");
        run.OpenAsPrimary(open);
        run.Senders.Nudge();
        run.Checkpoint();
    }
}
