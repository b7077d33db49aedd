using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Postgres.Provisioning.Directories;

/// <summary>Keeps the logs that a stopped server has in its data directory across a rewind or a rebuild.</summary>
/// <remarks>
/// The files wait in <c>NAME.haagent-server-logs</c>, where they also survive a crash of the agent. They are moved and
/// not linked, because pg_rewind overwrites a file in place. A failure is logged, and the repair continues.
/// </remarks>
internal sealed class ServerLogs(ServerSettings context)
{
    private const string DefaultDirectory = "log";

    private static readonly EnumerationOptions RegularFiles = new()
    {
        RecurseSubdirectories = true,
        AttributesToSkip = FileAttributes.ReparsePoint,
    };

    private string Aside => SidecarFile.GetPath(context.Options, "server-logs");

    /// <summary>Moves the logs out of the data directory.</summary>
    public void MoveAside() => Run("keeping the server's logs", () =>
        {
            var data = UnixFileSystem.GetRealPath(context.DataDirectory) ?? context.DataDirectory;
            foreach (var file in Find(data).OrderByDescending(file => file.LastWriteTimeUtc).ToList())
            {
                var target = Path.Join(Aside, Path.GetRelativePath(data, file.FullName));
                var directory = Path.GetDirectoryName(target)!;
                UnixFileSystem.CreatePrivateDirectories(directory);
                RequireRoom(file, directory);

                // An interrupted repair has left a file of this name. Either of the two may be the one that matters.
                file.MoveTo(File.Exists(target) ? $"{target}.{file.LastWriteTimeUtc.Ticks}" : target, overwrite: true);
            }
        });

    /// <summary>Moves the logs back. They replace the files of the same name that came from another member.</summary>
    public void MoveBack() => Run($"moving the server's logs back from {Aside}", () =>
        {
            if (!Directory.Exists(Aside))
            {
                return;
            }

            var mode = File.GetUnixFileMode(context.DataDirectory);
            foreach (var file in Directory.GetFiles(Aside, "*", RegularFiles))
            {
                var target = Path.Join(context.DataDirectory, Path.GetRelativePath(Aside, file));
                Directory.CreateDirectory(Path.GetDirectoryName(target)!, mode);
                File.Move(file, target, overwrite: true);
            }

            // Only empty directories are left. Remove the deepest first.
            foreach (
                var directory in Directory
                    .GetDirectories(Aside, "*", RegularFiles)
                    .Append(Aside)
                    .OrderDescending(StringComparer.Ordinal)
            )
            {
                Directory.Delete(directory);
            }
        });

    /// <summary>The default directory is included, because it has the logs from before a change.</summary>
    private IEnumerable<FileInfo> Find(string data)
    {
        var settings = context.ReadConfFiles();
        var prefix = (settings.FindEffective("log_filename")?.Value ?? "postgresql-").Split('%')[0];
        string[] directories = [settings.FindEffective("log_directory")?.Value ?? DefaultDirectory, DefaultDirectory];
        return directories
            .Select(directory => UnixFileSystem.GetRealPath(Path.Combine(data, directory)))
            .OfType<string>()
            .Where(directory => Directory.Exists(directory) && UnixFileSystem.IsWithin(directory, data))
            .SelectMany(directory =>
                IsUsedByServer(Path.GetRelativePath(data, directory))
                    ? new DirectoryInfo(directory).EnumerateFiles().Where(file => HasLogName(file.Name, prefix))
                    : new DirectoryInfo(directory).EnumerateFiles("*", RegularFiles)
            )
            .Where(file => file.Extension != ".conf" && file.Name != "patroni.dynamic.json")
            .DistinctBy(file => file.FullName);
    }

    private static bool IsUsedByServer(string relativePath) =>
        relativePath.Split('/')[0] switch
        {
            "." or "base" or "global" => true,
            var name => name.StartsWith("pg_", StringComparison.Ordinal)
                && (!name.StartsWith("pg_log", StringComparison.Ordinal) || name == "pg_logical"),
        };

    /// <summary>None of the server's other files there has such an extension, or a hyphen in its name.</summary>
    private static bool HasLogName(string name, string prefix) =>
        name.Split('.').Skip(1).Any(extension => extension is "log" or "csv" or "json")
        || (prefix.Contains('-', StringComparison.Ordinal) && name.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>A move to another file system, which may be a small <c>/run</c>, must not fill it.</summary>
    private static void RequireRoom(FileInfo file, string directory)
    {
        var isCopy = UnixFileSystem.GetIdentity(directory).Device != UnixFileSystem.GetIdentity(file.FullName).Device;
        var disk = new DriveInfo(directory);
        if (isCopy && disk.AvailableFreeSpace - file.Length < disk.TotalSize / 10)
        {
            throw new IOException($"{directory} has no room for {file.Name} and the older files");
        }
    }

    private void Run(string step, Action action)
    {
        try
        {
            action();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            PgLog.StepFailed(context.Log, step, e.Message);
        }
    }
}
