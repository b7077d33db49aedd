using HaAgent.Model.Operations;

namespace HaAgent.Features.Runbooks.Backup;

/// <summary>The file system of a repository that this host has mounted.</summary>
/// <param name="BackupBytes">The size of the last full backup in the repository.</param>
internal sealed record RepositoryVolume(string Path, long FreeBytes, long TotalBytes, long BackupBytes)
{
    /// <summary>The next backup is assumed to be larger than the last one by a tenth.</summary>
    private const int GrowthDivisor = 10;

    /// <summary>A tenth of the volume must stay free for WAL.</summary>
    private const int ReserveDivisor = 10;

    /// <summary>Limits that reserve, because a tenth of a large volume is far more than is needed.</summary>
    private const long MaxReservedBytes = 5L << 30;

    /// <summary>Whether another full backup would leave too little room for WAL.</summary>
    public bool IsNearlyFull => FreeBytes < NextBackupBytes + ReservedBytes;

    /// <summary>The WAL that was archived since the last backup. Each enumeration lists the archive.</summary>
    public IEnumerable<FileInfo> RecentWal { get; init; } = [];

    private long NextBackupBytes => BackupBytes + (BackupBytes / GrowthDivisor);

    private long ReservedBytes => Math.Min(TotalBytes / ReserveDivisor, MaxReservedBytes);

    /// <summary>Returns an entry for each repository with a full backup; null for one that is not mounted.</summary>
    /// <param name="onFailure">Called if an entry is null because the path or the free space is unknown.</param>
    public static async Task<List<RepositoryVolume?>> FindAllAsync(
        BackupTool tool,
        BackupInfo[] backups,
        CancellationToken cancellationToken,
        Action? onFailure = null
    )
    {
        var volumes = new List<RepositoryVolume?>();
        foreach (var repository in backups.GroupBy(backup => backup.Stored?.Parent))
        {
            if (repository.LastOrDefault(backup => backup.Type == "full") is not { Stored: { } stored } full)
            {
                continue;
            }

            var root = await tool.FindRepositoryPathAsync(stored.Parent, cancellationToken);

            // The path may be that on another host, so the backup must be visible in it.
            var isMounted = root is not null && Directory.Exists($"{root}/{stored.Parent.Join(full.Label).Path}");
            volumes.Add(isMounted ? Measure(root!, stored, repository.Last().FinishedAt) : null);
            if (root is null || (isMounted && volumes[^1] is null))
            {
                onFailure?.Invoke();
            }
        }

        return volumes;
    }

    /// <summary>Returns whether no volume is nearly full after a backup and the WAL until the following one.</summary>
    /// <returns>Null if that depends on a repository whose free space is unknown.</returns>
    /// <remarks>pgBackRest expires only after a backup has succeeded, so the following one must still fit.</remarks>
    public static bool? HaveRoomForHold(List<RepositoryVolume?> volumes)
    {
        try
        {
            if (volumes.OfType<RepositoryVolume>().Any(volume => volume.AfterHeldBackup().IsNearlyFull))
            {
                return false;
            }

            return volumes is [] || volumes.Contains(null) ? null : true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private RepositoryVolume AfterHeldBackup() =>
        this with
        {
            FreeBytes = FreeBytes - BackupBytes - RecentWal.Sum(file => file.Length),
        };

    private static RepositoryVolume? Measure(string root, StoredBackup full, DateTimeOffset lastBackupAt)
    {
        try
        {
            var drive = new DriveInfo(root);
            var wal =
                from archive in full.Archives ?? []
                where archive.Repository == full.Parent.Repository
                from directory in new DirectoryInfo($"{root}/{archive.Path}").EnumerateDirectories()
                where directory.LastWriteTimeUtc > lastBackupAt
                from file in directory.EnumerateFiles()
                where file.LastWriteTimeUtc > lastBackupAt
                select file;

            // Some network file systems report no size.
            return drive.TotalSize > 0
                ? new(root, drive.AvailableFreeSpace, drive.TotalSize, full.WrittenBytes) { RecentWal = wal }
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
