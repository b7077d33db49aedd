using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Wal.Files;

namespace HaAgent.Postgres.Server.Monitoring;

/// <summary>Determines where the WAL of a stopped or crashed server ends. Performs blocking I/O.</summary>
internal sealed class WalEndInspector(ServerClient context, ChildCrashDetector childCrashes)
{
    /// <summary>Counting delays the handover, and more files than this would not change any decision.</summary>
    private const int MaxCountedFiles = 5 * CrashedWal.FilesPerSecond;

    private static readonly TimeSpan MaxCountTime = TimeSpan.FromMilliseconds(500);

    private (Lsn Redo, int Files)? _lastCount;

    public bool NeedsWalEnd(ServerProcess process) => process is ServerProcess.None || childCrashes.HasCrashed(process);

    /// <summary>Removes the end of the WAL, which is outdated once a server has started or exited.</summary>
    public static DataDirectory WithoutWalEnd(DataDirectory directory) =>
        directory is DataDirectory.Initialized initialized
            ? initialized with
            {
                WalEnd = null,
                CrashedWal = null,
            }
            : directory;

    /// <summary>Adds the end of the WAL to a reading of the directory, if <see cref="NeedsWalEnd"/>.</summary>
    /// <returns><see cref="DataDirectory.Foreign"/> if the control file does not belong to the WAL.</returns>
    public DataDirectory AddWalEnd(DataDirectory directory, ServerProcess process)
    {
        var isStopped = process is ServerProcess.None;
        if (directory is not DataDirectory.Initialized initialized || !NeedsWalEnd(process))
        {
            return directory;
        }

        var walEnd = isStopped ? ReadStoppedWalEnd(initialized) : (WalPosition?)null;
        if (walEnd is { } end && IsControlFileAhead(initialized, end))
        {
            return new DataDirectory.Foreign(
                $"the checkpoint in pg_control, {initialized.Checkpoint.Lsn}, lies beyond the end of the WAL, {end.Lsn}"
            );
        }

        return initialized with
        {
            WalEnd = walEnd,
            CrashedWal = initialized.IsCrashedPrimary ? ReadCrashedWal(initialized.SystemIdentifier) : null,
        };
    }

    /// <summary>Returns whether the control file belongs to a later state than the other files.</summary>
    /// <remarks>
    /// PostgreSQL writes only that file by its absolute path. A server whose directory was covered by a mount therefore
    /// overwrites the file of the mounted data, whose next recovery would silently skip the WAL in between.
    /// </remarks>
    private static bool IsControlFileAhead(DataDirectory.Initialized directory, WalPosition walEnd) =>
        !directory.HasBackupLabel
        && walEnd.Lsn.IsKnown
        && walEnd.Timeline <= directory.Checkpoint.Timeline
        && walEnd.Lsn < directory.Checkpoint.Lsn;

    private WalPosition ReadStoppedWalEnd(DataDirectory.Initialized directory)
    {
        // A backup tool may leave pg_wal empty, and rely on the archive. Such a backup ends at its checkpoint.
        var end = WalEndReader.Read(context.DataDirectory, directory.SystemIdentifier);
        return directory.HasBackupLabel && !end.Lsn.IsKnown ? directory.Checkpoint : end;
    }

    /// <summary>Counts once for each crash, because the directory is polled until the server is back.</summary>
    private int CountDataFiles(Lsn redo)
    {
        if (_lastCount?.Redo != redo)
        {
            _lastCount = (redo, RelationFiles.Count(context.DataDirectory, MaxCountedFiles, MaxCountTime));
        }

        return _lastCount.Value.Files;
    }

    private CrashedWal? ReadCrashedWal(string systemIdentifier)
    {
        // A handover relies on this result. If the WAL format has changed, a wrong result could lose commits.
        if (context.Binary.LastVersion.IsUntested)
        {
            return null;
        }

        try
        {
            var redo = PgControlFile.Read(context.DataDirectory).Redo;
            var wal = CrashedWalReader.Read(context.DataDirectory, systemIdentifier, redo);
            return wal is null
                ? null
                : wal with
                {
                    Slots = new SlotFiles(context.DataDirectory).ListPersistent(),
                    DataFiles = CountDataFiles(redo),
                };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null; // The server then recovers in place, and PostgreSQL reports the error.
        }
    }
}
