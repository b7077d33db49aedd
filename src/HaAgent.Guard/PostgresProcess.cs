namespace HaAgent.Guard;

/// <summary>Classifies PostgreSQL processes by their entries in <c>/proc</c>, without allocating.</summary>
internal static class PostgresProcess
{
    private const int TitleRoom = 4096;

    /// <summary>
    /// Whether the process runs the PostgreSQL server executable. The process name is used if the <c>exe</c> link
    /// cannot be read.
    /// </summary>
    /// <param name="room">A scratch buffer that is large enough for a path.</param>
    public static bool IsServer(int pid, Span<byte> room)
    {
        var executable = Proc.Path(pid, "exe"u8, room); // an upgrade may replace the file while the server runs
        var name = executable.IsEmpty
            ? Proc.Text(pid, "comm"u8, room).TrimEnd((byte)'\n')
            : executable[(executable.LastIndexOf((byte)'/') + 1)..];
        return name.SequenceEqual("postgres"u8) || name.SequenceEqual("postmaster"u8);
    }

    /// <summary>Whether the process is a server in single-user mode.</summary>
    /// <remarks>
    /// The command line is stored in the process's own memory, so reading it can block while the process is blocked on
    /// disk I/O. Such a process is therefore never reported as a single-user server.
    /// </remarks>
    public static bool IsSingleUser(int pid)
    {
        if (Proc.WaitsForDisk(pid))
        {
            return false;
        }

        Span<byte> title = stackalloc byte[TitleRoom];
        return Proc.Text(pid, "cmdline"u8, title).IndexOf("\0--single"u8) >= 0;
    }

    /// <summary>Returns the PID of the postmaster among the given processes, or 0 if only orphans are left.</summary>
    /// <remarks>
    /// A new child looks like the postmaster until it sets its process title. The postmaster is therefore the process
    /// whose parent is not in the list.
    /// </remarks>
    public static int PostmasterOf(ReadOnlySpan<int> members)
    {
        foreach (var pid in members)
        {
            if (!members.Contains(Proc.ParentOf(pid)) && !IsChild(pid))
            {
                return pid;
            }
        }

        return 0;
    }

    /// <summary>
    /// Whether the process title starts with <c>postgres: </c>, as it does for every child of a postmaster.
    /// </summary>
    private static bool IsChild(int pid)
    {
        if (Proc.WaitsForDisk(pid))
        {
            return false;
        }

        Span<byte> title = stackalloc byte[16];
        return Proc.Text(pid, "cmdline"u8, title).StartsWith("postgres: "u8);
    }
}
