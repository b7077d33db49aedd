using HaAgent.Guard;

namespace HaAgent.Postgres.Config;

/// <summary>Replaces files so that a reader, and a reboot, sees the old content or the new one whole.</summary>
internal static class AtomicFile
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const string TemporarySuffix = ".haagent-new";

    /// <summary>Writes, synchronises, renames, and synchronises the directory.</summary>
    /// <remarks>A link or a FIFO at the path is replaced. Nothing is written through it.</remarks>
    /// <param name="mode">Exactly these bits, whatever the umask; set before any content is there.</param>
    /// <exception cref="IOException">It could not be written; the old file is untouched.</exception>
    /// <exception cref="UnauthorizedAccessException">It may not be written.</exception>
    public static void Write(string path, string content, UnixFileMode mode = OwnerOnly)
    {
        var temporary = path + TemporarySuffix;
        File.Delete(temporary);
        using (
            var file = new FileStream(
                temporary,
                new FileStreamOptions
                {
                    Mode = FileMode.CreateNew,
                    Access = FileAccess.Write,
                    Share = FileShare.None,
                    UnixCreateMode = OwnerOnly,
                }
            )
        )
        {
            File.SetUnixFileMode(file.SafeFileHandle, mode);
            file.Write(System.Text.Encoding.UTF8.GetBytes(content));
            file.Flush(flushToDisk: true);
        }

        File.Move(temporary, path, overwrite: true);
        UnixFile.SynchronizeDirectory(Path.GetDirectoryName(path)!);
    }

    /// <summary>Writes only when the content differs; true when it did.</summary>
    public static bool WriteIfDifferent(string path, string content, UnixFileMode mode)
    {
        if (OwnFile.Is(path) && Holds(path, content, mode))
        {
            return false;
        }

        Write(path, content, mode);
        return true;
    }

    /// <summary>Writes a configuration file when its content differs; true when it did.</summary>
    /// <remarks>
    /// Outside of the data directory the file keeps its mode. Debian's <c>psql</c>, for one, reads <c>postgresql.conf</c> as whatever user calls it.
    /// </remarks>
    /// <param name="like">A file whose mode a new one gets.</param>
    public static bool WriteConfiguration(string path, string content, string dataDirectory, string? like = null)
    {
        if (IsBelow(path, dataDirectory))
        {
            return WriteThroughLink(path, content, ModeFor(path, dataDirectory));
        }

        if (HoldsPassword(content))
        {
            return WriteThroughLink(path, content, OwnerOnly);
        }

        // The file was only closed to others because it held a password.
        var present = Array.Find([path, like], file => File.Exists(file) && !HoldsPassword(File.ReadAllText(file)));
        var mode = present is null ? null : UnixFile.Stat(present)?.Mode;
        return WriteThroughLink(path, content, mode ?? ModeForNew(path, dataDirectory));
    }

    /// <summary>
    /// Configuration files may be links to another directory, and stay links. Only users who may change the server's
    /// configuration anyway can create them.
    /// </summary>
    private static bool WriteThroughLink(string path, string content, UnixFileMode mode)
    {
        var target = File.Exists(path) ? File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName ?? path : path;
        if (File.Exists(target) && Holds(target, content, mode))
        {
            return false;
        }

        Write(target, content, mode);
        return true;
    }

    private static bool Holds(string path, string content, UnixFileMode mode) =>
        File.ReadAllText(path) == content && File.GetUnixFileMode(path) == mode;

    /// <summary>
    /// The rules for clients may contain a password (<c>ldapbindpasswd</c>, <c>radiussecrets</c>). Debian also closes these files to others.
    /// </summary>
    private static UnixFileMode ModeForNew(string path, string dataDirectory) =>
        Path.GetFileName(path) is "pg_hba.conf" or "pg_ident.conf"
            ? ModeFor(path, dataDirectory) & (OwnerOnly | UnixFileMode.GroupRead)
            : ModeFor(path, dataDirectory);

    /// <summary>
    /// The mode for a file in the data directory (0600, or 0640 where the group may read it) or outside (by the umask).
    /// </summary>
    public static UnixFileMode ModeFor(string path, string dataDirectory)
    {
        if (IsBelow(path, dataDirectory))
        {
            var groupReads = UnixFile.Stat(dataDirectory) is (_, var mode) && mode.HasFlag(UnixFileMode.GroupRead);
            return groupReads ? OwnerOnly | UnixFileMode.GroupRead : OwnerOnly;
        }

        const UnixFileMode All =
            OwnerOnly
            | UnixFileMode.GroupRead
            | UnixFileMode.GroupWrite
            | UnixFileMode.OtherRead
            | UnixFileMode.OtherWrite;
        return All & ~Umask();
    }

    private static bool IsBelow(string path, string directory) =>
        Path.GetFullPath(path).StartsWith(directory + "/", StringComparison.Ordinal);

    /// <summary>Such as the <c>sslpassword</c> in <c>primary_conninfo</c>.</summary>
    private static bool HoldsPassword(string content) =>
        content.Contains("password=", StringComparison.OrdinalIgnoreCase);

    private static UnixFileMode Umask()
    {
        // umask(2) can only be read by changing it, for all threads.
        const string Field = "Umask:";
        foreach (var line in File.ReadLines("/proc/self/status"))
        {
            if (line.StartsWith(Field, StringComparison.Ordinal))
            {
                return (UnixFileMode)Convert.ToInt32(line[Field.Length..].Trim(), 8);
            }
        }

        return UnixFileMode.GroupWrite | UnixFileMode.OtherRead | UnixFileMode.OtherWrite;
    }
}
