using HaAgent.Model.Server;
using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Configuration.Settings;

namespace HaAgent.Postgres.Server.Control;

/// <summary>
/// Determines the state of the data directory. Performs blocking I/O, so the agent's event loop must not call this
/// class.
/// </summary>
internal sealed class DataDirectoryReader(
    PostgresOptions options,
    CreationMarker creationMarker,
    RewindMarker rewindMarker
)
{
    public const string StandbySignal = "standby.signal";
    public const string BackupLabel = "backup_label";

    private const int MaxReportedNames = 5;

    public DataDirectory Read()
    {
        var path = options.DataDirectory;
        try
        {
            // The marker decides whether the files may be deleted.
            if (creationMarker.FindNewerVersion() is { } newer)
            {
                return new DataDirectory.Unreadable(newer.Message);
            }

            if (!UnixFileSystem.Exists(path))
            {
                return new DataDirectory.Empty();
            }

            if (File.Exists(path))
            {
                return new DataDirectory.Foreign($"{path} is not a directory");
            }

            if (UnixFileSystem.Stat(path)?.Owner is { } owner && owner != UnixFileSystem.CurrentUserId)
            {
                return new DataDirectory.Unreadable(
                    $"{path} belongs to user id {owner}, not to the agent's user ({UnixFileSystem.CurrentUserId})"
                );
            }

            return UnixFileSystem.Exists(Path.Combine(path, PgControlFile.RelativePath))
                ? ReadInitialized(path)
                : ReadWithoutControlFile(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return new DataDirectory.Unreadable(e.Message);
        }
    }

    /// <summary>Returns whether the directory is a base backup whose recovery has not begun.</summary>
    /// <exception cref="IOException">The label or the control file cannot be read.</exception>
    public static bool IsBaseBackup(string path)
    {
        try
        {
            return UnixFileSystem.Exists(Path.Combine(path, BackupLabel)) && !IsSourceOfExclusiveBackup(path);
        }
        catch (FileNotFoundException)
        {
            return false; // The server has just removed or renamed the label.
        }
    }

    /// <summary>
    /// Before version 15, <c>pg_start_backup</c> puts the label into the primary's own directory, where a crash leaves
    /// it. Unlike a copy, that directory has a control file that a server has written since its creation.
    /// </summary>
    private static bool IsSourceOfExclusiveBackup(string path)
    {
        var label = File.ReadAllLines(Path.Combine(path, BackupLabel));
        if (!label.Contains("BACKUP METHOD: pg_start_backup") || Directory.EnumerateFiles(path, "*.signal").Any())
        {
            return false;
        }

        var createdAt = UnixFileSystem.GetBirthUnixSeconds(Path.Combine(path, PgControlFile.RelativePath));
        return PgControlFile.Read(path).UpdatedAtUnixSeconds > createdAt;
    }

    private DataDirectory ReadInitialized(string path)
    {
        try
        {
            var control = PgControlFile.Read(path);
            return new DataDirectory.Initialized(
                control.SystemIdentifier,
                control.State,
                control.Checkpoint,
                HasStandbySignal: UnixFileSystem.Exists(Path.Combine(path, StandbySignal)),
                HasBackupLabel: IsBaseBackup(path),
                IsUnfinished: creationMarker.Exists,
                UnixFileSystem.GetIdentity(path)
            )
            {
                IsDamaged = rewindMarker.Exists,
                CopyId = UnixFileSystem.GetPersistentId(Path.Combine(path, PgControlFile.RelativePath)),
            };
        }
        catch (ControlFileException e)
        {
            return new DataDirectory.Foreign(e.Message);
        }
    }

    private DataDirectory ReadWithoutControlFile(string path)
    {
        // If the creation marker exists, the agent began to create the directory, but the control file has not been
        // written. The directory counts as empty: it contains no usable data, and the next creation clears it.
        if (creationMarker.Exists)
        {
            return new DataDirectory.Empty();
        }

        var visibleNames = Directory
            .EnumerateFileSystemEntries(path)
            .Select(entry => Path.GetFileName(entry)!)
            .Where(name => !name.StartsWith('.') && name != "lost+found")
            .Take(MaxReportedNames)
            .ToList();
        return visibleNames.Count == 0
            ? new DataDirectory.Empty()
            : new DataDirectory.Foreign(
                $"{path} has no {PgControlFile.RelativePath} but is not empty: {string.Join(", ", visibleNames)}"
            );
    }
}
