using HaAgent.Model.Formats;
using HaAgent.Platform.FileSystem;

namespace HaAgent.Features.Runbooks.Cutover;

/// <summary>Locates the directories in which a <see cref="DataExchange"/> keeps the old and the new data.</summary>
/// <remarks>
/// A rename cannot leave a mount. So each location (the data directory, a separate WAL directory, a tablespace) has its
/// own work directory for each generation, next to the location or else inside it.
/// </remarks>
internal static class WorkDirectories
{
    /// <summary>pg_basebackup and pgBackRest skip the names that begin with <c>pgsql_tmp</c>.</summary>
    public const string InnerName = "pgsql_tmp.haagent-work";

    private const string SiblingSuffix = ".haagent-work";

    /// <summary>pg_rewind skips such names only below the top level, so the directories within need one too.</summary>
    private const string InnerGenerationPrefix = "pgsql_tmp.";

    /// <summary>Returns the work directory of a generation for a location. It need not exist.</summary>
    public static string GetPath(string location, long generation)
    {
        var parent = GetWorkParent(location);
        var prefix = Path.GetFileName(parent) == InnerName ? InnerGenerationPrefix : "";
        return Path.Join(parent, $"{prefix}{generation}");
    }

    /// <summary>Returns the generations that have a work directory on this member.</summary>
    public static IEnumerable<long> FindGenerations(string dataDirectory) =>
        from path in DataFiles.ListEntries(GetWorkParent(dataDirectory))
        let name = Path.GetFileName(path).Replace(InnerGenerationPrefix, "", StringComparison.Ordinal)
        let number = ValueParsers.ParseInteger(name)
        where number is not null
        select number.Value;

    /// <summary>
    /// Returns the file <c>version</c> of a work directory if it names a later version; otherwise null.
    /// </summary>
    public static NewerRecord? FindNewerVersion(string dataDirectory, long generation)
    {
        var file = Path.Join(GetPath(dataDirectory, generation), "version");
        return File.Exists(file) ? FormatVersion.Check(File.ReadAllText(file), file) : null;
    }

    /// <summary>Returns the location for whose work directory the link was made; null for any other link.</summary>
    public static string? FindLocation(string link) =>
        FindLocationOfWork(Path.GetDirectoryName(new FileInfo(link).LinkTarget));

    /// <summary>Returns the location that a work directory belongs to; null for any other path.</summary>
    public static string? FindLocationOfWork(string? work) =>
        Path.GetDirectoryName(work) switch
        {
            { } parent when Path.GetFileName(parent) == InnerName => Path.GetDirectoryName(parent),
            { } parent when parent.EndsWith(SiblingSuffix, StringComparison.Ordinal) => parent[..^SiblingSuffix.Length],
            _ => null,
        };

    /// <summary>Returns a directory on the same mount, which is outside the location if that is possible.</summary>
    /// <remarks>A rewind or a reinitialization can remove what is inside the location.</remarks>
    private static string GetWorkParent(string location)
    {
        var inner = Path.Join(location, InnerName);
        var parent = UnixFileSystem.FindNearestExistingDirectory(Path.GetDirectoryName(location)!);
        var canBeOutside = UnixFileSystem.IsDirectoryWritable(parent) && !MountPoints.Contains(location);
        var sibling = location + SiblingSuffix;

        // Never use a directory that another user controls. An existing inner directory stays in use, so that the
        // choice does not change during an exchange.
        var isTaken = Path.Exists(sibling) && !PrivateDirectory.IsOwn(sibling);
        return canBeOutside && !isTaken && !Directory.Exists(inner) ? sibling : inner;
    }
}
