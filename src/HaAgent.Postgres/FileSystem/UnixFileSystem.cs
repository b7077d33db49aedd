using System.Globalization;
using System.Runtime.InteropServices;
using HaAgent.Core.Server;

namespace HaAgent.Postgres.FileSystem;

/// <summary>File system operations that the .NET base library does not provide.</summary>
internal static unsafe partial class UnixFileSystem
{
    private const int CurrentDirectory = -100;

    // The mode bits of access(2).
    private const int ExecuteAccess = 1;
    private const int WriteAccess = 2;
    private const int ReadAccess = 4;

    /// <summary>Whether this process can create files in the directory.</summary>
    public static bool IsDirectoryWritable(string directory) => Access(directory, WriteAccess | ExecuteAccess) == 0;

    /// <summary>Returns the path if it is an existing directory, otherwise its nearest existing ancestor.</summary>
    public static string FindNearestExistingDirectory(string path)
    {
        while (!Directory.Exists(path) && Path.GetDirectoryName(path) is { } parent)
        {
            path = parent;
        }

        return path;
    }

    /// <summary>Creates a directory and its missing parents with mode 0700, as initdb and pg_basebackup do.</summary>
    public static void CreatePrivateDirectories(string path)
    {
        if (Directory.Exists(path))
        {
            return;
        }

        CreatePrivateDirectories(Path.GetDirectoryName(path)!); // The recursion ends at "/", which always exists.
        Directory.CreateDirectory(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }

    public static bool IsFileWritable(string file) => Access(file, WriteAccess) == 0;

    public static bool IsReadable(string file) => Access(file, ReadAccess) == 0;

    public static bool IsExecutable(string file) => File.Exists(file) && Access(file, ExecuteAccess) == 0;

    /// <summary>Returns the owner and permission bits, or null if the path does not exist or is inaccessible.</summary>
    public static (uint Owner, UnixFileMode Mode)? Stat(string path)
    {
        // struct statx is the same on every architecture: stx_uid at 20, stx_mode at 28.
        const uint TypeModeAndOwner = 0x1 | 0x2 | 0x8;
        var buffer = stackalloc byte[256];
        if (StatX(CurrentDirectory, path, 0, TypeModeAndOwner, buffer) != 0)
        {
            return null;
        }

        return (*(uint*)(buffer + 20), (UnixFileMode)(*(ushort*)(buffer + 28) & 0xFFF));
    }

    /// <summary>
    /// Returns the device and inode numbers, or the default value if the path does not exist or is inaccessible.
    /// </summary>
    public static FileIdentity GetIdentity(string path)
    {
        // stx_ino at 32, stx_dev_major and stx_dev_minor from 136.
        const uint InodeNumber = 0x100;
        var buffer = stackalloc byte[256];
        return StatX(CurrentDirectory, path, 0, InodeNumber, buffer) == 0
            ? new FileIdentity(*(ulong*)(buffer + 136), *(ulong*)(buffer + 32))
            : default;
    }

    /// <summary>
    /// Returns an ID that identifies a file across reboots and remounts: the birth time in nanoseconds, or the inode
    /// number if the file system has no birth times. Returns an empty string if the file cannot be examined.
    /// </summary>
    public static string GetPersistentId(string path)
    {
        // stx_mask at 0, stx_ino at 32, stx_btime at 80 (seconds) and 88 (nanoseconds).
        const uint InodeNumber = 0x100;
        const uint BirthTime = 0x800;
        var buffer = stackalloc byte[256];
        if (StatX(CurrentDirectory, path, 0, InodeNumber | BirthTime, buffer) != 0)
        {
            return "";
        }

        var (seconds, nanoseconds) = (*(long*)(buffer + 80), *(uint*)(buffer + 88));
        return (*(uint*)buffer & BirthTime) != 0 && seconds != 0
            ? string.Create(CultureInfo.InvariantCulture, $"btime:{seconds}.{nanoseconds:D9}")
            : string.Create(CultureInfo.InvariantCulture, $"inode:{*(ulong*)(buffer + 32)}");
    }

    /// <summary>The effective user ID of this process.</summary>
    public static uint CurrentUser => EffectiveUser();

    /// <summary>Returns the path with all symbolic links resolved, or null if the path does not exist.</summary>
    public static string? GetRealPath(string path)
    {
        const int MaxPathBytes = 4096;
        var buffer = stackalloc byte[MaxPathBytes];
        return RealPath(path, buffer) != null ? Marshal.PtrToStringUTF8((nint)buffer) : null;
    }

    /// <summary>Calls fsync on a directory, so that a rename or file creation in it survives a power loss.</summary>
    /// <exception cref="IOException">The directory could not be opened or fsynced.</exception>
    public static void SynchronizeDirectory(string directory)
    {
        const int ReadOnlyDirectoryCloseOnExec = 0x80000 | 0x10000;
        var descriptor = Open(directory, ReadOnlyDirectoryCloseOnExec, 0);
        if (descriptor < 0)
        {
            throw new IOException($"{directory} could not be opened: {Marshal.GetLastPInvokeErrorMessage()}");
        }

        var failed = Sync(descriptor) != 0;
        var reason = failed ? Marshal.GetLastPInvokeErrorMessage() : "";
        _ = CloseDescriptor(descriptor);
        if (failed)
        {
            throw new IOException($"{directory} could not be fsynced: {reason}");
        }
    }

    [LibraryImport("libc", EntryPoint = "access", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Access(string path, int mode);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int StatX(int directory, string path, int flags, uint mask, byte* buffer);

    [LibraryImport("libc", EntryPoint = "geteuid")]
    private static partial uint EffectiveUser();

    [LibraryImport("libc", EntryPoint = "realpath", StringMarshalling = StringMarshalling.Utf8)]
    private static partial byte* RealPath(string path, byte* resolved);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags, int mode);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int Sync(int descriptor);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int CloseDescriptor(int descriptor);
}
