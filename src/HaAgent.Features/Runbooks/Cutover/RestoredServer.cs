using HaAgent.Features.Runbooks.Backup;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Wal.Files;

namespace HaAgent.Features.Runbooks.Cutover;

/// <summary>Recovers a restored backup as a <see cref="PrivateServer"/>.</summary>
/// <remarks>A failure is a <see cref="StepFailedException"/>.</remarks>
internal sealed class RestoredServer(ServerSettings context, BackupTool tool, PrivateServer server)
{
    /// <summary>The name under which <c>postgresql.auto.conf</c> is kept from taking effect.</summary>
    public const string SavedAutoConf = "postgresql.auto.conf.restored";

    private static readonly string[] IncompleteBackupMessages =
    [
        "could not locate required checkpoint record",
        "could not find redo location",
        "WAL ends before end of online backup",
    ];

    /// <summary>Undoes the restriction of <see cref="Isolate"/>.</summary>
    public static void PermitLinks(string data)
    {
        if (Directory.Exists(GetLinks(data)))
        {
            File.SetUnixFileMode(GetLinks(data), File.GetUnixFileMode(data));
        }
    }

    /// <summary>Makes the replay of CREATE TABLESPACE fail. See <see cref="LaterTablespaces"/>.</summary>
    public static void ForbidLinks(string data) =>
        File.SetUnixFileMode(GetLinks(data), UnixFileMode.UserRead | UnixFileMode.UserExecute);

    /// <summary>Keeps recovery from using the directories and the settings of this member's own server.</summary>
    /// <param name="permitted">The directories into which links may lead.</param>
    public void Isolate(params IEnumerable<string> permitted)
    {
        // A restored link may still lead to a tablespace or to the WAL of the live server, which the replay would
        // overwrite.
        var roots = permitted.Append(server.Data).Select(UnixFileSystem.GetRealPath).OfType<string>().ToList();
        var paths = Directory
            .GetFileSystemEntries(GetLinks(server.Data))
            .Concat(Directory.GetDirectories(server.Data))
            .Select(UnixFileSystem.GetRealPath);
        if (paths.Any(path => path is null || !roots.Exists(root => UnixFileSystem.IsWithin(path, root))))
        {
            throw new StepFailedException("the restored data has a link that leaves the scratch directory");
        }

        // Both this file and the replay of CREATE TABLESPACE would link to the live location, and overwrite its pages.
        // That record can be replayed even if the backup has the tablespace, so no new link is permitted at all.
        File.Delete(Path.Join(server.Data, "tablespace_map"));
        ForbidLinks(server.Data);

        // PostgreSQL reads this file last, so it would override the settings that isolate the server.
        var autoConf = PostgresConfFile.GetAutoConfPath(server.Data);
        if (File.Exists(autoConf))
        {
            File.Move(autoConf, Path.Join(server.Data, SavedAutoConf), overwrite: true);
        }
    }

    /// <summary>Writes the signal file, and returns the parameters for the recovery.</summary>
    public Dictionary<string, string> Prepare(RestoreTarget target)
    {
        // Only a standby waits at the end of the archive.
        File.Delete(Path.Join(server.Data, DataDirectoryReader.StandbySignal));
        File.Delete(Path.Join(server.Data, "recovery.signal"));
        File.WriteAllText(
            Path.Join(server.Data, target.End ? DataDirectoryReader.StandbySignal : "recovery.signal"),
            ""
        );
        var values = server.GetNeededParameters();

        // Another backup tool may have written its own restore_command into the restored data.
        var command = tool.GetWalCommand(server.Data)
            ?? ConfReader.Read(Path.Join(server.Data, SavedAutoConf)).FindEffective("restore_command")?.Value
            ?? context.FindRestoreCommand();
        values["restore_command"] = string.IsNullOrEmpty(command) ? "" : LaterTablespaces.CommandPrefix + command;
        values["recovery_target_timeline"] = ChooseTimeline(target.Timeline);
        var (name, value) = target switch
        {
            { Time: { } time } => ("recovery_target_time", IsoTime.FormatWithSpace(time)),
            { Lsn: { } lsn } => ("recovery_target_lsn", $"{new Lsn(lsn)}"),
            _ => ("recovery_target_name", target.Name ?? ""),
        };
        values[name] = value;

        // Replayed WAL is in the archive already, and only takes up space.
        values["archive_mode"] = values
            .GetValueOrDefault("archive_mode", "off")
            .Replace("always", "on", StringComparison.OrdinalIgnoreCase);
        values["wal_recycle"] = "off";
        values["wal_keep_size"] = "0";
        return values;
    }

    /// <summary>Returns the WAL segment in which the backup begins, or null if it has no label.</summary>
    public string? FindFirstSegment()
    {
        var label = Path.Join(server.Data, DataDirectoryReader.BackupLabel);
        return File.Exists(label)
            ? File.ReadAllText(label).Split([' ', ')']).FirstOrDefault(WalSegment.IsSegmentName)
            : null;
    }

    /// <summary>Returns the failure for a server that has exited, with the cause that its log shows.</summary>
    /// <param name="missedTarget">The cause and the remedy if the WAL has ended too early.</param>
    public StepFailedException DescribeExit(string missedTarget)
    {
        const string IncompleteBackup = "WAL that the backup needs is missing or damaged; use another backup";
        var cause = server.Log switch
        {
            var log when log.Contains("Tablespace/CREATE", StringComparison.Ordinal) =>
                "the creation of a tablespace cannot be replayed; choose an earlier target, or a later backup",
            var log when log.Contains("could not restore file", StringComparison.Ordinal) =>
                "the WAL archive cannot be read; if the file in the log is damaged, only a target before it can be restored",
            var log when log.Contains("recovery ended before", StringComparison.Ordinal) => IsBackupUnfinished(log)
                ? IncompleteBackup
                : missedTarget,
            var log when IncompleteBackupMessages.Any(log.Contains) => IncompleteBackup,
            _ => "the restored server does not start",
        };
        var lines = server.Log.Split('\n').Where(line => !line.Contains("restored log file", StringComparison.Ordinal));
        return new(cause, CredentialMask.MaskCredentials(LogExcerpt.Quote(lines)));

        // PostgreSQL reports a missed target first, even if no target could be reached. It logs both lines since 17.
        static bool IsBackupUnfinished(string log) =>
            log.Contains("starting backup recovery", StringComparison.Ordinal)
            && !log.Contains("completed backup recovery", StringComparison.Ordinal);
    }

    private static string GetLinks(string data) => Path.Join(data, "pg_tblspc");

    /// <summary>A numeric recovery_target_timeline needs a history file, which may predate the archive.</summary>
    private string ChooseTimeline(uint timeline)
    {
        // The first start renames the file to backup_label.old.
        var label = Directory.GetFiles(server.Data, "backup_label*").Min();
        return timeline switch
        {
            0 => "latest",
            _ when label is not null && File.ReadLines(label).Contains($"START TIMELINE: {timeline}") => "current",
            _ => $"{timeline}",
        };
    }
}
