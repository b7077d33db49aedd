using System.Text;
using HaAgent.Platform.Linux;

namespace HaAgent.Guard.Processes;

/// <summary>
/// Decides whether a process belongs to a PostgreSQL data directory. The agent and the lease guard both use this class.
/// </summary>
/// <remarks>
/// The same path can name different directories for two processes (mount namespaces, chroot), and different paths can
/// name the same directory (bind mounts). Equal paths therefore prove a match only for a process that has the same view
/// of the file system as this process. Otherwise the device and inode are compared. See proc(5), <c>/proc/PID/cwd</c>,
/// <c>root</c> and <c>ns/mnt</c>.
/// </remarks>
public static class DirectoryMatch
{
    private const int PathBufferSize = 4096;

    /// <summary>
    /// Whether a process runs PostgreSQL in the data directory. The result is false if the process is gone or access
    /// is denied, so only <see cref="ServerSegment"/> can show that no server runs. Does not allocate.
    /// </summary>
    /// <param name="paths">The absolute paths of the data directory, in UTF-8, without a terminating NUL.</param>
    /// <param name="knownIdentity">
    /// The device and inode of the running server's directory, or zeros if unknown. If they are given, no path is
    /// looked up, so a hung disk cannot block the call.
    /// </param>
    public static bool IsServerIn(int pid, byte[][] paths, (long Device, long Inode) knownIdentity)
    {
        Span<byte> buffer = stackalloc byte[PathBufferSize];
        return !ProcFs.ReadLinkTarget(pid, "cwd"u8, buffer).IsEmpty
            && PostgresProcess.RunsServerExecutable(pid, buffer)
            && HasWorkingDirectory(pid, paths, knownIdentity);
    }

    /// <summary>
    /// Returns the device and inode of a process's working directory, or zeros if the process is gone.
    /// </summary>
    public static (long Device, long Inode) GetWorkingDirectoryIdentity(int pid) => ProcFs.GetIdentity(pid, "cwd"u8);

    /// <summary>
    /// Whether a path names the same directory for the given process as for this process. If the directory does not
    /// exist yet, its nearest existing ancestor is compared. The result is false if the process is gone or belongs to
    /// another user.
    /// </summary>
    public static bool SeesSameDirectory(int pid, string path)
    {
        if (SharesFileSystemView(pid))
        {
            return true;
        }

        for (
            var candidate = DataDirectoryKey.Resolve(path);
            candidate is not null;
            candidate = Path.GetDirectoryName(candidate)
        )
        {
            var ours = ProcFs.GetIdentity(Encoding.UTF8.GetBytes(candidate));
            var theirs = ProcFs.GetIdentity(
                Encoding.UTF8.GetBytes(FormattableString.Invariant($"/proc/{pid}/root{candidate}"))
            );
            if (ours != default || theirs != default)
            {
                return ours == theirs;
            }
        }

        return false;
    }

    /// <summary>
    /// Runs each check once, so that the guard need not load or compile code when it has to terminate a server.
    /// </summary>
    internal static void WarmUp(int pid)
    {
        _ = HasWorkingDirectory(pid, ["/"u8.ToArray()], knownIdentity: default);
        _ = SharesFileSystemView(pid);
        _ = WasCwdDeletedFromParentOf(pid, "/"u8);
    }

    private static bool HasWorkingDirectory(int pid, byte[][] paths, (long Device, long Inode) knownIdentity)
    {
        var workingIdentity = GetWorkingDirectoryIdentity(pid);
        if (knownIdentity != default && workingIdentity == knownIdentity)
        {
            return true; // matches even after the directory was renamed or deleted
        }

        Span<byte> buffer = stackalloc byte[PathBufferSize];
        var workingPath = ProcFs.ReadLinkPath(pid, "cwd"u8, buffer);
        foreach (var path in paths)
        {
            // Comparing paths also finds a server whose directory was deleted or covered by a mount.
            if (workingPath.SequenceEqual(path) && SharesFileSystemView(pid))
            {
                return true;
            }
        }

        if (knownIdentity != default || workingIdentity == default)
        {
            return false;
        }

        foreach (var path in paths)
        {
            if (
                ProcFs.GetIdentity(path) == workingIdentity
                || (workingPath.SequenceEqual(path) && WasCwdDeletedFromParentOf(pid, path))
            )
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether the process has the same mount namespace and the same root directory as this one.</summary>
    private static bool SharesFileSystemView(int pid) =>
        ProcFs.GetIdentity(pid, "ns/mnt"u8) == ProcFs.GetIdentity(Environment.ProcessId, "ns/mnt"u8)
        && ProcFs.GetIdentity(pid, "root"u8) == ProcFs.GetIdentity(Environment.ProcessId, "root"u8);

    /// <summary>
    /// Whether the process's working directory was deleted from the parent directory of <paramref name="path"/>.
    /// </summary>
    /// <remarks>
    /// Such a process may be this agent's server even though its mount namespace differs, because systemd can give each
    /// run of a service a new namespace.
    /// </remarks>
    private static bool WasCwdDeletedFromParentOf(int pid, ReadOnlySpan<byte> path)
    {
        Span<byte> buffer = stackalloc byte[PathBufferSize];
        var parent = ProcFs.GetIdentity(path[..(path.LastIndexOf((byte)'/') + 1)]);
        return ProcFs.ReadLinkTarget(pid, "cwd"u8, buffer).EndsWith(" (deleted)"u8)
            && parent != default
            && parent == ProcFs.GetIdentity(pid, "cwd/.."u8);
    }
}
