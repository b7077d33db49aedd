using System.Runtime.InteropServices;

namespace HaAgent.Linux;

public static unsafe partial class Libc
{
    // Flags of mlockall(2).
    public const int MCL_CURRENT = 1;
    public const int MCL_FUTURE = 2;
    public const int MCL_ONFAULT = 4;

    // The command of shmctl(2) that removes a segment.
    public const int IPC_RMID = 0;

    /// <summary>Locks the pages of this process in memory. See mlockall(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int mlockall(int flags);

    /// <summary>Releases unused native heap memory to the kernel. See malloc_trim(3).</summary>
    [LibraryImport(LibraryName)]
    public static partial int malloc_trim(nuint keep);

    /// <summary>Controls a System V shared memory segment. See shmctl(2).</summary>
    [LibraryImport(LibraryName)]
    public static partial int shmctl(int id, int command, nint buffer);
}
