using HaAgent.Platform.Linux;

namespace HaAgent.Guard.Processes;

/// <summary>
/// A handle, backed by a pidfd, to a running lease guard: the process that terminates PostgreSQL if the leader lease is
/// not renewed in time.
/// </summary>
public sealed class GuardProcess : IDisposable
{
    private readonly PidFd _handle;

    private GuardProcess(int pid, PidFd handle)
    {
        Pid = pid;
        _handle = handle;
    }

    public int Pid { get; }

    public bool IsAlive => !WaitForExit(TimeSpan.Zero);

    /// <summary>Whether the guard's executable has been replaced or removed, as by a package upgrade.</summary>
    public bool IsOutdated => ProcFs.ReadLinkTarget(Pid, "exe"u8, new byte[Libc.PATH_MAX]).EndsWith(" (deleted)"u8);

    /// <summary>Opens a handle to the guard with the given PID.</summary>
    /// <param name="pid">The PID of the guard, or 0 if there is none.</param>
    /// <param name="recordPath">The path of the deadline record, the file that the guard must be watching.</param>
    /// <returns>The handle, or null if the process does not exist or is not a guard of this deadline record.</returns>
    public static GuardProcess? TryOpen(int pid, string recordPath)
    {
        if (pid <= 0 || PidFd.TryOpen(pid) is not { } handle)
        {
            return null;
        }

        // Check the command line only after opening the pidfd, because the PID could be reused until the pidfd is open.
        if (IsGuard(pid, file => file == recordPath))
        {
            return new GuardProcess(pid, handle);
        }

        handle.Dispose();
        return null;
    }

    /// <summary>
    /// Kills all guards, except <paramref name="currentGuardPid"/>, whose deadline record has the same file name as
    /// <paramref name="recordPath"/>. For example, an old guard may still be watching a file that has been replaced.
    /// </summary>
    /// <param name="dataDirectory">
    /// A guard is spared if this path names a different directory in that guard's view of the file system.
    /// </param>
    /// <returns>The PIDs of the killed guards.</returns>
    public static IReadOnlyList<int> KillOthers(int currentGuardPid, string recordPath, string dataDirectory)
    {
        var recordPathSuffix = '/' + Path.GetFileName(recordPath);
        var killed = new List<int>();
        foreach (var pid in ProcFs.EnumeratePids())
        {
            if (pid == currentGuardPid || !IsGuard(pid, IsSameRecord))
            {
                continue;
            }

            using var handle = PidFd.TryOpen(pid);
            if (
                handle is not null
                && IsGuard(pid, IsSameRecord)
                && DirectoryMatch.SeesSameDirectory(pid, dataDirectory)
                && handle.Send(PidFd.SigKill)
            )
            {
                killed.Add(pid);
            }
        }

        return killed;

        bool IsSameRecord(string file) => file.EndsWith(recordPathSuffix, StringComparison.Ordinal);
    }

    /// <summary>Waits for the guard to exit. Returns false if it is still running after the timeout.</summary>
    public bool WaitForExit(TimeSpan timeout) => _handle.WaitForExit(timeout);

    public void Kill() => _handle.Send(PidFd.SigKill);

    public void Dispose() => _handle.Dispose();

    /// <summary>Returns whether the process's command line is that of a guard for a matching record.</summary>
    /// <remarks>
    /// The result can be false for a guard that was just started, because a new process briefly has its parent's
    /// command line.
    /// </remarks>
    private static bool IsGuard(int pid, Predicate<string> matchesRecord) =>
        ProcFs.ReadList(pid, "cmdline") is [.., "guard", var file] && matchesRecord(file);
}
