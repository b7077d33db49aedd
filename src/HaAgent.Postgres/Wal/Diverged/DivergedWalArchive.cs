using System.Text.RegularExpressions;
using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Wal.Files;
using Microsoft.Extensions.Logging;

namespace HaAgent.Postgres.Wal.Diverged;

/// <summary>
/// The directory in which one member keeps diverged WAL, which is local WAL that the leader does not have. A save is
/// the WAL that was copied in one operation. Each save is a subdirectory named <c>TIME_KEY</c>, where KEY is
/// <see cref="DivergedBranch.Key"/>.
/// </summary>
/// <remarks>Methods throw <see cref="IOException"/> and <see cref="UnauthorizedAccessException"/>.</remarks>
internal sealed partial class DivergedWalArchive(string root)
{
    public const string NoLocationMessage =
        "neither the parent of the data directory nor the home directory is a writable "
        + "location for diverged WAL. Set haagent.diverged_wal.dir";

    private const string IncompleteSuffix = ".incomplete";

    public string Root => root;

    /// <summary>
    /// Returns the archive in the configured or default location, or null if no default location is writable.
    /// </summary>
    /// <param name="home">The user's home directory, or null to use the home directory of this process.</param>
    public static DivergedWalArchive? Locate(PostgresOptions options, string? home = null)
    {
        // The port distinguishes clusters on one host that have the same scope in different namespaces.
        var memberDirectoryName = $"{options.Scope}-{options.Name}-{options.Port}".Replace('/', '_');
        if (options.DivergedWal.Directory is { } configured)
        {
            return new DivergedWalArchive(Path.Combine(configured, memberDirectoryName));
        }

        // Prefer a sibling of the data directory. Even if the agent cannot write to the parent directory, an
        // administrator may have created the sibling for the agent.
        var sibling = options.DataDirectory + ".haagent-diverged-wal";
        if (options.IsParentDirectoryWritable || UnixFileSystem.IsDirectoryWritable(sibling))
        {
            return new DivergedWalArchive(sibling);
        }

        // Fall back to the home directory. A directory below /run would be unsuitable, because a reboot empties it.
        home ??= Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        return UnixFileSystem.IsDirectoryWritable(home) && !UnixFileSystem.IsWithin(home, options.DataDirectory)
            ? new DivergedWalArchive(Path.Combine(home, "haagent-diverged-wal", memberDirectoryName))
            : null;
    }

    /// <summary>
    /// Returns the size of a save's WAL segments in bytes. History files and the README do not count against the size
    /// limit.
    /// </summary>
    public static long GetSize(DirectoryInfo save) =>
        save.EnumerateFiles().Where(file => WalSegment.IsSegmentName(file.Name)).Sum(file => file.Length);

    /// <summary>Copies a file with mode 0600 and flushes it to disk.</summary>
    public static async Task CopyAsync(string source, string target, CancellationToken cancellationToken)
    {
        using var input = File.OpenRead(source);
        using var output = UnixFileSystem.CreateFile(target, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        await input.CopyToAsync(output, cancellationToken);
        FlushToDisk(output);
    }

    /// <summary>
    /// Returns the complete saves of the branch whose <see cref="DivergedBranch.Key"/> is <paramref name="key"/>.
    /// </summary>
    public List<DirectoryInfo> Find(string key) =>
        [.. ListSaves().Where(save => save.Name.EndsWith("_" + key, StringComparison.Ordinal))];

    /// <summary>Returns whether the archive is inside one of the directories, with symbolic links resolved.</summary>
    public bool IsInside(params string[] directories)
    {
        var resolved = UnixFileSystem.GetRealPath(UnixFileSystem.FindNearestExistingDirectory(root)) ?? root;
        return directories.Any(directory =>
            UnixFileSystem.IsWithin(resolved, UnixFileSystem.GetRealPath(directory) ?? directory)
        );
    }

    /// <summary>Creates the directory of a new save, which counts as incomplete until <see cref="Commit"/>.</summary>
    /// <returns>The directory's current path, and its path after the commit.</returns>
    public (string Staging, string Final) Begin(string key, DateTimeOffset now)
    {
        var name = $"{now.UtcDateTime:yyyyMMdd'T'HHmmss.fff'Z'}_{key}";
        var final = Path.Combine(root, name);
        UnixFileSystem.CreatePrivateDirectories(final + IncompleteSuffix);
        return (final + IncompleteSuffix, final);
    }

    public void Commit(string staging, string final)
    {
        UnixFileSystem.FsyncDirectory(staging);
        Directory.Move(staging, final);
        UnixFileSystem.FsyncDirectory(root);
        UnixFileSystem.FsyncDirectory(Path.GetDirectoryName(root)!); // the root may be new
    }

    /// <summary>Deletes incomplete saves, expired saves, and the oldest saves beyond the size limit.</summary>
    public void Prune(DivergedWalOptions limits, DateTimeOffset now, ILogger log)
    {
        var total = 0L;
        foreach (var save in ListSaves())
        {
            if (save.Name.EndsWith(IncompleteSuffix, StringComparison.Ordinal))
            {
                Delete(save, "it is incomplete");
                continue;
            }

            if (now.UtcDateTime - save.LastWriteTimeUtc > limits.MaxAge)
            {
                Delete(save, "it is older than haagent.diverged_wal.max_age");
                continue;
            }

            total += GetSize(save);
            if (limits.MaxSize > 0 && total > limits.MaxSize)
            {
                Delete(save, "the saves exceed haagent.diverged_wal.max_size");
            }
        }

        void Delete(DirectoryInfo save, string reason)
        {
            save.Delete(recursive: true);
            DivergedWalLog.Deleted(log, save.FullName, reason);
        }
    }

    private static void FlushToDisk(FileStream file) => file.Flush(flushToDisk: true);

    /// <summary>
    /// Returns the saves, newest first. Entries that are not named like a save belong to the operator and are never
    /// touched.
    /// </summary>
    private List<DirectoryInfo> ListSaves()
    {
        if (!Directory.Exists(root))
        {
            return [];
        }

        return
        [
            .. new DirectoryInfo(root)
                .EnumerateDirectories()
                .Where(entry => entry.LinkTarget is null && SaveNamePattern().IsMatch(entry.Name))
                .OrderByDescending(entry => entry.LastWriteTimeUtc),
        ];
    }

    [GeneratedRegex(@"^\d{8}T\d{6}\.\d{3}Z_tl\d+_([0-9A-F]+-[0-9A-F]+|unknown)(\.incomplete)?$")]
    private static partial Regex SaveNamePattern();
}
