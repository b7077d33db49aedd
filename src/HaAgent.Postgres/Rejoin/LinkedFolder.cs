using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>A directory outside the data directory that <c>pg_wal</c> or a tablespace links to.</summary>
/// <remarks>
/// The directory may contain files of other servers. Clusters of different major versions can share a tablespace
/// directory, each with its own subdirectory such as <c>PG_15_202209061</c>. This is normal after an upgrade.
/// </remarks>
/// <param name="Link">The symbolic link in the data directory.</param>
/// <param name="Folder">The link's target, with all symbolic links resolved.</param>
/// <param name="Prefix">The name prefix of this server's entries. Empty if all entries belong to this server.</param>
internal readonly record struct LinkedFolder(string Link, string Folder, string Prefix)
{
    /// <summary>
    /// Returns the linked directories that exist. Tablespaces are omitted if <c>PG_VERSION</c> is missing, because
    /// their files cannot then be attributed to this server.
    /// </summary>
    public static List<LinkedFolder> Of(string dataDirectory)
    {
        var links = new List<(string Path, string Prefix)> { (Path.Combine(dataDirectory, "pg_wal"), "") };
        var tablespaces = Path.Combine(dataDirectory, "pg_tblspc");
        if (PrefixOf(dataDirectory) is { } prefix && Directory.Exists(tablespaces))
        {
            links.AddRange(Directory.EnumerateFileSystemEntries(tablespaces).Select(path => (path, prefix)));
        }

        return
        [
            .. links
                .Where(link => new DirectoryInfo(link.Path) is { Exists: true, LinkTarget: not null })
                .Select(link => new LinkedFolder(link.Path, UnixFile.Canonical(link.Path) ?? "", link.Prefix))
                .Where(linked => linked.Folder.Length > 0),
        ];
    }

    /// <summary>
    /// Returns the prefix of this server's subdirectory in a tablespace, or null if <c>PG_VERSION</c> cannot be read.
    /// </summary>
    public static string? PrefixOf(string dataDirectory)
    {
        var file = Path.Combine(dataDirectory, "PG_VERSION");
        return UnixFile.IsReadable(file) && PostgresVersion.TryParse(File.ReadAllText(file), out var version)
            ? string.Create(System.Globalization.CultureInfo.InvariantCulture, $"PG_{version.Major}_")
            : null;
    }

    /// <summary>Returns the entries that belong to this server.</summary>
    public IEnumerable<FileSystemInfo> OwnEntries()
    {
        var prefix = Prefix;
        return new DirectoryInfo(Folder)
            .EnumerateFileSystemInfos()
            .Where(entry => entry.Name != "lost+found" && entry.Name.StartsWith(prefix, StringComparison.Ordinal));
    }

    /// <summary>Returns the entries of a tablespace directory that do not belong to this server.</summary>
    public IEnumerable<string> OtherEntries() =>
        Prefix.Length == 0
            ? []
            : Directory.EnumerateFileSystemEntries(Folder).Except(OwnEntries().Select(entry => entry.FullName));

    /// <summary>
    /// Returns the data directory of another running server on this host that uses the same files, or null.
    /// </summary>
    /// <remarks>
    /// A copied data directory has the same links as the original. PostgreSQL does not detect this, and the two servers
    /// would corrupt each other's files.
    /// </remarks>
    public string? OtherUser(string own)
    {
        var mine = this;
        var self = UnixFile.Canonical(own);
        return ProcScan.DataDirectories().Find(other => other != self && Of(other).Exists(mine.Overlaps));
    }

    private bool Overlaps(LinkedFolder other) =>
        Folder == other.Folder
        && (
            Prefix.StartsWith(other.Prefix, StringComparison.Ordinal)
            || other.Prefix.StartsWith(Prefix, StringComparison.Ordinal)
        );
}
