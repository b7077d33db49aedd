namespace HaAgent.Platform.Linux;

/// <summary>Reads <c>/proc</c>. The methods in this file do not allocate.</summary>
/// <remarks>
/// All of this information except the command line comes from kernel memory, so it can be read even while a disk hangs.
/// </remarks>
public static unsafe partial class ProcFs
{
    private const int PathBufferSize = 64;
    private const int StatBufferSize = 1024;

    // Field numbers in /proc/PID/stat; see proc(5).
    private const int StateField = 3;
    private const int ParentField = 4;
    private const int FlagsField = 9;
    private const int ThreadCountField = 20;
    private const int StartTimeField = 22;

    /// <summary>
    /// Reads the link <paramref name="name"/> in <c>/proc/PID</c>. The result is empty if the process has exited or
    /// access is denied; see <see cref="IsRestricted"/>.
    /// </summary>
    public static ReadOnlySpan<byte> ReadLinkTarget(int pid, ReadOnlySpan<byte> name, Span<byte> buffer)
    {
        var path = stackalloc byte[PathBufferSize];
        FormatPath(pid, name, path);
        fixed (byte* destination = buffer)
        {
            var length = Libc.readlink(path, destination, (nuint)buffer.Length);
            return length > 0 ? buffer[..(int)length] : default;
        }
    }

    /// <summary>
    /// Like <see cref="ReadLinkTarget"/>, but removes the suffix that the kernel appends to the path of a deleted file.
    /// </summary>
    public static ReadOnlySpan<byte> ReadLinkPath(int pid, ReadOnlySpan<byte> name, Span<byte> buffer)
    {
        var deleted = " (deleted)"u8;
        var link = ReadLinkTarget(pid, name, buffer);
        return link.EndsWith(deleted) ? link[..^deleted.Length] : link;
    }

    /// <summary>
    /// Reads the start of the file <paramref name="name"/> in <c>/proc/PID</c>. The result is empty if the process has
    /// exited or access is denied.
    /// </summary>
    public static ReadOnlySpan<byte> ReadFile(int pid, ReadOnlySpan<byte> name, Span<byte> buffer)
    {
        var descriptor = Open(pid, name);
        if (descriptor < 0)
        {
            return default;
        }

        fixed (byte* destination = buffer)
        {
            var length = Libc.read(descriptor, destination, (nuint)buffer.Length);
            _ = Libc.close(descriptor);
            return length > 0 ? buffer[..(int)length] : default;
        }
    }

    /// <summary>Opens the entry <paramref name="name"/> in <c>/proc/PID</c>. Returns its descriptor, or -1.</summary>
    public static int Open(int pid, ReadOnlySpan<byte> name)
    {
        var path = stackalloc byte[PathBufferSize];
        FormatPath(pid, name, path);
        return Libc.open(path, Libc.O_RDONLY | Libc.O_CLOEXEC);
    }

    /// <summary>
    /// Whether the process runs and accepts signals from this one, but its working directory is unreadable. That is the
    /// case if it has another group or more capabilities; see "Ptrace access mode checking" in ptrace(2).
    /// </summary>
    public static bool IsRestricted(int pid) =>
        CanSignal(pid) && ReadLinkTarget(pid, "cwd"u8, stackalloc byte[1]).IsEmpty && GetState(pid) != 'Z';

    /// <summary>
    /// Whether the process accepts signals from this one, but not even its state is readable. The causes are the mount
    /// option <c>hidepid</c> and a lack of file descriptors.
    /// </summary>
    public static bool IsHidden(int pid) => GetState(pid) == 'X' && CanSignal(pid);

    /// <summary>Whether the process exists and accepts signals from this one. Does not use <c>/proc</c>.</summary>
    public static bool CanSignal(int pid) => pid > 0 && Libc.kill(pid, signal: 0) == 0;

    /// <summary>Whether the process was forked without a following exec, as the children of a postmaster are.</summary>
    public static bool IsFork(int pid)
    {
        const int ForkedWithoutExec = 0x40; // PF_FORKNOEXEC
        return (SumStatFields(pid, FlagsField) & ForkedWithoutExec) != 0;
    }

    /// <summary>Whether all threads of the process have exited, and its parent has not reaped it yet.</summary>
    public static bool IsZombie(int pid) => GetState(pid) == 'Z' && SumStatFields(pid, ThreadCountField) <= 1;

    /// <summary>Returns the state letter of proc(5), such as R or D. It is X for a hidden or exited process.</summary>
    public static char GetState(int pid) =>
        GetStatField(ReadFile(pid, "stat"u8, stackalloc byte[StatBufferSize]), StateField) is [var state, ..]
            ? (char)state
            : 'X';

    /// <summary>Returns the sum of numeric fields of <c>/proc/PID/stat</c>, or 0 if the process has exited.</summary>
    /// <param name="first">The number of the first field as in proc(5); at least 4.</param>
    public static long SumStatFields(int pid, int first, int count = 1)
    {
        var stat = ReadFile(pid, "stat"u8, stackalloc byte[StatBufferSize]);
        var sum = 0L;
        for (var field = first; field < first + count; field++)
        {
            sum += ParseNumber(GetStatField(stat, field));
        }

        return sum;
    }

    private static ReadOnlySpan<byte> GetStatField(ReadOnlySpan<byte> stat, int field)
    {
        // Field 2, the process name in parentheses, can contain any character.
        var rest = stat[(stat.LastIndexOf((byte)')') + 1)..].TrimStart((byte)' ');
        for (var current = StateField; current < field && !rest.IsEmpty; current++)
        {
            var space = rest.IndexOf((byte)' ');
            rest = space < 0 ? default : rest[(space + 1)..];
        }

        var end = rest.IndexOfAny((byte)' ', (byte)'\n');
        return end < 0 ? rest : rest[..end];
    }

    /// <summary>Returns the PID of the parent, or 0 if the process has exited.</summary>
    public static int GetParentPid(int pid) => (int)SumStatFields(pid, ParentField);

    /// <summary>
    /// Returns the start time in clock ticks since boot, or 0 if the process has exited or is a zombie.
    /// </summary>
    public static long GetStartTicks(int pid)
    {
        Span<byte> buffer = stackalloc byte[StatBufferSize];
        var stat = ReadFile(pid, "stat"u8, buffer);
        var state = GetStatField(stat, StateField);
        if (state.IsEmpty || state[0] is (byte)'Z' or (byte)'X')
        {
            return 0;
        }

        return ParseNumber(GetStatField(stat, StartTimeField));
    }

    /// <summary>Whether the process is stopped (by SIGSTOP or a debugger), is a zombie or has exited.</summary>
    public static bool IsStoppedOrGone(int pid) => GetState(pid) is 'T' or 't' or 'Z' or 'X';

    /// <summary>Whether the process is in uninterruptible sleep (state D), which usually means disk I/O.</summary>
    public static bool IsBlockedOnDisk(int pid) => GetState(pid) == 'D';

    /// <summary>
    /// Returns the device and inode that a link in <c>/proc/PID</c>, such as <c>cwd</c>, points to. Returns zeros if
    /// the process has exited or access is denied.
    /// </summary>
    public static (long Device, long Inode) GetIdentity(int pid, ReadOnlySpan<byte> name)
    {
        var path = stackalloc byte[PathBufferSize];
        FormatPath(pid, name, path);
        return GetIdentity(path);
    }

    /// <summary>
    /// Returns the device and inode of a path, or zeros if it does not exist. The lookup may read from disk.
    /// </summary>
    public static (long Device, long Inode) GetIdentity(ReadOnlySpan<byte> path)
    {
        var terminated = stackalloc byte[path.Length + 1];
        path.CopyTo(new Span<byte>(terminated, path.Length));
        terminated[path.Length] = 0;
        return GetIdentity(terminated);
    }

    private static (long Device, long Inode) GetIdentity(byte* path) =>
        Libc.statx(Libc.AT_FDCWD, path, Libc.AT_STATX_DONT_SYNC, Libc.STATX_INO, out var status) == 0
            ? (((long)status.DeviceMajor << 32) | status.DeviceMinor, (long)status.Inode)
            : default;

    /// <summary>Parses a decimal number. Returns 0 if the text is not a number.</summary>
    public static long ParseNumber(ReadOnlySpan<byte> digits)
    {
        var number = 0L;
        foreach (var digit in digits)
        {
            if (digit is < (byte)'0' or > (byte)'9')
            {
                return 0;
            }

            number = (number * 10) + (digit - '0');
        }

        return number;
    }

    /// <summary>
    /// Writes the path of the entry <paramref name="name"/> in <c>/proc/PID</c> to <paramref name="path"/> as a
    /// NUL-terminated string.
    /// </summary>
    private static void FormatPath(int pid, ReadOnlySpan<byte> name, byte* path)
    {
        var prefix = "/proc/"u8;
        var buffer = new Span<byte>(path, PathBufferSize);
        prefix.CopyTo(buffer);
        pid.TryFormat(buffer[prefix.Length..], out var digitCount);
        var rest = buffer[(prefix.Length + digitCount)..];
        rest[0] = (byte)'/';
        name.CopyTo(rest[1..]);
        rest[1 + name.Length] = 0;
    }
}
