using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Configuration.Versions;
using HaAgent.Postgres.Server.Processes;

namespace HaAgent.Postgres.Provisioning.Directories;

/// <summary>An external directory to which <c>pg_wal</c> or a link in <c>pg_tblspc</c> points.</summary>
/// <remarks>
/// The directory may contain files of other servers. Clusters of different major versions can share a tablespace
/// directory, each with its own subdirectory such as <c>PG_15_202209061</c>. This is normal after an upgrade.
/// </remarks>
/// <param name="Link">The symbolic link in the data directory.</param>
/// <param name="Target">The link's target, with all symbolic links resolved.</param>
/// <param name="Prefix">The name prefix of this server's entries. Empty if all entries belong to this server.</param>
internal readonly record struct LinkedDirectory(string Link, string Target, string Prefix)
{
    /// <summary>
    /// Returns the linked directories that exist. Tablespaces are omitted if <c>PG_VERSION</c> is missing, because
    /// their files cannot then be attributed to this server.
    /// </summary>
    public static List<LinkedDirectory> FindAll(string dataDirectory)
    {
        var links = new List<(string Path, string Prefix)> { (Path.Combine(dataDirectory, "pg_wal"), "") };
        var tablespaces = Path.Combine(dataDirectory, "pg_tblspc");
        if (GetTablespacePrefix(dataDirectory) is { } prefix && Directory.Exists(tablespaces))
        {
            links.AddRange(Directory.EnumerateFileSystemEntries(tablespaces).Select(path => (path, prefix)));
        }

        return
        [
            .. links
                .Where(link => new DirectoryInfo(link.Path) is { Exists: true, LinkTarget: not null })
                .Select(link => new LinkedDirectory(
                    link.Path,
                    UnixFileSystem.GetRealPath(link.Path) ?? "",
                    link.Prefix
                ))
                .Where(linked => linked.Target.Length > 0),
        ];
    }

    /// <summary>
    /// Returns the prefix of this server's subdirectory in a tablespace, or null if <c>PG_VERSION</c> cannot be read.
    /// </summary>
    public static string? GetTablespacePrefix(string dataDirectory) =>
        PostgresVersion.OfDataDirectory(dataDirectory) is { IsKnown: true } version ? $"PG_{version.Major}_" : null;

    /// <summary>Returns the entries that belong to this server.</summary>
    public IEnumerable<FileSystemInfo> GetOwnEntries()
    {
        var prefix = Prefix;
        return new DirectoryInfo(Target)
            .EnumerateFileSystemInfos()
            .Where(entry => entry.Name != "lost+found" && entry.Name.StartsWith(prefix, StringComparison.Ordinal));
    }

    /// <summary>Returns the entries of a tablespace directory that do not belong to this server.</summary>
    public IEnumerable<string> GetForeignEntries() =>
        Prefix.Length == 0
            ? []
            : Directory.EnumerateFileSystemEntries(Target).Except(GetOwnEntries().Select(entry => entry.FullName));

    /// <summary>
    /// Returns the data directory of another running server on this host that uses the same files, or null if there is
    /// no such server.
    /// </summary>
    /// <remarks>
    /// A copied data directory has the same links as the original. PostgreSQL does not detect the shared targets, so
    /// the two servers would corrupt each other's files.
    /// </remarks>
    public string? FindOtherServer(string ownDataDirectory)
    {
        var linkedDirectory = this;
        var ownRealPath = UnixFileSystem.GetRealPath(ownDataDirectory);
        return ProcScan
            .FindDataDirectories()
            .Find(other => other != ownRealPath && FindAll(other).Exists(linkedDirectory.Overlaps));
    }

    private bool Overlaps(LinkedDirectory other) =>
        Target == other.Target
        && (
            Prefix.StartsWith(other.Prefix, StringComparison.Ordinal)
            || other.Prefix.StartsWith(Prefix, StringComparison.Ordinal)
        );
}
