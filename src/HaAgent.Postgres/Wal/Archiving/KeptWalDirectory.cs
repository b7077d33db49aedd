using HaAgent.Platform.FileSystem;

namespace HaAgent.Postgres.Wal.Archiving;

/// <summary>The subdirectory of <c>pg_wal</c> that protects unarchived files from restartpoints.</summary>
/// <remarks>
/// A symbolic link takes the place of each kept file. PostgreSQL reads through such a link, and removes it instead of
/// recycling the file (<c>RemoveXlogFile</c> in <c>xlog.c</c>). Each method can be repeated after a crash, and throws
/// <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/> on failure.
/// </remarks>
internal sealed class KeptWalDirectory(string walDirectory)
{
    public const string Name = "haagent_unarchived";

    /// <summary>The path from the data directory.</summary>
    public const string RelativePath = "pg_wal/" + Name;

    private const string StatusDirectory = "archive_status";
    private const int TimelineDigits = 8;

    public string WalDirectory => walDirectory;

    public string Root => Path.Combine(walDirectory, Name);

    /// <summary>The file that the operator creates to discard the unarchived files.</summary>
    public string DiscardRequest => Root + ".discard";

    /// <summary>Returns the names that begin with a timeline ID. The directory may be missing.</summary>
    public static List<string> ListWalFiles(string directory, string pattern = "*") =>
        UnixFileSystem.Exists(directory)
            ? [.. Directory.GetFiles(directory, pattern).Select(path => Path.GetFileName(path)).Where(HasTimeline)]
            : [];

    public List<string> List() => ListWalFiles(Root);

    public string GetPath(string name) => Path.Combine(Root, name);

    /// <summary>Returns the files that wait for the server's own archiver.</summary>
    public IEnumerable<string> ListReady() =>
        ListMarked("ready").Where(name => UnixFileSystem.Exists(GetServerPath(name)));

    /// <summary>Returns the names of the files that the server regards as archived, and may recycle.</summary>
    public IEnumerable<string> ListDone() => ListMarked("done");

    public bool IsReady(string name) => File.Exists(GetMarker(walDirectory, name, "ready"));

    public bool IsDone(string name) => File.Exists(GetMarker(walDirectory, name, "done"));

    /// <summary>Whether the server still reads the kept file through a link.</summary>
    public bool IsLinked(string name) => new FileInfo(GetServerPath(name)).LinkTarget == $"{Name}/{name}";

    /// <summary>Whether <see cref="Approve"/> has been called for the file.</summary>
    public bool IsApproved(string name) => File.Exists(GetMarker(Root, name, "ready"));

    /// <summary>Records that a file belongs in the archive.</summary>
    /// <remarks>pgBackRest and WAL-G also read these markers, to archive files in advance.</remarks>
    public void Approve(string name) => File.WriteAllText(GetMarker(Root, name, "ready"), "");

    public void Create()
    {
        var mode = File.GetUnixFileMode(walDirectory);
        Directory.CreateDirectory(Root, mode);
        Directory.CreateDirectory(GetPath(StatusDirectory), mode);
    }

    /// <summary>Takes files over from the stopped server, which then regards them as archived.</summary>
    public void Keep(List<string> names)
    {
        Create();
        File.Delete(DiscardRequest); // An old request does not apply to these files.
        var regularFiles = names.FindAll(name => !IsLinked(name));
        foreach (var name in regularFiles)
        {
            UnixFileSystem.LinkOrCopy(GetServerPath(name), GetPath(name));
        }

        Link(names);
    }

    /// <summary>Lets the stopped server read kept files through symbolic links, and regard them as archived.</summary>
    public void Link(List<string> names)
    {
        UnixFileSystem.FsyncDirectory(Root);
        UnixFileSystem.FsyncDirectory(walDirectory);
        var link = GetServerPath(Name + ".link");
        foreach (var name in names.FindAll(name => !IsLinked(name)))
        {
            File.Delete(link);
            File.CreateSymbolicLink(link, $"{Name}/{name}");
            File.Move(link, GetServerPath(name), overwrite: true);
        }

        UnixFileSystem.FsyncDirectory(walDirectory);
        MarkDone(names);
    }

    /// <summary>Makes the stopped server regard files as archived.</summary>
    public void MarkDone(List<string> names)
    {
        foreach (var name in names)
        {
            if (IsReady(name))
            {
                File.Move(
                    GetMarker(walDirectory, name, "ready"),
                    GetMarker(walDirectory, name, "done"),
                    overwrite: true
                );
            }
            else
            {
                File.WriteAllText(GetMarker(walDirectory, name, "done"), "");
            }
        }

        UnixFileSystem.FsyncDirectory(Path.Combine(walDirectory, StatusDirectory));
    }

    /// <summary>Moves a file back if the server still uses it, and deletes it otherwise.</summary>
    public void Release(string name)
    {
        if (!File.Exists(GetPath(name)))
        {
            return;
        }

        if (IsApproved(name))
        {
            File.Delete(GetMarker(Root, name, "ready"));
        }

        if (IsLinked(name))
        {
            File.Move(GetPath(name), GetServerPath(name), overwrite: true);
            UnixFileSystem.FsyncDirectory(walDirectory);
        }

        File.Delete(GetPath(name));
        UnixFileSystem.FsyncDirectory(Root);
    }

    /// <summary>Releases all files and removes the directory.</summary>
    public void ReleaseAll()
    {
        if (Directory.Exists(Root))
        {
            List().ForEach(Release);
            Directory.Delete(Root, recursive: true);
        }
    }

    /// <summary>Deletes all files and their links, so that a restore cannot overwrite a saved hard link.</summary>
    public void Delete()
    {
        List().FindAll(IsLinked).ForEach(name => File.Delete(GetServerPath(name)));
        ReleaseAll();
    }

    /// <summary>Queues a file for the archiver of the running primary.</summary>
    public void ReturnToArchiver(string name)
    {
        // A primary never removes a file that has no marker.
        File.Delete(GetMarker(walDirectory, name, "done"));
        UnixFileSystem.FsyncDirectory(Path.Combine(walDirectory, StatusDirectory));
        File.Move(GetPath(name), GetServerPath(name), overwrite: true);
        UnixFileSystem.FsyncDirectory(walDirectory);
        File.WriteAllText(GetMarker(walDirectory, name, "ready"), "");
    }

    private static bool HasTimeline(string name) =>
        name.Length > TimelineDigits && name[..TimelineDigits].All(char.IsAsciiHexDigitUpper);

    private static string GetMarker(string directory, string name, string status) =>
        Path.Combine(directory, StatusDirectory, $"{name}.{status}");

    private IEnumerable<string> ListMarked(string status) =>
        ListWalFiles(Path.Combine(walDirectory, StatusDirectory), "*." + status)
            .Select(marker => Path.GetFileNameWithoutExtension(marker));

    private string GetServerPath(string name) => Path.Combine(walDirectory, name);
}
