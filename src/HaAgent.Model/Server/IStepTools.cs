using HaAgent.Model.Operations;

namespace HaAgent.Model.Server;

/// <summary>The local server, its files and its backups, for one step of an operation.</summary>
/// <remarks>A failure is a <see cref="StepFailedException"/>.</remarks>
public interface IStepTools
{
    IServerRestarts Restarts { get; }

    IBackups Backups { get; }

    /// <summary>The data of the operation, which must be a restore or an upgrade.</summary>
    ICutoverData Cutover { get; }

    IUpgradeData Upgrade { get; }

    /// <summary>
    /// Commits a write on a new connection, and waits for the synchronous standbys as a client would.
    /// </summary>
    Task CheckCommitAsync(CancellationToken cancellationToken);

    /// <summary>Deletes the data that restores have kept, and returns whether there was any.</summary>
    Task<bool> DiscardKeptDataAsync();

    /// <summary>Saves the detail, the warnings of the programs that have run, and after a failure their logs.</summary>
    /// <returns>The outcome with a reference to the saved text.</returns>
    StepOutcome SaveOutput(StepOutcome outcome);
}

/// <summary>The backup repository and the WAL archive. A failure is a <see cref="StepFailedException"/>.</summary>
public interface IBackups
{
    /// <summary>Whether the tool is known to take a correct incremental backup after a restore.</summary>
    bool DetectsRestores { get; }

    /// <summary>Checks that a backup can be taken.</summary>
    Task CheckAsync(CancellationToken cancellationToken);

    /// <summary>Returns whether only another host can start a backup; null if that could not be checked.</summary>
    Task<bool?> NeedsRepositoryHostAsync(CancellationToken cancellationToken);

    /// <summary>Takes a backup, and checks that the repository lists it.</summary>
    /// <param name="mayExpire">Whether the tool may delete older backups afterward.</param>
    Task CreateAsync(BackupType type, bool mayExpire, CancellationToken cancellationToken);

    /// <summary>Returns whether there is a backup of this generation; null if the tool cannot list backups.</summary>
    Task<bool?> HasBackupAsync(ClusterGeneration generation, CancellationToken cancellationToken);

    /// <summary>Checks that there is a backup to test, and room for it.</summary>
    Task CheckRestoreTestAsync(CancellationToken cancellationToken);

    /// <summary>Restores the latest backup into a scratch directory, and recovers it to the restore point.</summary>
    Task TestRestoreAsync(string restorePoint, CancellationToken cancellationToken);

    /// <summary>Returns whether the last attempt to archive a file has succeeded.</summary>
    Task<bool> IsArchivingAsync(CancellationToken cancellationToken);

    /// <summary>On the primary, creates a restore point and waits until its WAL segment is in the archive.</summary>
    /// <returns>False if the server does not archive.</returns>
    Task<bool> ArchiveWalAsync(string restorePoint, CancellationToken cancellationToken);
}
