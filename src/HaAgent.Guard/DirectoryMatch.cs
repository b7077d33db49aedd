using System.Text;

namespace HaAgent.Guard;

/// <summary>Decides whether a process belongs to a data directory. The agent and the guard both use it.</summary>
/// <remarks>
/// The same path can name different directories for two processes (mount namespaces, chroot), and different paths can
/// name the same directory (bind mounts). So a path is evidence only for a process that has our view of the file
/// system. Otherwise device and inode decide. See proc(5), <c>/proc/PID/cwd</c>, <c>root</c> and <c>ns/mnt</c>.
/// </remarks>
public static class DirectoryMatch
{
    private const int PathRoom = 4096;

    /// <summary>Whether a process runs PostgreSQL in the data directory. Does not allocate.</summary>
    /// <param name="paths">The absolute paths of the data directory, in UTF-8, without terminators.</param>
    /// <param name="known">
    /// Device and inode of the directory in which the current server was seen; zeros if none was. If they are given,
    /// no path is looked up, so a hung disk cannot block the call.
    /// </param>
    /// <returns>False also if the process is gone or belongs to another user.</returns>
    public static bool IsServerIn(int pid, byte[][] paths, (long Device, long Inode) known)
    {
        Span<byte> buffer = stackalloc byte[PathRoom];
        return !Proc.Link(pid, "cwd"u8, buffer).IsEmpty
            && PostgresProcess.IsServer(pid, buffer)
            && WorksIn(pid, paths, known);
    }

    /// <summary>Device and inode of a process's working directory; zeros if the process is gone.</summary>
    public static (long Device, long Inode) WorkingDirectory(int pid) => Proc.Identity(pid, "cwd"u8);

    /// <summary>Whether a path names the same directory for a process as for us. It need not exist yet.</summary>
    /// <returns>False also if the process is gone or belongs to another user.</returns>
    public static bool SeesSameDirectory(int pid, string path)
    {
        if (HasOurView(pid))
        {
            return true;
        }

        for (var part = DataDirectoryKey.Resolve(path); part is not null; part = Path.GetDirectoryName(part))
        {
            var ours = Proc.Identity(Encoding.UTF8.GetBytes(part));
            var theirs = Proc.Identity(Encoding.UTF8.GetBytes(FormattableString.Invariant($"/proc/{pid}/root{part}")));
            if (ours != default || theirs != default)
            {
                return ours == theirs;
            }
        }

        return false;
    }

    /// <summary>Runs each check once, so that the guard need not load or compile code when it fires.</summary>
    internal static void Rehearse(int pid)
    {
        _ = WorksIn(pid, ["/"u8.ToArray()], known: default);
        _ = HasOurView(pid);
        _ = WasDeletedFrom(pid, "/"u8);
    }

    private static bool WorksIn(int pid, byte[][] paths, (long Device, long Inode) known)
    {
        var directory = WorkingDirectory(pid);
        if (known != default && directory == known)
        {
            return true; // even if it was renamed or deleted since
        }

        Span<byte> buffer = stackalloc byte[PathRoom];
        var text = Proc.Path(pid, "cwd"u8, buffer);
        foreach (var path in paths)
        {
            // Comparing paths also finds a server whose directory was deleted or covered by a mount.
            if (text.SequenceEqual(path) && HasOurView(pid))
            {
                return true;
            }
        }

        if (known != default || directory == default)
        {
            return false;
        }

        foreach (var path in paths)
        {
            if (Proc.Identity(path) == directory || (text.SequenceEqual(path) && WasDeletedFrom(pid, path)))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether the process has the same mount namespace and the same root directory as this one.</summary>
    private static bool HasOurView(int pid) =>
        Proc.Identity(pid, "ns/mnt"u8) == Proc.Identity(Environment.ProcessId, "ns/mnt"u8)
        && Proc.Identity(pid, "root"u8) == Proc.Identity(Environment.ProcessId, "root"u8);

    /// <summary>
    /// Whether the process's working directory was deleted from the parent directory of <paramref name="path"/>.
    /// </summary>
    /// <remarks>systemd can give each run of a service a new mount namespace, so this may be our own server.</remarks>
    private static bool WasDeletedFrom(int pid, ReadOnlySpan<byte> path)
    {
        Span<byte> buffer = stackalloc byte[PathRoom];
        var parent = Proc.Identity(path[..(path.LastIndexOf((byte)'/') + 1)]);
        return Proc.Link(pid, "cwd"u8, buffer).EndsWith(" (deleted)"u8)
            && parent != default
            && parent == Proc.Identity(pid, "cwd/.."u8);
    }
}
