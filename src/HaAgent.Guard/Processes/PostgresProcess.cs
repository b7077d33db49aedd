using HaAgent.Platform.Linux;

namespace HaAgent.Guard.Processes;

/// <summary>Classifies PostgreSQL processes by their entries in <c>/proc</c>, without allocating.</summary>
public static class PostgresProcess
{
    private const int TitleBufferSize = 4096;

    /// <summary>
    /// Whether the process runs the PostgreSQL server executable. The process name is used if the <c>exe</c> link
    /// cannot be read.
    /// </summary>
    /// <param name="buffer">A scratch buffer that is large enough for a path.</param>
    public static bool RunsServerExecutable(int pid, Span<byte> buffer)
    {
        // ReadLinkPath removes the " (deleted)" suffix that appears if a package upgrade has replaced the executable.
        var executable = ProcFs.ReadLinkPath(pid, "exe"u8, buffer);
        var name = executable.IsEmpty
            ? ProcFs.ReadFile(pid, "comm"u8, buffer).TrimEnd((byte)'\n')
            : executable[(executable.LastIndexOf((byte)'/') + 1)..];
        return name.SequenceEqual("postgres"u8) || name.SequenceEqual("postmaster"u8);
    }

    /// <summary>Whether the process is a server in single-user mode.</summary>
    /// <remarks>
    /// The command line is stored in the process's own memory, so reading it can hang while the process is blocked on
    /// disk I/O. For a blocked process, this method therefore returns false without reading the command line.
    /// </remarks>
    public static bool IsSingleUser(int pid)
    {
        if (ProcFs.IsBlockedOnDisk(pid))
        {
            return false;
        }

        Span<byte> title = stackalloc byte[TitleBufferSize];
        return ProcFs.ReadFile(pid, "cmdline"u8, title).IndexOf("\0--single"u8) >= 0;
    }

    /// <summary>
    /// Returns the PID of the postmaster among the given processes, or 0 if there is none, for example because only
    /// orphaned children are left.
    /// </summary>
    /// <remarks>
    /// The postmaster is the process that has neither a child's title nor a parent in the list. Both tests are needed:
    /// a new child has not set its title yet, and an orphaned child has no parent in the list.
    /// </remarks>
    public static int FindPostmaster(ReadOnlySpan<int> serverPids)
    {
        foreach (var pid in serverPids)
        {
            if (!serverPids.Contains(ProcFs.GetParentPid(pid)) && !HasChildTitle(pid))
            {
                return pid;
            }
        }

        return 0;
    }

    /// <summary>Kills the commands, such as <c>archive_command</c>, of a server process that has just ended.</summary>
    /// <remarks>
    /// Each child of a postmaster leads a process group, which its commands inherit. The kernel does not reuse the PID
    /// while that group has a member.
    /// </remarks>
    public static void KillCommands(int pid)
    {
        // For kill(2), -1 means all processes rather than a group.
        if (pid > 1)
        {
            _ = Libc.kill(-pid, Libc.SIGKILL);
        }
    }

    /// <summary>
    /// Whether the process title starts with <c>postgres: </c>, as it does for every child of a postmaster. Returns
    /// false for a process that is blocked on disk I/O, because reading its title could hang.
    /// </summary>
    internal static bool HasChildTitle(int pid)
    {
        if (ProcFs.IsBlockedOnDisk(pid))
        {
            return false;
        }

        Span<byte> title = stackalloc byte[16];
        return ProcFs.ReadFile(pid, "cmdline"u8, title).StartsWith("postgres: "u8);
    }
}
