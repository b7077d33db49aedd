using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>The state of the data directory.</summary>
public closed record DataDirectory
{
    /// <summary>The directory is missing, or contains only hidden entries and <c>lost+found</c>.</summary>
    public sealed record Empty : DataDirectory;

    /// <summary>
    /// The directory cannot be read, for example because of its owner, an I/O error or a hanging disk.
    /// </summary>
    public sealed record Unreadable(string Detail) : DataDirectory;

    /// <summary>The directory is not empty, but has no readable <c>global/pg_control</c> of its own.</summary>
    public sealed record Foreign(string Detail) : DataDirectory;

    /// <summary>The directory holds a PostgreSQL cluster.</summary>
    /// <param name="SystemIdentifier">The system identifier in decimal.</param>
    /// <param name="State">The cluster state in <c>global/pg_control</c>.</param>
    /// <param name="Checkpoint">The position of the latest checkpoint record.</param>
    /// <param name="HasStandbySignal">
    /// Whether <c>standby.signal</c> exists, so that the server will start as a standby.
    /// </param>
    /// <param name="HasBackupLabel">Whether the directory is a base backup that was never started.</param>
    /// <param name="IsUnfinished">Whether the agent's marker file shows that the directory is incomplete.</param>
    /// <param name="Identity">The device and inode of the directory; the default if unknown.</param>
    public sealed record Initialized(
        string SystemIdentifier,
        ControlState State,
        WalPosition Checkpoint,
        bool HasStandbySignal,
        bool HasBackupLabel,
        bool IsUnfinished,
        FileIdentity Identity = default
    ) : DataDirectory
    {
        /// <summary>Whether a rewind was interrupted. A server must not be started from such a directory.</summary>
        public bool IsDamaged { get; init; }

        /// <summary>
        /// Identifies this copy of the data. The ID survives a reboot or a remount, but differs in a copied or restored
        /// directory. Empty if unknown.
        /// </summary>
        public string CopyId { get; init; } = "";

        /// <summary>
        /// The end of the WAL in <c>pg_wal</c> on the newest timeline, including an incomplete last record. Null unless
        /// the WAL was read while no server was running; <see cref="WalPosition.Unknown"/> if there is no readable WAL.
        /// For a restored backup without WAL, it is the position of the backup's checkpoint.
        /// </summary>
        public WalPosition? WalEnd { get; init; }

        /// <summary>
        /// The WAL of a primary that needs crash recovery; null for any other server, or if the WAL cannot be read.
        /// The value is final only if <see cref="WalEnd"/> is set too. It is also present, as an estimate, while a
        /// postmaster recovers from the crash of one of its children.
        /// </summary>
        public CrashedWal? CrashedWal { get; init; }

        /// <summary>Whether the server last ran as a primary, and is not set up to start in recovery.</summary>
        public bool WasPrimary =>
            !StartsInRecovery && State is not (ControlState.ShutDownInRecovery or ControlState.InArchiveRecovery);

        /// <summary>Whether the directory belongs to a primary that has not shut down cleanly.</summary>
        public bool IsCrashedPrimary =>
            !StartsInRecovery
            && State is ControlState.InProduction or ControlState.ShuttingDown or ControlState.InCrashRecovery;

        private bool StartsInRecovery => HasStandbySignal || HasBackupLabel;
    }
}
