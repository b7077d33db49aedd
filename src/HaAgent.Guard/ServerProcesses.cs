using System.Runtime.InteropServices;
using System.Text;

namespace HaAgent.Guard;

/// <summary>
/// Finds the PostgreSQL processes of one data directory through <c>/proc</c> and terminates them with signals.
/// </summary>
/// <remarks>
/// Every PostgreSQL process has the data directory as its working directory, and <see cref="DirectoryMatch"/> compares
/// the two. This class reads no file in the data directory. <c>/proc/PID/cwd</c> comes from kernel memory, so it can be
/// read while the disk hangs, and a reused PID cannot be mistaken for the old process. Archive commands and single-user
/// servers have the same working directory but are excluded.
/// <para>
/// No method allocates after construction. The class is not thread-safe.
/// </para>
/// </remarks>
public sealed unsafe partial class ServerProcesses : IDisposable
{
    internal const int MostPasses = 50;
    internal const int PauseMs = 1;

    /// <summary>The limit of the exponential backoff while waiting for killed processes to exit.</summary>
    private const int LongestPauseMs = 128;

    private const int MostMembers = 8192;
    private const int ListRoom = 64 * 1024;
    private const int LinkRoom = 4096;

    // Offsets of d_reclen and d_name in struct linux_dirent64.
    private const int EntryLengthOffset = 16;
    private const int EntryNameOffset = 19;

    private readonly byte[][] _directories;
    private readonly int[] _pids = new int[MostMembers];
    private readonly int[] _pidsBefore = new int[MostMembers];
    private readonly Func<bool>? _mayKill;
    private readonly byte* _list = (byte*)NativeMemory.Alloc(ListRoom);
    private readonly byte* _link = (byte*)NativeMemory.Alloc(LinkRoom);
    private readonly int _proc;
    private int _before;

    /// <summary>Opens <c>/proc</c> for scanning.</summary>
    /// <param name="directories">The canonical paths of the data directory, as the kernel may report them.</param>
    /// <exception cref="IOException"><c>/proc</c> cannot be opened.</exception>
    public ServerProcesses(params IEnumerable<string> directories)
        : this([.. directories.Select(Encoding.UTF8.GetBytes)]) { }

    /// <summary>Opens <c>/proc</c> for scanning, with a condition for sending signals.</summary>
    /// <param name="directories">The canonical paths of the data directory in UTF-8.</param>
    /// <param name="mayKill">
    /// Called for each process after its pidfd is open; null allows every signal. A server that starts after this
    /// callback has begun to return false is therefore never signaled, however long this code was delayed.
    /// </param>
    internal ServerProcesses(byte[][] directories, Func<bool>? mayKill = null)
    {
        const int CloseOnExec = 0x80000;
        _directories = directories;
        _mayKill = mayKill;
        _proc = Open("/proc", CloseOnExec);
        if (_proc < 0)
        {
            throw new IOException($"/proc cannot be opened: {Marshal.GetLastPInvokeErrorMessage()}");
        }
    }

    private Span<byte> Link => new(_link, LinkRoom);

    /// <summary>Returns the PIDs of the server's processes. The span is valid until the next scan.</summary>
    public ReadOnlySpan<int> Scan()
    {
        var count = 0;
        _ = Seek(_proc, 0, 0);
        for (long length; (length = Syscall(GetDirectoryEntries, _proc, _list, ListRoom)) > 0; )
        {
            for (var at = 0; at < length; at += *(ushort*)(_list + at + EntryLengthOffset))
            {
                var name = MemoryMarshal.CreateReadOnlySpanFromNullTerminated(_list + at + EntryNameOffset);
                var pid = (int)Proc.Number(name);
                if (pid > 0 && count < MostMembers && IsMember(pid))
                {
                    _pids[count++] = pid;
                }
            }
        }

        return _pids.AsSpan(0, count);
    }

    /// <summary>
    /// Whether the process is a PostgreSQL process of this data directory, other than a single-user server.
    /// </summary>
    public bool IsMember(int pid) =>
        DirectoryMatch.IsServerIn(pid, _directories, Identity) && !PostgresProcess.IsSingleUser(pid);

    /// <summary>Returns the PID of the postmaster, or 0 if there is none. Its orphans may still exist.</summary>
    public int Postmaster() => PostgresProcess.PostmasterOf(Scan());

    /// <summary>
    /// The device and inode of the data directory, which identify it even after a move. Both are zero until a server
    /// has been seen.
    /// </summary>
    public (long Device, long Inode) Identity { get; set; }

    /// <summary>
    /// Sets <see cref="Identity"/> from the working directory of a process. Returns false if that directory cannot be
    /// examined.
    /// </summary>
    internal bool Identify(int pid)
    {
        var found = DirectoryMatch.WorkingDirectory(pid);
        if (found == default)
        {
            return false;
        }

        Identity = found;
        return true;
    }

    /// <summary>
    /// Terminates the server with an immediate shutdown (SIGQUIT), followed by SIGKILL if the shutdown takes too long.
    /// </summary>
    /// <param name="orderly">The timeout of the immediate shutdown, in nanoseconds.</param>
    /// <returns>Whether SIGKILL was needed.</returns>
    public bool End(long orderly)
    {
        var began = LinuxClock.Nanoseconds(LinuxClock.Boottime);
        if (SignalPostmaster(PidFd.SigQuit) != 0)
        {
            while (LinuxClock.Nanoseconds(LinuxClock.Boottime) - began < orderly)
            {
                if (IsEmpty())
                {
                    return false;
                }

                Poll.Pause(PauseMs);
            }
        }

        if (IsEmpty())
        {
            return false;
        }

        Kill();
        return true;
    }

    /// <summary>Stops the postmaster with SIGSTOP, kills all other processes, and then kills the postmaster.</summary>
    /// <remarks>
    /// A stopped postmaster cannot fork new processes. The method does not wait indefinitely for a killed process that
    /// is blocked on disk I/O. This is safe because the kernel never lets that process return to user space.
    /// </remarks>
    public void Kill()
    {
        var postmaster = SignalPostmaster(PidFd.SigStop);

        // SIGSTOP is asynchronous and the postmaster may be in the middle of a fork, so wait until it has stopped.
        for (var i = 0; postmaster != 0 && i < MostPasses && !Proc.StandsStill(postmaster); i++)
        {
            Poll.Pause(PauseMs);
        }

        KillAllBut(postmaster, longestPause: PauseMs);
        KillAllBut(spared: 0, LongestPauseMs);
    }

    /// <summary>Whether two consecutive scans find no process.</summary>
    public bool IsEmpty() => Scan().IsEmpty && Scan().IsEmpty;

    /// <summary>
    /// Runs the termination code once, so that it is loaded before it is needed. Call this only on an instance that
    /// matches no process.
    /// </summary>
    /// <exception cref="IOException">
    /// A pidfd cannot be opened or signaled, so the guard could not terminate a server.
    /// </exception>
    internal void Rehearse()
    {
        _ = End(orderly: 1);
        Kill();
        var self = Environment.ProcessId;
        _ = (PostgresProcess.IsServer(self, Link), PostgresProcess.IsSingleUser(self), Proc.StandsStill(self));
        _ = PostgresProcess.PostmasterOf([self, self]);
        DirectoryMatch.Rehearse(self);
        _ = Identify(self);
        Identity = default;
        var held = PidFd.Open(self);
        if (held < 0 || !PidFd.Send(held, signal: 0))
        {
            throw new IOException(
                $"pidfd_open is not permitted ({Marshal.GetLastPInvokeErrorMessage()}): the guard cannot stop PostgreSQL"
            );
        }

        _ = Close(held);
    }

    public void Dispose()
    {
        _ = Close(_proc);
        NativeMemory.Free(_list);
        NativeMemory.Free(_link);
    }

    /// <summary>
    /// Scans and kills until two consecutive scans find nothing to kill. The delay doubles while the same processes
    /// remain, so that a process that cannot exit does not make the guard waste CPU time.
    /// </summary>
    /// <param name="spared">The PID not to kill, or 0 for none.</param>
    /// <param name="longestPause">The method returns when the delay would exceed this many milliseconds.</param>
    private void KillAllBut(int spared, int longestPause)
    {
        var (empty, pause) = (0, PauseMs);
        _before = 0;
        for (var pass = 0; pass < MostPasses && empty < 2; pass++)
        {
            var members = Scan();
            var isSame = members.SequenceEqual(_pidsBefore.AsSpan(0, _before));
            members.CopyTo(_pidsBefore);
            _before = members.Length;
            var any = KillAllBut(spared, members);
            empty = any ? 0 : empty + 1;
            pause = any && isSame ? pause * 2 : PauseMs;
            if (pause > longestPause)
            {
                return;
            }

            Poll.Pause(pause);
        }
    }

    /// <summary>Kills the given processes except one. Returns whether there was any process to kill.</summary>
    private bool KillAllBut(int spared, ReadOnlySpan<int> members)
    {
        var any = false;
        foreach (var pid in members)
        {
            if (pid != spared)
            {
                any = true;
                Signal(pid, PidFd.SigKill);
            }
        }

        return any;
    }

    /// <summary>Signals the postmaster and returns its PID, or 0 if no signal was sent.</summary>
    private int SignalPostmaster(int signal)
    {
        var postmaster = Postmaster();
        return postmaster != 0 && Signal(postmaster, signal) ? postmaster : 0;
    }

    /// <summary>Signals a process of this server, but never another process that has reused the PID.</summary>
    private bool Signal(int pid, int signal)
    {
        var held = PidFd.Open(pid);
        if (held < 0)
        {
            return false;
        }

        // Check again now that the pidfd is open, because the PID may have been reused since the scan.
        var sent = IsMember(pid) && _mayKill?.Invoke() != false && PidFd.Send(held, signal);
        _ = Close(held);
        return sent;
    }

    /// <summary>The system call number of getdents64(2), for which glibc before 2.30 has no wrapper.</summary>
    private static readonly long GetDirectoryEntries =
        RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 217 : 61;

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial long Syscall(long number, long descriptor, byte* buffer, long size);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "lseek")]
    private static partial long Seek(int descriptor, long offset, int whence);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int Close(int descriptor);
}
