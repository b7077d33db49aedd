using System.Globalization;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Postgres.Provisioning.Directories;

/// <summary>The former contents of the data directory, in <c>NAME.replaced-TIME</c> next to that directory.</summary>
/// <param name="Location">The directory. A marker file in it holds the other two values, one per line.</param>
/// <param name="ReplacementSystem">The system identifier of the data that may replace this copy.</param>
/// <param name="Linked">The directories that hold the copy's WAL and tablespaces.</param>
internal sealed record KeptCopy(string Location, string ReplacementSystem, string[] Linked)
{
    private const string Infix = ".replaced-";
    private const string MarkerName = "haagent.replaced";
    private const long MinReservedBytes = 256L << 20;
    private const long MaxReservedBytes = 20L << 30;

    /// <summary>False after an interrupted move or deletion. <c>global</c> arrives last and is deleted first.</summary>
    public bool IsComplete => Directory.Exists(Path.Join(Location, "global"));

    /// <summary>The marker, if a later version has written it. The other values are then unknown.</summary>
    public NewerRecord? Newer { get; private init; }

    public bool IsOnFullDisk => Linked.Append(Location).Where(Directory.Exists).Any(path => GetRoom(path) < 0);

    /// <summary>Returns the copies of this member, the oldest first.</summary>
    public static List<KeptCopy> FindAll(string dataDirectory)
    {
        var real = UnixFileSystem.GetRealPath(dataDirectory) ?? dataDirectory;
        var parent = Path.GetDirectoryName(real)!;
        var locations = UnixFileSystem.IsReadable(parent)
            ? Directory.GetDirectories(parent, $"{Path.GetFileName(real)}{Infix}*")
            : [];
        return [.. locations.Order(StringComparer.Ordinal).Select(Read).OfType<KeptCopy>()];
    }

    /// <summary>Moves the stopped server's files aside, and leaves its directories empty.</summary>
    /// <exception cref="IOException">There is no room for a second copy, or the files cannot be renamed.</exception>
    public static void Create(ServerStorage context, List<LinkedDirectory> linked, string replacementSystem)
    {
        var unused = UnusedData.Verify(context, context.DataDirectory);
        var real = UnixFileSystem.GetRealPath(context.DataDirectory) ?? context.DataDirectory;
        RequireRoom([new(context.DataDirectory, real, Prefix: ""), .. linked]);

        // The operator may have put an earlier copy back.
        unused.Delete(Path.Join(real, MarkerName));
        var time = context.Clock.GetUtcNow().ToString("yyyyMMdd'T'HHmmss.fff'Z'", CultureInfo.InvariantCulture);
        var suffix = Infix + time;
        var copy = new KeptCopy(real + suffix, replacementSystem, [.. linked.Select(each => each.Target + suffix)]);
        UnixFileSystem.CreatePrivateDirectories(copy.Location);
        try
        {
            var marker = string.Join('\n', copy.Linked.Prepend(replacementSystem)) + "\n";
            AtomicFile.Write(Path.Join(copy.Location, MarkerName), marker);
            new DataDirectoryMover(context, suffix).MoveContentsAside(real, linked);
        }
        catch when (!copy.IsComplete)
        {
            unused.Delete(copy.Linked.Append(copy.Location));
            throw;
        }
    }

    /// <exception cref="IOException">The files are in use, or the deletion has failed.</exception>
    public void Delete(ServerStorage context, string reason)
    {
        if (Array.Find(Linked, path => UnusedData.Uses(context.DataDirectory, path)) is { } used)
        {
            throw new IOException($"{context.DataDirectory} has a link to {used}");
        }

        // The marker goes last, so that the next attempt finds what an interruption has left.
        var entries = Directory.GetFileSystemEntries(Location).Except([Path.Join(Location, MarkerName)]);
        UnusedData
            .Verify(context, [Location, .. Linked])
            .Delete([Path.Join(Location, "global"), .. Linked, .. entries, Location]);
        PgLog.Removed(context.Log, Location, reason);
    }

    private static KeptCopy? Read(string location)
    {
        // Another user may be able to write to the parent, and must not choose what the agent deletes.
        var marker = Path.Join(location, MarkerName);
        var isOwn =
            new DirectoryInfo(location).LinkTarget is null
            && UnixFileSystem.Stat(location)?.Owner == UnixFileSystem.CurrentUserId;
        if (!isOwn || !File.Exists(marker) || File.ReadAllLines(marker) is not [var system, .. var linked])
        {
            return null;
        }

        if (FormatVersion.Check(system, marker) is { } newer)
        {
            return new(location, ReplacementSystem: "", Linked: []) { Newer = newer };
        }

        var suffix = location[location.LastIndexOf(Infix, StringComparison.Ordinal)..];
        return new(location, system, Array.FindAll(linked, path => path.EndsWith(suffix, StringComparison.Ordinal)));
    }

    /// <summary>Assumes that the replacement is as large as the data.</summary>
    private static void RequireRoom(List<LinkedDirectory> directories)
    {
        foreach (var volume in directories.GroupBy(directory => UnixFileSystem.GetIdentity(directory.Target).Device))
        {
            var path = volume.First().Target;
            var size = volume.Sum(directory => UnixFileSystem.GetTreeSize(directory.Target));
            if (size > GetRoom(path))
            {
                throw new IOException(
                    $"the file system of {path} has no room for another {Quantities.FormatBytes(size)}"
                );
            }
        }
    }

    /// <summary>Returns the free bytes beyond a reserve of 5%, which may be a negative number.</summary>
    private static long GetRoom(string path)
    {
        var disk = new DriveInfo(path);
        return disk.AvailableFreeSpace - Math.Clamp(disk.TotalSize / 20, MinReservedBytes, MaxReservedBytes);
    }
}
