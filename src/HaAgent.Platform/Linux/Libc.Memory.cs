using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

public static unsafe partial class Libc
{
    // Flags of mlockall(2).
    public const int MCL_CURRENT = 1;
    public const int MCL_FUTURE = 2;
    public const int MCL_ONFAULT = 4;

    // Commands of shmctl(2).
    public const int IPC_RMID = 0;
    public const int IPC_STAT = 2;
    public const int SHM_STAT = 13;
    public const int SHM_INFO = 14;

    // A flag of shmat(2).
    public const int SHM_RDONLY = 0x1000;

    /// <summary>Locks the pages of this process in memory. See mlockall(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int mlockall(int flags);

    /// <summary>Releases unused native heap memory to the kernel. See malloc_trim(3).</summary>
    [LibraryImport(LibraryName)]
    public static partial int malloc_trim(nuint keep);

    /// <summary>Controls a System V shared memory segment. See shmctl(2).</summary>
    [LibraryImport(LibraryName)]
    public static partial int shmctl(int id, int command, out SharedMemoryStatus status);

    /// <summary>Attaches a System V shared memory segment. Returns its address, or -1. See shmat(2).</summary>
    [LibraryImport(LibraryName)]
    public static partial nint shmat(int id, nint address, int flags);

    /// <summary>Detaches a System V shared memory segment. See shmdt(2).</summary>
    [LibraryImport(LibraryName)]
    public static partial int shmdt(nint address);
}
