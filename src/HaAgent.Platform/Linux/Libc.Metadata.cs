using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

public static unsafe partial class Libc
{
    // Modes of access(2).
    public const int F_OK = 0;
    public const int X_OK = 1;
    public const int W_OK = 2;
    public const int R_OK = 4;

    // File types and permission bits; see inode(7).
    public const int S_IFMT = 0xF000;
    public const int S_IFDIR = 0x4000;
    public const int S_IFREG = 0x8000;
    public const int S_IRUSR = 0x100;
    public const int S_IWUSR = 0x80;
    public const int S_IRWXG = 0x38;
    public const int S_IRWXO = 0x7;
    public const int S_IROTH = 0x4;

    // The special directory descriptor, the flags and the field masks for statx(2).
    public const int AT_FDCWD = -100;
    public const int AT_SYMLINK_NOFOLLOW = 0x100;
    public const int AT_STATX_DONT_SYNC = 0x4000;
    public const uint STATX_TYPE = 0x1;
    public const uint STATX_MODE = 0x2;
    public const uint STATX_UID = 0x8;
    public const uint STATX_INO = 0x100;
    public const uint STATX_BASIC_STATS = 0x7ff;
    public const uint STATX_BTIME = 0x800;

    // A mount flag of statvfs(3).
    public const int ST_RDONLY = 1;

    // The maximum size of a path in bytes, including the terminating NUL; see realpath(3).
    public const int PATH_MAX = 4096;

    /// <summary>Returns 0 if the real user of this process has the given access to a file. See access(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int access(string path, int mode);

    /// <summary>Reads the status of a file. See statx(2).</summary>
    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int statx(int directory, string path, int flags, uint mask, out StatxBuffer status);

    /// <summary>Reads the status of a file whose path is a C string. See statx(2).</summary>
    [LibraryImport(LibraryName)]
    public static partial int statx(int directory, byte* path, int flags, uint mask, out StatxBuffer status);

    /// <summary>
    /// Reads the target of a symbolic link and returns its length, or -1 on error. No terminating NUL is written. See
    /// readlink(2).
    /// </summary>
    [LibraryImport(LibraryName)]
    public static partial nint readlink(byte* path, byte* buffer, nuint size);

    /// <summary>
    /// Returns the path with all symbolic links resolved, or null on error. <paramref name="resolved"/> must have room
    /// for <see cref="PATH_MAX"/> bytes. See realpath(3).
    /// </summary>
    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8)]
    public static partial byte* realpath(string path, byte* resolved);

    /// <summary>Returns the <c>dev_t</c> of a device. See makedev(3).</summary>
    [LibraryImport(LibraryName)]
    public static partial long gnu_dev_makedev(uint major, uint minor);

    /// <summary>Reads the status of the file system that holds a file. See statvfs(3).</summary>
    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int statvfs(string path, out StatVfsBuffer status);

    /// <summary>Changes the owner and the group of a file. See chown(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int chown(string path, uint owner, uint group);

    /// <summary>Changes the owner and the group of an open file. See fchown(2).</summary>
    [LibraryImport(LibraryName)]
    public static partial int fchown(int descriptor, uint owner, uint group);

    /// <summary>Reads an extended attribute and returns its length, or -1. See getxattr(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial nint getxattr(string path, string name, byte* value, nuint size);

    /// <summary>Sets an extended attribute. See setxattr(2).</summary>
    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int setxattr(string path, string name, byte* value, nuint size, int flags);

    /// <summary>Removes an extended attribute. See removexattr(2).</summary>
    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int removexattr(string path, string name);
}
