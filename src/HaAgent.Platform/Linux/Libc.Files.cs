using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

public static unsafe partial class Libc
{
    // Flags of open(2). The calls that create an eventfd, a timerfd or an inotify descriptor use the same values.
    public const int O_RDONLY = 0;
    public const int O_WRONLY = 0x1;
    public const int O_RDWR = 0x2;
    public const int O_CREAT = 0x40;
    public const int O_EXCL = 0x80;
    public const int O_APPEND = 0x400;
    public const int O_NONBLOCK = 0x800;
    public const int O_CLOEXEC = 0x80000;

    public static int O_DIRECTORY => IsArm64 ? 0x4000 : 0x10000;

    public static int O_TMPFILE => 0x400000 | O_DIRECTORY;

    private static long SYS_getdents64 => IsArm64 ? 61 : 217;

    // The origin for lseek(2).
    public const int SEEK_SET = 0;

    // Modes of fallocate(2).
    public const int FALLOC_FL_KEEP_SIZE = 0x1;
    public const int FALLOC_FL_PUNCH_HOLE = 0x2;
    public const int FALLOC_FL_COLLAPSE_RANGE = 0x8;

    // Operations of flock(2).
    public const int LOCK_EX = 2;
    public const int LOCK_NB = 4;

    /// <summary>Opens a file and returns its descriptor, or -1. See open(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int open(string path, int flags, int mode = 0);

    /// <summary>Opens a file whose path is a C string. See open(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int open(byte* path, int flags, int mode = 0);

    /// <summary>
    /// Closes a descriptor. Does not overwrite the <c>errno</c> that an earlier call has saved. See close(2).
    /// </summary>
    [LibraryImport(LibraryName)]
    public static partial int close(int descriptor);

    /// <summary>Returns the number of bytes read, or -1. See read(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial nint read(int descriptor, void* buffer, nuint size);

    /// <summary>Returns the number of bytes written, or -1. See write(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial nint write(int descriptor, void* buffer, nuint size);

    /// <summary>Writes to a file. The runtime keeps the handle open until the call returns. See write(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial nint write(SafeHandle file, ReadOnlySpan<byte> buffer, nuint size);

    /// <summary>Sets the file offset and returns it, or -1. See lseek(2).</summary>
    [LibraryImport(LibraryName)]
    public static partial long lseek(int descriptor, long offset, int whence);

    /// <summary>Flushes a file or directory to disk. See fsync(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int fsync(int descriptor);

    /// <summary>fallocate(2). Returns 0, or -1 on failure.</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int fallocate(int descriptor, int mode, long offset, long length);

    /// <summary>pwrite(2). Returns the number of bytes written, or -1 on failure.</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial nint pwrite(int descriptor, ReadOnlySpan<byte> buffer, nuint size, long offset);

    /// <summary>link(2). Returns 0, or -1 on failure.</summary>
    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    public static partial int link(string existingPath, string newPath);

    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    public static partial int rename(string existingPath, string newPath);

    /// <summary>unlink(2). Returns 0, or -1 on failure.</summary>
    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int unlink(string path);

    /// <summary>Acquires or releases an advisory lock on a file. See flock(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int flock(int descriptor, int operation);

    /// <summary>Sends a request to a device. See ioctl(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int ioctl(SafeHandle file, nuint request, void* argument);

    /// <summary>Creates a named pipe. See mkfifo(3).</summary>
    [LibraryImport(LibraryName, SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int mkfifo(string path, int mode);

    /// <summary>
    /// Reads directory entries. Returns their total size in bytes, 0 at the end of the directory, or -1 on error. See
    /// getdents64(2).
    /// </summary>
    /// <remarks>
    /// The system call is made through <c>syscall</c>, because glibc before 2.30 has no wrapper for it.
    /// </remarks>
    public static long getdents64(int descriptor, byte* buffer, long size) =>
        syscall(SYS_getdents64, descriptor, (long)buffer, size, 0);
}
