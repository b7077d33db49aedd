using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Simulation.Postgres;

/// <summary>The contents of a data directory. They survive restarts of the server, the agent and the host.</summary>
internal sealed class SimDirectory
{
    private ControlState _state;

    /// <summary>The inode number, which is unique among the directories of this host.</summary>
    public ulong Inode { get; init; } = 1;

    /// <summary>Called when the cluster state in pg_control is written.</summary>
    public Action? OnControlFileWritten { get; set; }

    public DirectoryContent Content { get; set; }
    public string SystemIdentifier { get; set; } = "";

    /// <summary>
    /// Identifies this copy of the files. Each base backup and file-level restore gets a new value, but a rewind or a
    /// block-level snapshot keeps the old one.
    /// </summary>
    public string CopyId { get; set; } = "";

    public ControlState State
    {
        get => _state;
        set
        {
            _state = value;
            OnControlFileWritten?.Invoke();
        }
    }

    /// <summary>The latest checkpoint in pg_control, or null if there is no control file.</summary>
    public SimCheckpoint? Checkpoint { get; set; }

    /// <summary>
    /// The checkpoint in the <c>backup_label</c> that pg_rewind has written, until recovery reads it; otherwise null.
    /// </summary>
    public SimCheckpoint? LabelCheckpoint { get; set; }

    /// <summary>
    /// The minimum recovery point, which recovery must reach before the data is consistent. Null if there is none.
    /// </summary>
    public (WalBranch Branch, Lsn At)? MinimumRecoveryEnd { get; set; }

    public bool HasStandbySignal { get; set; }
    public bool HasBackupLabel { get; set; }
    public bool HasPromoteFile { get; set; }

    /// <summary>True after an interrupted pg_rewind. The server cannot start from such a directory.</summary>
    public bool IsPartiallyRewound { get; set; }

    /// <summary>The branch on which the WAL ends, or null if the directory is empty.</summary>
    public WalBranch? Branch { get; set; }

    /// <summary>The end of the WAL that has been flushed to disk and survives any crash.</summary>
    public Lsn Flushed { get; set; }

    /// <summary>The end of the written WAL. The unflushed part survives a process crash but not a power loss.</summary>
    public Lsn Written { get; set; }

    /// <summary>The start of a damaged record in a standby's WAL, at which recovery ends; null if none.</summary>
    public Lsn? DamagedAt { get; set; }

    public WalPosition WalEnd => Branch is null ? WalPosition.Unknown : new(Branch.TimelineId, Written);

    /// <summary>
    /// WAL that counts toward the redo of a crash until the next checkpoint. It stands for a heavy load, which would be
    /// too expensive to simulate.
    /// </summary>
    public ByteCount AdditionalRedo { get; set; }

    /// <summary>The oldest LSN that has not been recycled.</summary>
    public Lsn OldestLsn { get; set; }

    /// <summary>The highest timeline for which the directory has a history file.</summary>
    public Timeline HighestKnownTimeline { get; set; }

    /// <summary>The branches whose history files the agent has restored from the archive.</summary>
    public HashSet<WalBranch> RestoredHistories { get; } = [];

    /// <summary>Where the last WAL from the archive ended. In PostgreSQL, that is the end of a segment.</summary>
    public Lsn RestoredEnd { get; set; }

    /// <summary>
    /// The highest timeline ID that a promotion must skip. The real agent writes placeholder history files for this,
    /// and removes them at the next start.
    /// </summary>
    public Timeline HighestSkippedTimeline { get; set; }

    /// <summary>
    /// The contents of <c>patroni.dynamic.json</c>, which the agent uses until it has read the DCS. Null if the file
    /// does not exist.
    /// </summary>
    public string? DynamicConfig { get; set; }

    /// <summary>Whether synchronous mode was on in the agent's last known configuration. Null if unknown.</summary>
    public bool? IsSynchronous { get; set; }

    /// <summary>The server that <c>primary_conninfo</c> points to, or null.</summary>
    public string? UpstreamUrl { get; set; }

    /// <summary>The prefix of the member's name in the <c>application_name</c> of <c>primary_conninfo</c>.</summary>
    public string NamePrefix { get; set; } = "";

    /// <summary><c>primary_slot_name</c>, or null.</summary>
    public string? SlotName { get; set; }

    /// <summary>True if <c>restore_command</c> is empty in the configuration files.</summary>
    public bool SkipsRecoveryCommands { get; set; }

    /// <summary><c>synchronous_standby_names</c> in the configuration files.</summary>
    public string SynchronousStandbyNames { get; set; } = "";

    public SortedDictionary<string, SimSlot> Slots { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// True if the agent's creation marker exists. This file shows that the agent has begun to create the directory and
    /// has not finished.
    /// </summary>
    public bool HasCreationMarker { get; set; }

    /// <summary>True if the creation marker records that a server has accepted connections in this directory.</summary>
    public bool HasAcceptedConnections { get; set; }

    /// <summary>
    /// True if the directory was moved while the server was running. The server keeps using its open files.
    /// </summary>
    public bool IsMovedAway { get; set; }

    /// <summary>
    /// True from a revert or a restore until the server has caught up with the latest acknowledged commit.
    /// </summary>
    public bool IsReverted { get; set; }

    /// <summary>True if this node's data was ever lost, replaced, reverted or rewound.</summary>
    public bool WasReplaced { get; set; }

    /// <summary>True if the volume was unmounted during the creation of the present files.</summary>
    public bool WasUnmountedWhileIncomplete { get; set; }

    public bool Contains(CommitAck ack) =>
        Branch is { } branch
        && (branch.Includes(ack.Branch, ack.Lsn, DamagedAt ?? Written) || branch.UpgradedFrom?.Contains(ack) == true);

    /// <summary>Makes this a primary that has written only a shutdown checkpoint on a new branch.</summary>
    public void Initialize(string systemIdentifier, WalBranch branch, Lsn checkpoint)
    {
        Written = Flushed = new(checkpoint.Value + SimCheckpoint.Length);
        Checkpoint = new(branch, checkpoint, checkpoint, Flushed);
        branch.Extend(Flushed);
        branch.Add(Checkpoint);
        Content = DirectoryContent.Initialized;
        SystemIdentifier = systemIdentifier;
        Branch = branch;
        HighestKnownTimeline = branch.TimelineId;
        State = ControlState.ShutDown;
    }

    /// <summary>Copies the flushed contents of another directory, as a block-level snapshot would.</summary>
    public void CopyFrom(SimDirectory other)
    {
        Clear();
        Content = other.Content;
        SystemIdentifier = other.SystemIdentifier;
        CopyId = other.CopyId;
        _state = other.State;
        Checkpoint = other.Checkpoint;
        LabelCheckpoint = other.LabelCheckpoint;
        MinimumRecoveryEnd = other.MinimumRecoveryEnd;
        HasStandbySignal = other.HasStandbySignal;
        HasBackupLabel = other.HasBackupLabel;
        HasPromoteFile = other.HasPromoteFile;
        IsPartiallyRewound = other.IsPartiallyRewound;
        Branch = other.Branch;
        Flushed = other.Flushed;
        Written = other.Flushed;
        OldestLsn = other.OldestLsn;
        HighestKnownTimeline = other.HighestKnownTimeline;
        HighestSkippedTimeline = other.HighestSkippedTimeline;
        DynamicConfig = other.DynamicConfig;
        IsSynchronous = other.IsSynchronous;
        UpstreamUrl = other.UpstreamUrl;
        SlotName = other.SlotName;
        SynchronousStandbyNames = other.SynchronousStandbyNames;
        HasCreationMarker = other.HasCreationMarker;
        HasAcceptedConnections = other.HasAcceptedConnections;
        foreach (var (name, slot) in other.Slots)
        {
            Slots.Add(name, slot.Copy());
        }
    }

    /// <summary>Writes the checkpoint of <c>backup_label</c> to pg_control, as the start of recovery does.</summary>
    public void ReadBackupLabel()
    {
        Checkpoint = LabelCheckpoint ?? Checkpoint;
        LabelCheckpoint = null;
    }

    /// <summary>Makes a damaged record the end of the WAL, as a restart or a promotion does.</summary>
    public void DropDamagedWal()
    {
        if (DamagedAt is { } end && end < Written)
        {
            Branch = Branch!.FindBranchAt(end);
            Written = end;
            Flushed = end;
        }

        DamagedAt = null;
    }

    public void Clear()
    {
        WasReplaced |= Branch is not null;
        IsMovedAway = IsReverted = WasUnmountedWhileIncomplete = false;
        Content = DirectoryContent.Empty;
        SystemIdentifier = CopyId = "";
        _state = ControlState.StartingUp;
        Checkpoint = null;
        LabelCheckpoint = null;
        MinimumRecoveryEnd = null;
        DamagedAt = null;
        HasStandbySignal = HasBackupLabel = HasPromoteFile = IsPartiallyRewound = false;
        Branch = null;
        Flushed = Written = OldestLsn = Lsn.Unknown;
        AdditionalRedo = ByteCount.Zero;
        HighestKnownTimeline = HighestSkippedTimeline = Timeline.Unknown;
        RestoredHistories.Clear();
        UpstreamUrl = SlotName = DynamicConfig = null;
        IsSynchronous = null;
        SynchronousStandbyNames = "";
        Slots.Clear();
    }

    /// <summary>Adds the WAL that crash recovery would replay to a reading of this directory.</summary>
    public DataDirectory AddCrashedWal(DataDirectory reading) =>
        reading is DataDirectory.Initialized { IsCrashedPrimary: true } crashed && Checkpoint is { Redo: var redo }
            ? crashed with
            {
                CrashedWal = new(WalEnd, new(Written.AheadOf(redo).Value + AdditionalRedo.Value))
                {
                    Slots = [.. Slots.Keys],
                },
            }
            : reading;

    /// <summary>Returns the directory as the agent sees it.</summary>
    /// <param name="withWalEnd">
    /// Whether to include the end of the WAL, which can be read only while no process is writing WAL.
    /// </param>
    public DataDirectory Read(bool withWalEnd = false) =>
        Content switch
        {
            _ when IsMovedAway => new DataDirectory.Empty(),
            DirectoryContent.Unreadable => new DataDirectory.Unreadable("Input/output error"),
            DirectoryContent.Partial when !HasCreationMarker => new DataDirectory.Foreign("no control file"),
            DirectoryContent.Initialized when Checkpoint is null => new DataDirectory.Foreign("no checkpoint"),
            DirectoryContent.Initialized => new DataDirectory.Initialized(
                SystemIdentifier,
                _state,
                Checkpoint.Position,
                HasStandbySignal,
                HasBackupLabel,
                HasCreationMarker,
                new(1, Inode)
            )
            {
                IsDamaged = IsPartiallyRewound,
                CopyId = CopyId,
                WalEnd = withWalEnd ? WalEnd : null,
            },
            _ => new DataDirectory.Empty(),
        };
}
