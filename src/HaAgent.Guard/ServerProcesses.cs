using System.Runtime.InteropServices;
using System.Text;

namespace HaAgent.Guard;

/// <summary>The PostgreSQL processes of one data directory. It finds them through <c>/proc</c> only, and ends them by signals only.</summary>
/// <remarks>
/// <para>
/// <see cref="DirectoryMatch"/> decides which processes belong to the directory.
/// Nothing here reads the data directory. <c>/proc/PID/cwd</c> comes from the kernel's memory, so it works while the disk hangs, and a reused
/// pid cannot be mistaken for the old process. All PostgreSQL processes work in their data directory. Archive commands do so too, but they are
/// not called postgres and are left alone. So is a single-user server.
/// </para>
/// <para>After the constructor nothing allocates. Not for use by two threads at a time.</para>
/// </remarks>
public sealed unsafe partial class ServerProcesses : IDisposable
{
    internal const int MostPasses = 50;
    internal const int PauseMs = 1;

    /// <summary>A process that has got SIGKILL and is still there after this and all shorter pauses is not waited for any more.</summary>
    private const int LongestPauseMs = 128;

    private const int MostMembers = 8192;
    private const int ListRoom = 64 * 1024;
    private const int LinkRoom = 4096;

    private readonly byte[][] _directories;
    private readonly int[] _pids = new int[MostMembers];
    private readonly int[] _pidsBefore = new int[MostMembers];
    private readonly Func<bool>? _mayKill;
    private readonly byte* _list = (byte*)NativeMemory.Alloc(ListRoom);
    private readonly byte* _link = (byte*)NativeMemory.Alloc(LinkRoom);
    private readonly int _proc;
    private int _before;

    /// <param name="directories">The data directory's paths as the kernel may write them: canonical ones.</param>
    /// <exception cref="IOException"><c>/proc</c> cannot be opened.</exception>
    public ServerProcesses(params IEnumerable<string> directories)
        : this([.. directories.Select(Encoding.UTF8.GetBytes)]) { }

    /// <param name="directories">Likewise, as bytes.</param>
    /// <param name="mayKill">
    /// It is asked for each process after we hold it. So a server that is started after the answer became "no" is never signalled, however long
    /// this code was delayed. Null: always yes.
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

    /// <summary>The pids of the processes that are there now; valid until the next call.</summary>
    public ReadOnlySpan<int> Scan()
    {
        var count = 0;
        _ = Seek(_proc, 0, 0);
        for (long length; (length = Syscall(GetDirectoryEntries, _proc, _list, ListRoom)) > 0; )
        {
            // struct linux_dirent64: inode 8, offset 8, length of the record 2, type 1, name, 0.
            for (var at = 0; at < length; at += *(ushort*)(_list + at + 16))
            {
                var pid = (int)Proc.Number(MemoryMarshal.CreateReadOnlySpanFromNullTerminated(_list + at + 19));
                if (pid > 0 && count < MostMembers && IsMember(pid))
                {
                    _pids[count++] = pid;
                }
            }
        }

        return _pids.AsSpan(0, count);
    }

    /// <summary>Whether the process works in the data directory and is a PostgreSQL server, but not a single-user one.</summary>
    public bool IsMember(int pid) =>
        DirectoryMatch.IsServerIn(pid, _directories, Identity) && !PostgresProcess.IsSingleUser(pid);

    /// <summary>The postmaster; 0 when there is none, or when it is gone and has left other processes.</summary>
    public int Postmaster() => PostgresProcess.PostmasterOf(Scan());

    /// <summary>The data directory itself, even if it was moved. Known after its server was seen once.</summary>
    public (long Device, long Inode) Identity { get; set; }

    /// <summary>Finds <see cref="Identity"/> from the folder in which a process works. False when that is not possible.</summary>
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

    /// <summary>Ends all processes within the given time: by an immediate stop if possible, otherwise by SIGKILL.</summary>
    /// <param name="orderly">Nanoseconds that an immediate stop (SIGQUIT) gets.</param>
    /// <returns>Whether more than the immediate stop was needed.</returns>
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

    /// <summary>Freezes the postmaster, kills all other processes, then the postmaster.</summary>
    /// <remarks>
    /// A frozen postmaster starts no new processes. The search is repeated until it finds nothing twice in a row, or always the same. A process
    /// that cannot die, because it waits for a disk, does not block this for ever: the kernel will not let it run another instruction of its
    /// own.
    /// </remarks>
    public void Kill()
    {
        var postmaster = SignalPostmaster(PidFd.SigStop);

        // The signal is sent, but the postmaster may just be starting a process. Its state says when it has stopped.
        for (var i = 0; postmaster != 0 && i < MostPasses && !Proc.StandsStill(postmaster); i++)
        {
            Poll.Pause(PauseMs);
        }

        KillAllBut(postmaster, longestPause: PauseMs);
        KillAllBut(0, LongestPauseMs);
    }

    /// <summary>Two looks in a row found nothing.</summary>
    public bool IsEmpty() => Scan().IsEmpty && Scan().IsEmpty;

    /// <summary>Does everything that ending a server does, but with processes that do not exist, and with no signal to this one.</summary>
    /// <exception cref="IOException">A process cannot be held or signalled: nothing could be ended.</exception>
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
        if (held < 0 || !PidFd.Send(held, 0))
        {
            throw new IOException(
                $"pidfd_open is refused ({Marshal.GetLastPInvokeErrorMessage()}): the guard could end nothing"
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
    /// Searches again until it finds nothing twice in a row. While it finds the same processes as before, each pause is twice as long: a process
    /// that cannot die must not cost the processor time that others need.
    /// </summary>
    /// <param name="longestPause">Milliseconds: it ends when it would have to wait longer than that.</param>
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

    /// <summary>True when there was anybody.</summary>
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

    /// <returns>The pid of the postmaster that was signalled; 0 when there is none.</returns>
    private int SignalPostmaster(int signal)
    {
        var postmaster = Postmaster();
        return postmaster != 0 && Signal(postmaster, signal) ? postmaster : 0;
    }

    /// <summary>Signals a process of this server, and never another one that got its number in the meantime.</summary>
    private bool Signal(int pid, int signal)
    {
        var held = PidFd.Open(pid);
        if (held < 0)
        {
            return false;
        }

        // Checked again now that we hold it: the number may have been reused since the search.
        var sent = IsMember(pid) && _mayKill?.Invoke() != false && PidFd.Send(held, signal);
        _ = Close(held);
        return sent;
    }

    /// <summary>getdents64(2), for which glibc before 2.30 has no wrapper.</summary>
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
