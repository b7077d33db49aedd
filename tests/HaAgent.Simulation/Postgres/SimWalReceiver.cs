using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Postgres;

/// <summary>The walreceiver and the WAL replay of a standby.</summary>
internal sealed class SimWalReceiver(SimServerInstance instance)
{
    /// <summary><c>wal_retrieve_retry_interval</c>.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The WAL segment size. Before any WAL arrives, the received LSN is the start of the current segment.
    /// </summary>
    public const ulong SegmentSize = 16 << 20;

    private readonly SimRandom _random = instance.Server.World.CreateRandom(
        $"walreceiver {instance.Server.Name} {instance.Pid}"
    );
    private SimReplicationStream? _stream;
    private ScheduledEvent? _nextAttempt;
    private Lsn _replayed;
    private TimeSpan _replayCompletesAt;
    private Lsn _replayTarget;
    private bool _isRunning;
    private bool _isReplayBlocked;

    /// <summary>
    /// True while the upstream is on a different timeline with the same ID. PostgreSQL does not detect this: WAL
    /// arrives, but replay finds no valid record in it.
    /// </summary>
    private bool _isReceivingForeignWal;

    /// <summary>True if the walreceiver is streaming.</summary>
    public bool IsStreaming => _stream is not null || _isReceivingForeignWal;

    /// <summary>The LSN received since the postmaster started. Unknown until streaming is requested.</summary>
    public Lsn Received { get; private set; }

    /// <summary>The timeline of the walreceiver. Unknown while it is not streaming.</summary>
    public Timeline Timeline => !IsStreaming ? Timeline.Unknown : Directory.Branch!.TimelineId;

    public string ApplicationName => Directory.NamePrefix + Server.Name;

    public Lsn LatestEnd { get; private set; }

    /// <summary>The simulation time of the last replay.</summary>
    public TimeSpan? LastReplayedAt { get; private set; }

    public bool IsPaused { get; private set; }

    /// <summary>
    /// True while the walreceiver alone hangs. It still appears to be streaming, and it blocks a promotion, a fast
    /// shutdown and a change of the upstream, which all wait for it to exit.
    /// </summary>
    public bool IsHung { get; private set; }

    /// <summary>Why the standby is not streaming, as the server log would show.</summary>
    public string Problem { get; private set; } = "";

    public Lsn Replayed
    {
        get
        {
            AdvanceReplay();
            return _replayed;
        }
    }

    private bool IsAtDamagedRecord => Directory.DamagedAt is not null && !_isReplayBlocked;

    private SimPostgresServer Server => instance.Server;

    private SimDirectory Directory => instance.Server.Directory;

    private SimWorld World => instance.Server.World;

    /// <summary>Sets the replay LSN while local WAL is still being replayed.</summary>
    public void SetLocalReplayPosition(Lsn reached) => _replayed = _replayTarget = reached;

    /// <summary>Starts streaming after local WAL has been replayed up to <paramref name="end"/>.</summary>
    public void StartAt(Lsn end)
    {
        _replayed = _replayTarget = end;
        _isRunning = true;
        Connect(TimeSpan.Zero);
    }

    /// <summary>Hangs the walreceiver until it is killed. Returns false if there is no such process.</summary>
    public bool TryHang() => IsHung = _stream is not null;

    /// <summary>
    /// Holds up replay, as a long query does, and damages the WAL that arrives in the meantime. The damage stays
    /// unnoticed until <see cref="UnblockReplay"/>.
    /// </summary>
    /// <returns>False if the standby is not streaming.</returns>
    public bool TryDamageWal()
    {
        if (_stream is null || !instance.AcceptsConnections || Directory.HasPromoteFile)
        {
            return false;
        }

        Server.Log($"replay is blocked, and the WAL after {Replayed} is damaged");
        Directory.DamagedAt = Replayed;
        Directory.IsReverted = Directory.WasReplaced = _isReplayBlocked = true;
        return true;
    }

    /// <summary>
    /// Lets replay reach the damaged record. Like PostgreSQL, the server then terminates its walreceiver, and rereads
    /// the same bytes until it is restarted.
    /// </summary>
    public void UnblockReplay()
    {
        if (!_isReplayBlocked || !_isRunning)
        {
            return;
        }

        _isReplayBlocked = false;
        if (Directory.DamagedAt < Received)
        {
            Disconnect();
        }
        else
        {
            Directory.DamagedAt = null; // No WAL has arrived.
        }
    }

    /// <summary>Returns what the agent finds at the replay LSN once replay can go no further; otherwise null.</summary>
    public NextWalRecord? ReadNextRecord() =>
        IsAtDamagedRecord || (!IsStreaming && Replayed >= Directory.Written) ? new(IsValid: false, Replayed) : null;

    /// <summary>Reconnects after a change of <c>primary_conninfo</c> or <c>primary_slot_name</c>.</summary>
    public void Reload()
    {
        if (_isRunning && !IsHung)
        {
            Disconnect();
            Flush(Directory.Written); // A walreceiver flushes its WAL before it exits.
            Connect(_random.Milliseconds(5, 200));
        }
    }

    /// <summary>Ends the wait for <c>wal_retrieve_retry_interval</c>.</summary>
    public void WakeUp()
    {
        if (_isRunning && !IsStreaming)
        {
            Connect(_random.Milliseconds(1, 5));
        }
    }

    /// <summary>Replays WAL that the agent has written to <c>pg_wal</c>.</summary>
    public void AddLocalWal(WalBranch branch, Lsn end)
    {
        // The startup process does not read pg_wal while it waits for a walreceiver.
        if (end > Directory.Written && !IsHung)
        {
            Directory.Branch = branch;
            Directory.Written = end;
            Flush(end);
        }
    }

    public void Stop()
    {
        _isRunning = IsHung = false;
        _nextAttempt?.Cancel();
        Disconnect();
    }

    public void Pause()
    {
        AdvanceReplay();
        IsPaused = true;
    }

    public void Resume()
    {
        IsPaused = false;
        Replay(Directory.Flushed);
    }

    /// <summary>Writes received WAL without flushing it. Returns false if the disk is full.</summary>
    public bool TryWrite(WalBranch branch, Lsn end)
    {
        if (Server.Faults.IsDiskFull)
        {
            instance.Panic("could not write to WAL: no space left on device");
            return false;
        }

        Directory.Branch = branch;
        Directory.HighestKnownTimeline =
            branch.TimelineId > Directory.HighestKnownTimeline ? branch.TimelineId : Directory.HighestKnownTimeline;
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
            instance.Startup.CheckConsistency();
            instance.Senders.WakeUp();
        }
    }

    public void OnConnectionLost(SimReplicationStream stream)
    {
        if (_stream == stream)
        {
            _stream = null;
            Problem = "the upstream closed the connection";
            if (!instance.Backends.IsDead)
            {
                Flush(Directory.Written); // A walreceiver flushes its WAL before it exits.
            }

            Server.RaiseChanged();
            Connect(_random.Seconds(0.1, RetryInterval.TotalSeconds));
        }
    }

    /// <summary>Sets the minimum recovery point to the replay LSN, as each restartpoint does.</summary>
    public void UpdateMinimumRecoveryPoint()
    {
        if (instance.IsInRecovery && Directory.Branch is { } branch)
        {
            Directory.MinimumRecoveryEnd = (branch.FindBranchAt(Replayed), Replayed);
        }
    }

    private void Replay(Lsn end)
    {
        if (IsPaused)
        {
            return;
        }

        AdvanceReplay();
        _replayTarget = end;
        _replayCompletesAt = World.Time.Now + _random.Milliseconds(0.2, 10);
        LastReplayedAt = _replayCompletesAt;
    }

    private void AdvanceReplay()
    {
        if (World.Time.Now >= _replayCompletesAt && !IsPaused)
        {
            _replayed = Lsn.Max(_replayed, Directory.DamagedAt ?? _replayTarget);
        }
    }

    private void Connect(TimeSpan delay)
    {
        _nextAttempt?.Cancel();
        _nextAttempt = instance.Backends.After(delay, TryConnect);
    }

    private void TryConnect()
    {
        if (!_isRunning || _stream is not null || IsAtDamagedRecord)
        {
            return;
        }

        ReadArchive();
        if (Directory.UpstreamUrl is not { } url)
        {
            RetryLater("primary_conninfo is not set");
            return;
        }

        // The startup process sets the receive LSN when it requests streaming, before any connection exists.
        Received = Lsn.Max(Received, new(Directory.Written.Value / SegmentSize * SegmentSize));
        var upstream = Server.Environment.Find(url);
        if (upstream is null || !World.Network.AreConnected(Server.Host.Name, upstream.Host.Name))
        {
            RetryLater($"{url} is unreachable");
            return;
        }

        _nextAttempt = instance.Backends.After(_random.Milliseconds(2, 10), () => Establish(upstream));
    }

    private void Establish(SimPostgresServer upstream)
    {
        if (!_isRunning || _stream is not null || IsAtDamagedRecord)
        {
            return;
        }

        if (
            upstream.Instance is not { CanServeNewConnections: true } upstreamInstance
            || upstreamInstance == instance
            || !World.Network.AreConnected(Server.Host.Name, upstream.Host.Name)
        )
        {
            RetryLater($"{upstream.Name} does not accept connections");
            return;
        }

        if (Server.Faults.IsPassFileLost)
        {
            RetryLater("no password supplied");
            return;
        }

        var branch = Directory.Branch!;
        if (upstreamInstance.Senders.HasDuplicateTimeline(Server, branch, Directory.Written))
        {
            World.Count("standby streams a different timeline with the same ID");
            _isReceivingForeignWal = true;
            LatestEnd = upstreamInstance.SendLimit;
            _nextAttempt = instance.Backends.After(RetryInterval, () =>
            {
                _isReceivingForeignWal = false;
                RetryLater("incorrect prev-link");
            });
            return;
        }

        if (
            upstreamInstance.Senders.FindRefusalReason(Server, branch, Directory.Written, Directory.SlotName) is
            { } refusal
        )
        {
            if (refusal != Problem)
            {
                Server.Log($"cannot stream from {upstream.Name}: {refusal}");
                CountRefusal(upstreamInstance, branch);
            }

            ConfirmIfDiverged(upstreamInstance, branch);
            RetryLater(refusal);
            return;
        }

        Problem = "";
        _stream = new(upstreamInstance, instance, Directory.Written);
        upstreamInstance.Senders.Add(_stream, Directory.SlotName);
        LatestEnd = upstreamInstance.SendLimit;
        Server.RaiseChanged();
        _stream.WakeUp(isUrgent: true);
    }

    /// <summary>
    /// A diverged standby can stream from the start of its last segment up to the switch point. Meanwhile it reports
    /// the end of its own WAL as flushed, which releases the primary's commits up to that LSN.
    /// </summary>
    private void ConfirmIfDiverged(SimServerInstance upstream, WalBranch branch)
    {
        // The next segment begins after the switch point, so the WAL sender rejects the request for it.
        if (Directory.Written == Directory.RestoredEnd)
        {
            return;
        }

        var source = upstream.Server.Directory;
        var isPrimary = !upstream.IsInRecovery || upstream.Startup.IsPromoting;
        var canStream =
            branch.FindForkPoint(Directory.Written, source.Branch!, source.Flushed) is { } fork
            && fork.Branch == branch
            && fork.At.Value / SegmentSize == Directory.Written.Value / SegmentSize;
        var isListed = upstream.SyncRep.Standbys.GetPriority(ApplicationName) > 0;
        var isNewTimeline = upstream.Startup.IsPromoting || source.Branch!.TimelineId > branch.TimelineId;
        var confirmsMissingWal = canStream && isNewTimeline && Directory.Written > source.Written;
        if (isPrimary && isListed && confirmsMissingWal)
        {
            Server.Environment.RaiseMissingWalConfirmed(Server);
        }
    }

    private void CountRefusal(SimServerInstance upstreamInstance, WalBranch branch)
    {
        var upstreamBranch = upstreamInstance.Server.Directory.Branch!;
        if (upstreamBranch.Includes(branch, Directory.Written, new(ulong.MaxValue)))
        {
            World.Count(
                Directory.Written > upstreamInstance.SendLimit
                    ? "ahead of its upstream"
                    : "waits for its slot or its WAL"
            );
        }
        else
        {
            World.Count("diverged");
        }
    }

    private void ReadArchive()
    {
        if (
            Server.Environment.Archive?.FindWalAfter(
                Directory.Branch!,
                Directory.Written,
                Directory.RestoredHistories
            ) is
            { } archived
        )
        {
            World.Count("caught up from the archive");
            Directory.Branch = archived.Branch;
            Directory.HighestKnownTimeline =
                archived.Branch.TimelineId > Directory.HighestKnownTimeline
                    ? archived.Branch.TimelineId
                    : Directory.HighestKnownTimeline;
            Directory.Written = Directory.Flushed = Directory.RestoredEnd = archived.End;
            Replay(archived.End);
            instance.Startup.CheckConsistency();
        }
    }

    private void RetryLater(string problem)
    {
        Problem = problem;
        Connect(RetryInterval);
    }

    private void Disconnect()
    {
        _isReceivingForeignWal = false;
        if (_stream is { } stream)
        {
            _stream = null;
            stream.OnReceiverExited();
        }
    }
}
