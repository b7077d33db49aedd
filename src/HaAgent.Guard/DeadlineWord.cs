using System.Buffers.Binary;
using System.Globalization;
using System.IO.MemoryMappedFiles;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace HaAgent.Guard;

/// <summary>
/// Until when the server of one data directory may be writable: one 64-bit word in a small mapped file in the run
/// directory, shared by the agent, which extends it, and the guard, which acts on it.
/// </summary>
/// <remarks>
/// <para>Little-endian. 0: magic, 8 bytes. 8: protocol version, 4. 16: boot id, 16. 32: SHA-256 of the data
/// directory's path, 32. 64: lease id, 8. 72: margin in nanoseconds, 8. 80: device, 8. 88: inode, 8. 96: the agent's
/// pid, 8, and 104: its start time, 8. 112: the guard's pid, 4, 116: its version, 4, and 120: when it last looked, in
/// nanoseconds, 8. 128: <b>the word</b>, 8. 136: the pid of an agent that wakes its guard, 8.
/// 144: the lease of the member key, 8. 512: length of the data directory's path, 4, and its bytes.</para>
/// <para>
/// The word: 0 disarmed; -1 fired; else the deadline in nanoseconds of CLOCK_BOOTTIME. It is changed only by compare-and-swap. So the agent can
/// never extend a deadline after the guard has acted on it, and the guard never acts on a deadline that was just extended. Magic, boot id, guard
/// and word are at the same place in every version of the protocol.
/// </para>
/// <para>
/// When a process is killed, the file stays in the page cache, so nothing needs to be flushed. After a crash of the machine the boot id is
/// another one, which makes the file invalid. All members may be called from any thread; none of the guard's allocates after <see
/// cref="Watch"/>.
/// </para>
/// </remarks>
public sealed unsafe class DeadlineWord : IDisposable
{
    public const int Length = 8192;
    public const int ProtocolVersion = 2;
    public const int LeaseIdOffset = 64;
    public const int WordOffset = 128;

    /// <summary>How often a guard looks at the word by itself, in nanoseconds. The agent can wake it before that.</summary>
    public const long GuardLooksEvery = 1_000_000_000;

    private const int VersionOffset = 8;
    private const int BootIdOffset = 16;
    private const int PathHashOffset = 32;
    private const int MarginOffset = 72;
    private const int DeviceOffset = 80;
    private const int InodeOffset = 88;
    private const int AgentPidOffset = 96;
    private const int AgentStartOffset = 104;
    private const int GuardPidOffset = 112;
    private const int GuardLookOffset = 120;
    private const int KnocksOffset = 136;
    private const int MemberLeaseOffset = 144;
    private const int PathOffset = 512;

    private readonly SafeFileHandle _handle;
    private readonly MemoryMappedFile _file;
    private readonly MemoryMappedViewAccessor _view;
    private readonly byte* _bytes;

    private DeadlineWord(SafeFileHandle handle, MemoryMappedFile file, string path)
    {
        _handle = handle;
        _file = file;
        Path = path;
        _view = file.CreateViewAccessor(0, Length);
        _view.SafeMemoryMappedViewHandle.AcquirePointer(ref _bytes);
    }

    public string Path { get; }

    /// <summary>The deadline that an earlier agent has left: nanoseconds of CLOCK_BOOTTIME; null when disarmed or fired.</summary>
    public long? Predecessor { get; private set; }

    public WordState State => WordRules.StateOf(Word);

    /// <summary>Nanoseconds of CLOCK_BOOTTIME; null unless armed.</summary>
    public long? Deadline => Word is > 0 and var deadline ? deadline : null;

    /// <summary>Nanoseconds from the deadline to the lease's end.</summary>
    public long Margin => Volatile.Read(ref At(MarginOffset));

    /// <summary>Device and inode of the data directory; zeros while not known.</summary>
    public (long Device, long Inode) Identity =>
        (Volatile.Read(ref At(DeviceOffset)), Volatile.Read(ref At(InodeOffset)));

    /// <summary>The leases last recorded for the leader key and the member key; 0 where none was.</summary>
    public (long Leader, long Member) Leases =>
        (Volatile.Read(ref At(LeaseIdOffset)), Volatile.Read(ref At(MemberLeaseOffset)));

    /// <summary>The agent that keeps the word, and when it started (clock ticks since boot); zeros without one.</summary>
    public (int Pid, long StartTicks) Agent
    {
        get => ((int)Volatile.Read(ref At(AgentPidOffset)), Volatile.Read(ref At(AgentStartOffset)));
        set
        {
            Volatile.Write(ref At(AgentPidOffset), 0);
            Volatile.Write(ref At(AgentStartOffset), value.StartTicks);
            Volatile.Write(ref At(KnocksOffset), value.Pid);
            Volatile.Write(ref At(AgentPidOffset), value.Pid);
        }
    }

    /// <summary>Whether the agent wakes its guard when that matters: <see cref="TryArm"/>. An agent of an earlier version does not.</summary>
    public bool AgentKnocks =>
        Volatile.Read(ref At(KnocksOffset)) is var pid && pid != 0 && pid == Volatile.Read(ref At(AgentPidOffset));

    /// <summary>The guard that watches the word; 0 when none ever did.</summary>
    public int GuardPid => (int)Volatile.Read(ref At(GuardPidOffset));

    /// <summary>The version of the protocol that this guard speaks.</summary>
    public int GuardVersion => (int)(Volatile.Read(ref At(GuardPidOffset)) >> 32);

    /// <summary>When the guard last looked at the word, nanoseconds of CLOCK_BOOTTIME.</summary>
    public long GuardLookedAt
    {
        get => Volatile.Read(ref At(GuardLookOffset));
        set => Interlocked.Exchange(ref At(GuardLookOffset), value); // visible before the guard reads the word, because TryArm depends on it
    }

    private static ReadOnlySpan<byte> Magic => "HAAGDEAD"u8;

    private long Word => Volatile.Read(ref At(WordOffset));

    /// <summary>
    /// For the agent: takes over the word that an earlier agent has left for this data directory in this boot, or creates a new one.
    /// </summary>
    /// <param name="runDirectory">
    /// Survives the agent but need not survive the machine, e.g. <c>/run/haagent</c>.
    /// </param>
    /// <param name="bootId">Tests only; otherwise what the kernel says.</param>
    /// <exception cref="IOException">The run directory cannot be written.</exception>
    /// <exception cref="UnauthorizedAccessException">Likewise.</exception>
    public static DeadlineWord Open(string runDirectory, string dataDirectory, Guid? bootId = null)
    {
        var path = System.IO.Path.Join(runDirectory, $"deadline-{DataDirectoryKey.Of(dataDirectory)}");
        OwnFile.Ensure(path);
        var word = Map(path, FileMode.OpenOrCreate);
        word.Adopt(bootId ?? CurrentBootId(), DataDirectoryKey.Hash(dataDirectory), dataDirectory);
        return word;
    }

    /// <summary>For the guard: opens an existing word of this boot and protocol.</summary>
    /// <exception cref="IOException">There is none, or it is not of this boot and protocol version.</exception>
    public static DeadlineWord Watch(string path)
    {
        if (new FileInfo(path) is not { Exists: true, Length: Length })
        {
            throw new IOException($"{path} is no deadline word");
        }

        var word = Map(path, FileMode.Open);
        var header = new ReadOnlySpan<byte>(word._bytes, LeaseIdOffset);
        Span<byte> expected = stackalloc byte[PathHashOffset];
        Header(expected, CurrentBootId());
        if (header[..PathHashOffset].SequenceEqual(expected))
        {
            return word;
        }

        word.Dispose();
        throw new IOException($"{path} is no deadline word of this boot and of version {ProtocolVersion}");
    }

    /// <summary>Call it before anything can become writable under this deadline, and after each confirmed renewal.</summary>
    /// <param name="deadline">Nanoseconds of CLOCK_BOOTTIME, above zero.</param>
    /// <param name="margin">Nanoseconds from the deadline to the lease's end.</param>
    /// <param name="leaseId">For whoever reads the file by hand: which lease the deadline was derived from; 0 without one.</param>
    /// <returns>False when the guard has fired: the word stays as it is.</returns>
    public bool TryArm(long deadline, long margin, long leaseId)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(deadline);
        if (State == WordState.Fired)
        {
            return false; // the guard uses the margin and the lease with which it has fired
        }

        Volatile.Write(ref At(LeaseIdOffset), leaseId);
        Volatile.Write(ref At(MarginOffset), margin);
        if (!WordRules.TrySet(ref At(WordOffset), deadline))
        {
            return false;
        }

        if (deadline < GuardLookedAt + GuardLooksEvery)
        {
            File.SetLastWriteTimeUtc(_handle, DateTime.UtcNow); // the guard would look too late by itself: this wakes it
        }

        return true;
    }

    /// <summary>No client backend is left and none can come, or the operator has paused the cluster.</summary>
    /// <returns>False when the guard has fired: the word stays as it is.</returns>
    public bool TryDisarm() => WordRules.TrySet(ref At(WordOffset), WordRules.Disarmed);

    /// <summary>For the guard: from now on this one watches, and an earlier guard ends.</summary>
    public void WatchedBy(int pid, int version = ProtocolVersion) =>
        Volatile.Write(ref At(GuardPidOffset), ((long)version << 32) | (uint)pid);

    /// <summary>For the guard: the deadline has come. False when it was changed in the meantime.</summary>
    public bool TryFire(long deadline) => WordRules.TryFire(ref At(WordOffset), deadline);

    /// <summary>After a firing, once no process of the data directory is left.</summary>
    public void Reset() => WordRules.Reset(ref At(WordOffset));

    /// <summary>Lets the next agent of this data directory recognise the member key as its own.</summary>
    public void RecordMemberLease(long leaseId) => Volatile.Write(ref At(MemberLeaseOffset), leaseId);

    /// <summary>Adds another way to recognise the data directory, once a disk could be asked.</summary>
    public void Identify(long device, long inode)
    {
        Volatile.Write(ref At(DeviceOffset), device);
        Volatile.Write(ref At(InodeOffset), inode);
    }

    /// <summary>The data directory's canonical path as the kernel writes it, without a terminator.</summary>
    public ReadOnlySpan<byte> DataDirectory()
    {
        var length = *(int*)(_bytes + PathOffset);
        return new(_bytes + PathOffset + sizeof(int), Math.Clamp(length, 0, Length - PathOffset - sizeof(int)));
    }

    public void Dispose()
    {
        _view.SafeMemoryMappedViewHandle.ReleasePointer();
        _view.Dispose();
        _file.Dispose();
    }

    private ref long At(int offset) => ref *(long*)(_bytes + offset);

    private static DeadlineWord Map(string path, FileMode mode)
    {
        var options = new FileStreamOptions
        {
            Mode = mode,
            Access = FileAccess.ReadWrite,
            Share = FileShare.ReadWrite, // agent and guard have it open together
        };
        if (mode != FileMode.Open)
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        var stream = new FileStream(path, options);
        try
        {
            Fill(stream);
        }
        catch (IOException)
        {
            stream.Dispose();
            throw;
        }

        return new DeadlineWord(
            stream.SafeFileHandle,
            MemoryMappedFile.CreateFromFile(
                stream,
                null,
                Length,
                MemoryMappedFileAccess.ReadWrite,
                HandleInheritability.None,
                leaveOpen: false
            ),
            path
        );
    }

    private static void Fill(FileStream stream)
    {
        if (stream.Length < Length)
        {
            // Written, not only resized: if a memory file system is full, this fails here and not by a signal later.
            stream.Seek(0, SeekOrigin.End);
            stream.Write(new byte[Length - stream.Length]);
            stream.Flush();
        }
    }

    /// <summary>
    /// Takes over an earlier agent's word, or creates a new one when the file does not hold its word for this boot.
    /// </summary>
    private void Adopt(Guid bootId, ReadOnlySpan<byte> pathHash, string dataDirectory)
    {
        var header = new Span<byte>(_bytes, LeaseIdOffset);
        Span<byte> expected = stackalloc byte[LeaseIdOffset];
        expected.Clear();
        Header(expected, bootId);
        pathHash.CopyTo(expected[PathHashOffset..]);

        // A word of another version is valid too, and its guard continues until it is replaced.
        var version = header.Slice(VersionOffset, sizeof(int));
        version.CopyTo(expected[VersionOffset..]);
        var known = header.SequenceEqual(expected);
        Header(expected, bootId);
        if (known)
        {
            Predecessor = Deadline;
        }
        else
        {
            // Disarm first, so that nobody reads another agent's deadline under our header.
            Interlocked.Exchange(ref At(WordOffset), WordRules.Disarmed);
            new Span<byte>(_bytes + LeaseIdOffset, WordOffset - LeaseIdOffset).Clear();
            RecordMemberLease(0);
        }

        WritePath(dataDirectory);
        expected.CopyTo(header);
    }

    private void WritePath(string dataDirectory)
    {
        var bytes = Encoding.UTF8.GetBytes(DataDirectoryKey.Resolve(dataDirectory));
        if (bytes.Length > Length - PathOffset - sizeof(int))
        {
            throw new IOException(
                $"The path of the data directory is longer than a deadline word can hold: {dataDirectory}"
            );
        }

        *(int*)(_bytes + PathOffset) = bytes.Length;
        bytes.CopyTo(new Span<byte>(_bytes + PathOffset + sizeof(int), bytes.Length));
    }

    private static void Header(Span<byte> header, Guid bootId)
    {
        Magic.CopyTo(header);
        BinaryPrimitives.WriteInt32LittleEndian(header[VersionOffset..], ProtocolVersion);
        bootId.TryWriteBytes(header[BootIdOffset..]);
    }

    private static Guid CurrentBootId() =>
        Guid.Parse(File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim(), CultureInfo.InvariantCulture);
}
