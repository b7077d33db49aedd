using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Simulation.Postgres;

/// <summary>What lies on the disk of one server: it outlives the server, the agent and the boot.</summary>
internal sealed class SimDirectory
{
    private ControlState _state;

    /// <summary>Differs from that of any other directory of this host.</summary>
    public ulong Inode { get; init; } = 1;

    /// <summary>Raised when the control file's state was written.</summary>
    public Action? ControlWritten { get; set; }

    public DirectoryContent Content { get; set; }
    public string SystemIdentifier { get; set; } = "";

    /// <summary>New in each copy and file-level restore; a rewind or a block-level snapshot keeps it.</summary>
    public string CopyId { get; set; } = "";

    public ControlState State
    {
        get => _state;
        set
        {
            _state = value;
            ControlWritten?.Invoke();
        }
    }

    /// <summary>Of the control file; null until there is one.</summary>
    public CheckpointRecord? Checkpoint { get; set; }

    /// <summary>How far recovery must get before the content is consistent; null: no matter.</summary>
    public (Branch Branch, Lsn At)? MinimumRecoveryEnd { get; set; }

    public bool HasStandbySignal { get; set; }
    public bool HasBackupLabel { get; set; }
    public bool HasPromoteFile { get; set; }

    /// <summary>A rewind was broken off: no server will run on it.</summary>
    public bool IsBroken { get; set; }

    /// <summary>The branch that its WAL ends on; null when empty.</summary>
    public Branch? Branch { get; set; }

    /// <summary>Where its WAL on disk ends: what no crash takes away.</summary>
    public Lsn Flushed { get; set; }

    /// <summary>What is written but may be in the machine's memory only: lost with the machine, not with a process.</summary>
    public Lsn Written { get; set; }

    public WalPosition WalEnd => Branch is null ? WalPosition.Unknown : new(Branch.Number, Written);

    /// <summary>WAL before this was recycled.</summary>
    public Lsn Oldest { get; set; }

    /// <summary>The highest timeline of which it has a history file.</summary>
    public Timeline HighestKnown { get; set; }

    /// <summary>History files without a history keep the numbers up to this one from being used; the next start removes them.</summary>
    public Timeline PassedOver { get; set; }

    /// <summary>patroni.dynamic.json: what an agent starts with before the store has answered; null: no such file.</summary>
    public string? DynamicConfig { get; set; }

    /// <summary>The configuration that the agent here knew last had a synchronous mode; null: it knew none.</summary>
    public bool? IsSynchronous { get; set; }

    /// <summary>primary_conninfo; null: none.</summary>
    public string? UpstreamUrl { get; set; }

    /// <summary>primary_slot_name; null: none.</summary>
    public string? SlotName { get; set; }

    /// <summary>synchronous_standby_names, as the files have it.</summary>
    public string CommitNames { get; set; } = "";

    public SortedDictionary<string, SimSlot> Slots { get; } = new(StringComparer.Ordinal);

    /// <summary>The agent's file beside the directory: its creation was begun and not completed.</summary>
    public bool IsMarked { get; set; }

    /// <summary>The marker's second line: a server in it has accepted connections.</summary>
    public bool HasServed { get; set; }

    /// <summary>It was gone with its volume, and came back as it had been left.</summary>
    public bool CameBack { get; set; }

    /// <summary>Somebody has moved it away under the server, which goes on with the files that it has open.</summary>
    public bool IsMovedAway { get; set; }

    /// <summary>
    /// It was reverted or restored from a backup, and has not acknowledged or received the latest commit since.
    /// </summary>
    public bool WentBack { get; set; }

    /// <summary>At some time a directory that held data here was lost, replaced, reverted or rewound.</summary>
    public bool WasReplaced { get; set; }

    public bool Contains(Ack ack) => Branch is { } branch && branch.Includes(ack.Branch, ack.Lsn, Written);

    /// <summary>Takes over what the other directory has on disk, as a block-level snapshot would.</summary>
    public void CopyFrom(SimDirectory other)
    {
        Clear();
        (Content, SystemIdentifier, CopyId) = (other.Content, other.SystemIdentifier, other.CopyId);
        (_state, Checkpoint, MinimumRecoveryEnd) = (other.State, other.Checkpoint, other.MinimumRecoveryEnd);
        (HasStandbySignal, HasBackupLabel) = (other.HasStandbySignal, other.HasBackupLabel);
        (HasPromoteFile, IsBroken) = (other.HasPromoteFile, other.IsBroken);
        (Branch, Flushed, Written, Oldest) = (other.Branch, other.Flushed, other.Flushed, other.Oldest);
        (HighestKnown, PassedOver) = (other.HighestKnown, other.PassedOver);
        (DynamicConfig, IsSynchronous) = (other.DynamicConfig, other.IsSynchronous);
        (UpstreamUrl, SlotName, CommitNames) = (other.UpstreamUrl, other.SlotName, other.CommitNames);
        (IsMarked, HasServed) = (other.IsMarked, other.HasServed);
        foreach (var (name, slot) in other.Slots)
        {
            Slots.Add(name, slot.Copy());
        }
    }

    public void Clear()
    {
        WasReplaced |= Branch is not null;
        CameBack = IsMovedAway = WentBack = false;
        Content = DirectoryContent.Empty;
        SystemIdentifier = CopyId = "";
        _state = ControlState.StartingUp;
        Checkpoint = null;
        MinimumRecoveryEnd = null;
        HasStandbySignal = HasBackupLabel = HasPromoteFile = IsBroken = false;
        Branch = null;
        Flushed = Written = Oldest = Lsn.Unknown;
        HighestKnown = PassedOver = Timeline.Unknown;
        UpstreamUrl = SlotName = DynamicConfig = null;
        IsSynchronous = null;
        CommitNames = "";
        Slots.Clear();
    }

    /// <param name="withWalEnd">No process writes WAL, so its end can be read.</param>
    public DataDirectory Read(bool withWalEnd = false) =>
        Content switch
        {
            _ when IsMovedAway => new DataDirectory.Empty(),
            DirectoryContent.Unreadable => new DataDirectory.Unreadable("Input/output error"),
            DirectoryContent.Partial when !IsMarked => new DataDirectory.Foreign("no control file"),
            DirectoryContent.Initialized when Checkpoint is null => new DataDirectory.Foreign("no checkpoint"),
            DirectoryContent.Initialized => new DataDirectory.Initialized(
                SystemIdentifier,
                _state,
                Checkpoint.Position,
                HasStandbySignal,
                HasBackupLabel,
                IsMarked,
                new(1, Inode)
            )
            {
                Damaged = IsBroken,
                CopyId = CopyId,
                WalEnd = withWalEnd ? WalEnd : null,
            },
            _ => new DataDirectory.Empty(),
        };
}

internal enum DirectoryContent
{
    Empty,

    /// <summary>Being created, or left so: no control file yet.</summary>
    Partial,
    Initialized,

    /// <summary>An I/O error, or a wrong owner.</summary>
    Unreadable,
}

/// <summary>A replication slot.</summary>
/// <param name="database">Of a logical slot; null: it is physical.</param>
/// <param name="plugin">Likewise.</param>
internal sealed class SimSlot(string name, string? database = null, string? plugin = null)
{
    public string Name { get; } = name;
    public string? Database { get; } = database;
    public string? Plugin { get; } = plugin;

    public bool IsPhysical => Plugin is null;

    /// <summary>Logical: a subscriber gets what comes after this.</summary>
    public Lsn Confirmed { get; set; }

    /// <summary>WAL from here on is kept; unknown when lost.</summary>
    public Lsn Restart { get; set; }
    public bool IsLost { get; set; }

    /// <summary>The walsender that uses it; null: none.</summary>
    public WalStream? User { get; set; }

    public SimSlot Copy() =>
        new(Name, Database, Plugin)
        {
            Restart = Restart,
            IsLost = IsLost,
            Confirmed = Confirmed,
        };
}
