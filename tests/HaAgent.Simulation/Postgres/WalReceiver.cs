using HaAgent.Core.Model;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Postgres;

/// <summary>The walreceiver and the WAL replay of a standby.</summary>
internal sealed class WalReceiver(ServerRun run)
{
    /// <summary><c>wal_retrieve_retry_interval</c>.</summary>
    private static readonly TimeSpan RetryEvery = TimeSpan.FromSeconds(5);

    /// <summary>Before any WAL arrives, the received LSN is the start of the current segment.</summary>
    private const ulong Segment = 16 << 20;

    private readonly Chance _chance = run.Server.World.Stream($"walreceiver {run.Server.Name} {run.Pid}");
    private WalStream? _stream;
    private Scheduled? _next;
    private Lsn _replayed;
    private TimeSpan _replaysAt;
    private Lsn _replaying;
    private bool _runs;

    /// <summary>
    /// True while the upstream is on a different timeline with the same ID. PostgreSQL does not detect this: WAL
    /// arrives, but replay finds no valid record in it.
    /// </summary>
    private bool _takesForeignWal;

    /// <summary>True if the walreceiver is streaming.</summary>
    public bool IsStreaming => _stream is not null || _takesForeignWal;

    /// <summary>The LSN received since the postmaster started. Unknown before the first connection.</summary>
    public Lsn Received { get; private set; }

    /// <summary>The timeline of the walreceiver. Unknown while it is not streaming.</summary>
    public Timeline Timeline => !IsStreaming ? Timeline.Unknown : Directory.Branch!.Number;

    public Lsn LatestEnd { get; private set; }

    /// <summary>The simulation time of the last replay.</summary>
    public TimeSpan? LastReplayedAt { get; private set; }

    public bool IsPaused { get; private set; }

    /// <summary>The reason why the standby is not streaming, as its log would show it.</summary>
    public string Problem { get; private set; } = "";

    public Lsn Replayed
    {
        get
        {
            Settle();
            return _replayed;
        }
    }

    private SimServer Server => run.Server;

    private SimDirectory Directory => run.Server.Directory;

    private SimWorld World => run.Server.World;

    /// <summary>Sets the replay LSN while local WAL is still being replayed.</summary>
    public void ReplayOwn(Lsn reached) => _replayed = _replaying = reached;

    /// <summary>Starts streaming after local WAL has been replayed up to <paramref name="end"/>.</summary>
    public void BeginAt(Lsn end)
    {
        _replayed = _replaying = end;
        _runs = true;
        Connect(TimeSpan.Zero);
    }

    /// <summary>Reconnects after a change of <c>primary_conninfo</c> or <c>primary_slot_name</c>.</summary>
    public void Reload()
    {
        if (_runs)
        {
            Drop();
            Flush(Directory.Written); // A walreceiver flushes its WAL before it exits.
            Connect(_chance.Milliseconds(5, 200));
        }
    }

    public void End()
    {
        _runs = false;
        _next?.Cancel();
        Drop();
    }

    public void Pause()
    {
        Settle();
        IsPaused = true;
    }

    public void Resume()
    {
        IsPaused = false;
        Replay(Directory.Flushed);
    }

    /// <summary>Writes received WAL without flushing it. Returns false if the disk is full.</summary>
    public bool Take(Branch branch, Lsn end)
    {
        if (Server.Faults.DiskIsFull)
        {
            run.Panic("could not write to WAL: no space left on device");
            return false;
        }

        Directory.Branch = branch;
        Directory.HighestKnown = branch.Number > Directory.HighestKnown ? branch.Number : Directory.HighestKnown;
        Directory.Written = Lsn.Max(Directory.Written, end);
        Received = LatestEnd = Directory.Written;
        return true;
    }

    public void Flush(Lsn end)
    {
        if (end > Directory.Flushed)
        {
            Directory.Flushed = end < Directory.Written ? end : Directory.Written;
            Replay(Directory.Flushed); // Only flushed WAL is replayed.
            run.Recovery.CheckConsistency();
            run.Senders.Nudge();
        }
    }

    public void Lost(WalStream stream)
    {
        if (_stream == stream)
        {
            _stream = null;
            Problem = "the upstream closed the connection";
            if (!run.Backends.IsDead)
            {
                Flush(Directory.Written); // A walreceiver flushes its WAL before it exits.
            }

            Server.RaiseChanged();
            Connect(_chance.Seconds(0.1, RetryEvery.TotalSeconds));
        }
    }

    /// <summary>Sets the minimum recovery point to the replay LSN, as each restartpoint does.</summary>
    public void NoteMinimum()
    {
        if (run.IsInRecovery && Directory.Branch is { } branch)
        {
            Directory.MinimumRecoveryEnd = (branch.Owner(Replayed), Replayed);
        }
    }

    private void Replay(Lsn end)
    {
        if (IsPaused)
        {
            return;
        }

        Settle();
        _replaying = end;
        _replaysAt = World.Time.Now + _chance.Milliseconds(0.2, 10);
        LastReplayedAt = _replaysAt;
    }

    private void Settle()
    {
        if (World.Time.Now >= _replaysAt && !IsPaused)
        {
            _replayed = Lsn.Max(_replayed, _replaying);
        }
    }

    private void Connect(TimeSpan after)
    {
        _next?.Cancel();
        _next = run.Backends.After(after, TryConnect);
    }

    private void TryConnect()
    {
        if (!_runs || _stream is not null)
        {
            return;
        }

        ReadArchive();
        if (Directory.UpstreamUrl is not { } url)
        {
            Again("primary_conninfo is not set");
            return;
        }

        var upstream = Server.History.Find(url);
        if (upstream is null || !World.Network.ReachBoth(Server.Host.Name, upstream.Host.Name))
        {
            Again($"{url} is unreachable");
            return;
        }

        _next = run.Backends.After(_chance.Milliseconds(2, 10), () => Establish(upstream));
    }

    private void Establish(SimServer upstream)
    {
        if (!_runs || _stream is not null)
        {
            return;
        }

        if (
            upstream.Run is not { CanServeNewConnections: true } there
            || there == run
            || !World.Network.ReachBoth(Server.Host.Name, upstream.Host.Name)
        )
        {
            Again($"{upstream.Name} does not accept connections");
            return;
        }

        var branch = Directory.Branch!;
        if (there.Senders.HasTwinOf(Server, branch, Directory.Written))
        {
            World.Count("standby streams a different timeline with the same ID");
            _takesForeignWal = true;
            LatestEnd = there.SendLimit;
            _next = run.Backends.After(RetryEvery, () =>
            {
                _takesForeignWal = false;
                Again("incorrect prev-link");
            });
            return;
        }

        if (there.Senders.Refuses(Server, branch, Directory.Written, Directory.SlotName) is { } refusal)
        {
            if (refusal != Problem)
            {
                Server.Write($"cannot stream from {upstream.Name}: {refusal}");
                Note(there, branch);
            }

            Again(refusal);
            return;
        }

        Problem = "";
        _stream = new(there, run, Directory.Written);
        there.Senders.Add(_stream, Directory.SlotName);
        Received = Lsn.Max(Received, new(Directory.Written.Value / Segment * Segment));
        LatestEnd = there.SendLimit;
        Server.RaiseChanged();
        _stream.Nudge(hurry: true);
    }

    private void Note(ServerRun there, Branch branch)
    {
        var theirs = there.Server.Directory.Branch!;
        if (theirs.Includes(branch, Directory.Written, new(ulong.MaxValue)))
        {
            World.Count(
                Directory.Written > there.SendLimit ? "ahead of its upstream" : "waits for its slot or its WAL"
            );
        }
        else
        {
            World.Count("diverged");
        }
    }

    private void ReadArchive()
    {
        if (Server.History.Archive?.After(Directory.Branch!, Directory.Written) is { } more)
        {
            World.Count("caught up from the archive");
            Directory.Branch = more.Branch;
            Directory.HighestKnown =
                more.Branch.Number > Directory.HighestKnown ? more.Branch.Number : Directory.HighestKnown;
            Directory.Written = Directory.Flushed = more.End;
            Replay(more.End);
            run.Recovery.CheckConsistency();
        }
    }

    private void Again(string problem)
    {
        Problem = problem;
        Connect(RetryEvery);
    }

    private void Drop()
    {
        _takesForeignWal = false;
        if (_stream is { } stream)
        {
            _stream = null;
            stream.ReceiverEnded();
        }
    }
}
