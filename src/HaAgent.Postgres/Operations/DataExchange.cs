using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.FileSystem;
using HaAgent.Postgres.Provisioning;
using HaAgent.Postgres.Runtime;

namespace HaAgent.Postgres.Operations;

/// <summary>Exchanges the data of the stopped server for new data, by renaming. Each method can be repeated.</summary>
/// <remarks>
/// The data directory, the WAL directory and the operator's files in them, such as the configuration, stay in place.
/// <c>global</c> leaves first and arrives last, so no server can start from an incomplete directory.
/// </remarks>
internal sealed class DataExchange(ServerContext context, long generation)
{
    /// <summary>This directory stays in place, because it is often a mount point.</summary>
    public const string TemporaryStatistics = "pg_stat_tmp";

    private const string Global = "global";
    private const string Wal = "pg_wal";
    private const string SiblingSuffix = ".haagent-work";

    /// <summary>pg_basebackup and pgBackRest skip the names that begin with <c>pgsql_tmp</c>.</summary>
    private const string InnerName = "pgsql_tmp.haagent-work";

    /// <summary>See "Database File Layout" in the PostgreSQL manual.</summary>
    private static readonly string[] ServerDirectories =
    [
        "pg_commit_ts",
        "pg_dynshmem",
        "pg_logical",
        "pg_multixact",
        "pg_notify",
        "pg_replslot",
        "pg_serial",
        "pg_snapshots",
        "pg_stat",
        "pg_subtrans",
        "pg_tblspc",
        "pg_twophase",
        "pg_xact",
    ];

    private static readonly string[] OtherServerFiles =
    [
        "base",
        "PG_VERSION",
        "backup_label",
        "tablespace_map",
        "standby.signal",
        "recovery.signal",
        "postmaster.opts",
    ];

    public string Root => GetWorkDirectory(context.DataDirectory);

    public string New => Path.Join(Root, "new");

    public string Old => Path.Join(Root, "old");

    /// <summary>
    /// The <see cref="CatalogArchive"/>, relative to the data directory, from which replicas can read it.
    /// </summary>
    public string ArchiveName => $"pgsql_tmp.haagent-{generation}.tar";

    /// <summary>Whether only the operator may delete the old data.</summary>
    public bool KeepsOld => File.Exists(KeepMarker);

    /// <summary>
    /// Whether the new data has been in the data directory, and may have changed the files it shares.
    /// </summary>
    private bool WasInstalled => File.Exists(MovedMarker) && !HasData(New);

    private string Live => context.DataDirectory;

    private string KeepMarker => Path.Join(Root, "keep");

    /// <summary>Exists while all old data is outside the data directory.</summary>
    private string MovedMarker => Path.Join(Root, "moved");

    /// <summary>Lists the work directories for the WAL and the tablespaces.</summary>
    private string DirectoryList => Path.Join(Root, "directories");

    public static IEnumerable<long> FindGenerations(string dataDirectory) =>
        from path in ListEntries(GetWorkParent(dataDirectory))
        let number = ValueParsers.ParseInteger(Path.GetFileName(path))
        where number is not null
        select number.Value;

    /// <summary>Returns the entries that PostgreSQL owns, without <c>global</c> and <c>pg_wal</c>.</summary>
    public static IEnumerable<string> ListServerEntries(string directory) =>
        from path in ListEntries(directory)
        let name = Path.GetFileName(path)
        where OtherServerFiles.Contains(name) || ServerDirectories.Contains(name)
        select path;

    /// <summary>Creates a directory from which a rename reaches a tablespace or the WAL directory.</summary>
    /// <param name="name"><c>old</c> or <c>new</c>.</param>
    public string CreateDirectoryFor(string location, string name)
    {
        var work = GetWorkDirectory(location);
        UnixFileSystem.CreatePrivateDirectories(Root);
        AtomicFile.Write(DirectoryList, string.Join('\n', ReadDirectoryList().Union([work])));
        return CreateDurably(Path.Join(work, name));
    }

    /// <summary>Moves the old data to <see cref="Old"/>, where a server can run from it.</summary>
    /// <param name="keep">Whether the old data is kept, and must make room in the tablespaces.</param>
    public void MoveOut(bool keep)
    {
        if (File.Exists(MovedMarker))
        {
            return;
        }

        CreateDurably(Path.Join(Old, TemporaryStatistics));
        if (keep)
        {
            AtomicFile.Write(KeepMarker, "");
        }

        var wal = CreateDurably(Path.Join(Live, Wal));
        if (!Path.Exists(Path.Join(Old, Wal)) && (new DirectoryInfo(wal).LinkTarget is not null || IsMountPoint(wal)))
        {
            SetLink(Path.Join(Old, Wal), CreateDirectoryFor(UnixFileSystem.GetRealPath(wal) ?? wal, "old"));
        }

        MoveFromDataDirectory(Old);
        Move(ListEntries(wal), CreateDurably(Path.Join(Old, Wal)));
        foreach (var tablespace in FindTablespaces(Old).Where(linked => keep && FindLocation(linked.Link) is null))
        {
            var target = CreateDirectoryFor(tablespace.Target, "old");
            Move(tablespace.GetOwnEntries().Select(entry => entry.FullName), target);
            SetLink(tablespace.Link, target);
        }

        AtomicFile.Write(MovedMarker, "");
    }

    /// <summary>Moves the data in <see cref="New"/> into the data directory, after <see cref="MoveOut"/>.</summary>
    public void MoveIn()
    {
        foreach (var link in ListEntries(Path.Join(New, "pg_tblspc")))
        {
            if (FindLocation(link) is { } location)
            {
                // The tablespace may have outlived a lost data directory.
                var orphans = ListEntries(link).Select(path => Path.Join(location, Path.GetFileName(path)));
                Move(orphans, CreateDirectoryFor(location, "old"));
                Move(ListEntries(link), CreateDurably(location));
                SetLink(link, location);
            }
        }

        CopyTree(Path.Join(New, Wal), Path.Join(Live, Wal));
        MoveToDataDirectory(New);
        UnixFileSystem.DeleteDirectoryIfExists(Path.Join(New, Wal));
    }

    /// <summary>Undoes <see cref="MoveIn"/> and <see cref="MoveOut"/>. The new data must never have run.</summary>
    public async Task RevertAsync()
    {
        await RemoveServersAsync();
        if (HasData(Old) && !KeepsOld)
        {
            if (WasInstalled && (!HasData(Live) || PgControlFile.Read(Live).State != ControlState.ShutDown))
            {
                throw new StepFailedException("the new version may have run, so the old data is unusable");
            }

            if (File.Exists(MovedMarker))
            {
                MoveFromDataDirectory(CreateDurably(New));
                DataDirectoryManager.Delete(ListEntries(Path.Join(Live, Wal)).Select(ToInfo));
                File.Delete(MovedMarker);
                UnixFileSystem.FsyncDirectory(Root);
            }

            // pg_upgrade renames the control file before it links the first relation.
            var control = Path.Join(Old, PgControlFile.RelativePath);
            if (File.Exists(control + ".old"))
            {
                File.Move(control + ".old", control);
                UnixFileSystem.FsyncDirectory(Path.Join(Old, Global));
            }

            Move(ListEntries(Path.Join(Old, Wal)), Path.Join(Live, Wal));
            MoveToDataDirectory(Old);
        }

        if (!KeepsOld)
        {
            await DeleteAsync();
        }
    }

    /// <summary>Removes what an operation has left, and puts the old data back if the server has none.</summary>
    public Task CleanUpAsync()
    {
        if (!KeepsOld && (HasData(Live) || WasInstalled))
        {
            return DeleteAsync();
        }

        // The HA loop fills a data directory that the operator has emptied.
        var wasEmptied = context.CreationMarker.Exists || !Directory.Exists(Path.Join(Live, Wal));
        return wasEmptied && HasData(Old) ? Task.CompletedTask : RevertAsync();
    }

    /// <exception cref="StepFailedException">A directory cannot be renamed.</exception>
    public void CheckLayout()
    {
        var directories = ListServerEntries(Live)
            .Append(Path.Join(Live, Global))
            .Where(path => new DirectoryInfo(path) is { Exists: true, LinkTarget: null });
        if (directories.FirstOrDefault(IsMountPoint) is { } mounted)
        {
            throw new StepFailedException(
                $"{mounted} is a mount point, so it cannot be replaced; move its files to the volume of the data directory"
            );
        }
    }

    /// <summary>Deletes all data that is not in use.</summary>
    public async Task DeleteAsync()
    {
        await RemoveServersAsync();

        // Two major versions share a tablespace, each with a subdirectory of its own.
        var livePrefix = LinkedDirectory.GetTablespacePrefix(Live);
        var unused = FindTablespaces(Old)
            .Concat(FindTablespaces(New))
            .Where(linked => livePrefix is not null && linked.Prefix != livePrefix);
        DataDirectoryManager.Delete(unused.SelectMany(linked => linked.GetOwnEntries()).ToList());
        DataDirectoryManager.Delete(
            ListEntries(Live).Where(path => Path.GetFileName(path) == ArchiveName).Select(ToInfo)
        );
        RestoredServer.PermitLinks(New);
        UnixFileSystem.DeleteDirectoryIfExists(Path.Join(Old, Global));
        foreach (var work in ReadDirectoryList().Append(Root).Where(Directory.Exists))
        {
            Directory.Delete(work, recursive: true);
            if (Path.GetDirectoryName(work) is { } parent && ListEntries(parent) is [])
            {
                Directory.Delete(parent);
            }
        }
    }

    public static bool HasData(string directory) => Directory.Exists(Path.Join(directory, Global));

    /// <summary>Renames the paths that exist, durably.</summary>
    public static void Move(IEnumerable<string> paths, string directory)
    {
        var existing = paths.Where(Path.Exists).ToList();
        existing.ForEach(path => Directory.Move(path, Path.Join(directory, Path.GetFileName(path))));
        foreach (var changed in existing.Select(path => Path.GetDirectoryName(path)!).Append(directory).Distinct())
        {
            UnixFileSystem.FsyncDirectory(changed);
        }
    }

    /// <summary>Returns a directory on the same mount, which is outside the location if that is possible.</summary>
    private static string GetWorkParent(string location)
    {
        var (inner, parent) = (
            Path.Join(location, InnerName),
            UnixFileSystem.FindNearestExistingDirectory(Path.GetDirectoryName(location)!)
        );
        var canBeOutside = UnixFileSystem.IsDirectoryWritable(parent) && !IsMountPoint(location);
        return canBeOutside && !Directory.Exists(inner) ? location + SiblingSuffix : inner;
    }

    private static bool IsMountPoint(string path) =>
        UnixFileSystem.GetRealPath(path) is { } real
        && (
            UnixFileSystem.GetIdentity(path).Device != UnixFileSystem.GetIdentity(Path.GetDirectoryName(path)!).Device
            || Environment.GetLogicalDrives().Contains(real)
        );

    private static IEnumerable<LinkedDirectory> FindTablespaces(string directory) =>
        LinkedDirectory.FindAll(directory).Where(linked => linked.Prefix.Length > 0);

    private static List<string> ListEntries(string directory) =>
        Directory.Exists(directory)
            ?
            [
                .. Directory
                    .GetFileSystemEntries(directory)
                    .Where(path => Path.GetFileName(path) is not ("lost+found" or InnerName)),
            ]
            : [];

    private static FileSystemInfo ToInfo(string path) =>
        Directory.Exists(path) ? new DirectoryInfo(path) : new FileInfo(path);

    private static string CreateDurably(string path)
    {
        if (!Directory.Exists(path))
        {
            var parent = CreateDurably(Path.GetDirectoryName(path)!);
            UnixFileSystem.CreatePrivateDirectories(path);
            UnixFileSystem.FsyncDirectory(parent);
        }

        return path;
    }

    private static void CopyTree(string source, string target)
    {
        foreach (var path in ListEntries(source))
        {
            var copy = Path.Join(target, Path.GetFileName(path));
            if (Directory.Exists(path))
            {
                CopyTree(path, Directory.CreateDirectory(copy, File.GetUnixFileMode(path)).FullName);
            }
            else if (!File.Exists(copy))
            {
                UnixFileSystem.LinkOrCopy(path, copy);
            }
        }

        UnixFileSystem.FsyncDirectory(target);
    }

    private void SetLink(string link, string target)
    {
        var temporary = Path.Join(Root, "link");
        File.Delete(temporary);
        File.CreateSymbolicLink(temporary, target);
        UnixFileSystem.Rename(temporary, link);
    }

    private string GetWorkDirectory(string location) => Path.Join(GetWorkParent(location), $"{generation}");

    /// <summary>Returns the location for whose work directory the link was made; null for any other link.</summary>
    private static string? FindLocation(string link) =>
        Path.GetDirectoryName(Path.GetDirectoryName(new FileInfo(link).LinkTarget)) switch
        {
            { } parent when Path.GetFileName(parent) == InnerName => Path.GetDirectoryName(parent),
            { } parent when parent.EndsWith(SiblingSuffix, StringComparison.Ordinal) => parent[..^SiblingSuffix.Length],
            _ => null,
        };

    private string[] ReadDirectoryList() => File.Exists(DirectoryList) ? File.ReadAllLines(DirectoryList) : [];

    private void MoveFromDataDirectory(string target)
    {
        lock (context.SpawnGate)
        {
            if (context.Postmaster.Process is not ServerProcess.None)
            {
                throw new StepFailedException($"a server is running in {Live}");
            }

            Move([Path.Join(Live, Global)], target);
        }

        Move(ListServerEntries(Live), target);
    }

    private void MoveToDataDirectory(string source)
    {
        Move(ListServerEntries(source), Live);
        context.Configuration.RefreshBinDirectory();
        Move([Path.Join(source, Global)], Live);
    }

    private Task RemoveServersAsync() =>
        Task.WhenAll(new PrivateServer(context, Old).RemoveAsync(), new PrivateServer(context, New).RemoveAsync());
}
