using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

public static unsafe partial class Libc
{
    // Events of poll(2).
    public const short POLLIN = 1;
    public const short POLLOUT = 4;

    // Events of inotify(7).
    public const uint IN_MODIFY = 0x2;
    public const uint IN_ATTRIB = 0x4;
    public const uint IN_CLOSE_WRITE = 0x8;
    public const uint IN_MOVED_TO = 0x80;
    public const uint IN_CREATE = 0x100;

    /// <summary>Waits for events on descriptors. A timeout of -1 means no timeout. See poll(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int poll(PollFd* entries, nuint count, int milliseconds);

    /// <summary>Creates an event counter and returns its descriptor, or -1 on error. See eventfd(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int eventfd(uint initial, int flags);

    /// <summary>Creates an inotify instance and returns its descriptor, or -1. See inotify_init1(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int inotify_init1(int flags);

    /// <summary>Watches a path and returns the watch descriptor, or -1 on error. See inotify_add_watch(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int inotify_add_watch(int descriptor, string path, uint mask);
}
