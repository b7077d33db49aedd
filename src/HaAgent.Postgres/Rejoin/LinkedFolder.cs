using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>A part of a data directory that lies elsewhere: <c>pg_wal</c>, or a tablespace.</summary>
/// <remarks>
/// Not everything in that folder belongs to this server. Clusters of several major versions can share a tablespace folder, each with a subfolder
/// of its own (<c>PG_15_202209061</c>). This is normal after an upgrade, for the old and the new cluster.
/// </remarks>
/// <param name="Link">The symbolic link in the data directory.</param>
/// <param name="Folder">What it points to, with all links resolved.</param>
/// <param name="Prefix">What the names of the server's own entries begin with; empty: every entry is its own.</param>
internal readonly record struct LinkedFolder(string Link, string Folder, string Prefix)
{
    /// <summary>
    /// Only folders that exist. Without a <c>PG_VERSION</c> it is not known which files of a tablespace belong to the server, so tablespaces are
    /// left out.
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

    /// <summary>The prefix of a server's folder in a tablespace; null when the data directory does not tell its version.</summary>
    public static string? PrefixOf(string dataDirectory)
    {
        var file = Path.Combine(dataDirectory, "PG_VERSION");
        return UnixFile.IsReadable(file) && PostgresVersion.TryParse(File.ReadAllText(file), out var version)
            ? string.Create(System.Globalization.CultureInfo.InvariantCulture, $"PG_{version.Major}_")
            : null;
    }

    /// <summary>What is in the folder and belongs to the server.</summary>
    public IEnumerable<FileSystemInfo> OwnEntries()
    {
        var prefix = Prefix;
        return new DirectoryInfo(Folder)
            .EnumerateFileSystemInfos()
            .Where(entry => entry.Name != "lost+found" && entry.Name.StartsWith(prefix, StringComparison.Ordinal));
    }

    /// <summary>What is in the folder of a tablespace and does not belong to the server.</summary>
    public IEnumerable<string> OtherEntries() =>
        Prefix.Length == 0
            ? []
            : Directory.EnumerateFileSystemEntries(Folder).Except(OwnEntries().Select(entry => entry.FullName));

    /// <summary>The data directory of another server that runs on this host and has the same files; null: there is none.</summary>
    /// <remarks>
    /// A copied data directory has the same links as the original. PostgreSQL does not notice, and the two servers destroy each other's files.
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
