using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

public static unsafe partial class Libc
{
    // An option of waitpid(2).
    public const int WNOHANG = 1;

    // A scheduling policy for sched_setscheduler(2).
    public const int SCHED_FIFO = 1;

    // The limit on open files, for getrlimit(2).
    public const int RLIMIT_NOFILE = 7;

    // An operation of prctl(2).
    public const int PR_SET_DUMPABLE = 4;

    /// <summary>Reaps a child. Returns its PID, 0 if it is still running, or -1. See waitpid(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int waitpid(int pid, int* status, int options);

    /// <summary>
    /// Replaces the program of this process, and passes on the environment with which the process was started. The last
    /// element of <paramref name="argv"/> must be null. Returns only after a failure. See execv(3).
    /// </summary>
    [LibraryImport(LibraryName, SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int execv(string path, string?[] argv);

    /// <summary>Makes this process the leader of a new session. See setsid(2).</summary>
    [LibraryImport(LibraryName)]
    public static partial int setsid();

    /// <summary>
    /// Sets the scheduling policy of a thread. A <paramref name="pid"/> of 0 means the calling thread. See
    /// sched_setscheduler(2).
    /// </summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int sched_setscheduler(int pid, int policy, int* priority);

    /// <summary>Reads a resource limit of this process. See getrlimit(2).</summary>
    [LibraryImport(LibraryName)]
    public static partial int getrlimit(int resource, out ResourceLimit limit);

    /// <summary>Changes an attribute of this process. See prctl(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int prctl(int option, nuint first, nuint second, nuint third, nuint fourth);

    /// <summary>Returns the effective user ID. See geteuid(2).</summary>
    [LibraryImport(LibraryName)]
    public static partial uint geteuid();

    /// <summary>Sets the user IDs of this process. See setresuid(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int setresuid(uint real, uint effective, uint saved);

    /// <summary>Sets the group IDs of this process. See setresgid(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int setresgid(uint real, uint effective, uint saved);

    /// <summary>Sets the user as which the calling thread accesses files. See setfsuid(2).</summary>
    [LibraryImport(LibraryName)]
    public static partial int setfsuid(uint user);

    /// <summary>Sets the group as which the calling thread accesses files. See setfsgid(2).</summary>
    [LibraryImport(LibraryName)]
    public static partial int setfsgid(uint group);

    /// <summary>Sets the supplementary groups of this process to those of a user. See initgroups(3).</summary>
    [LibraryImport(LibraryName, SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int initgroups(string user, uint group);
}
