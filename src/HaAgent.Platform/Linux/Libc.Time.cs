using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

public static unsafe partial class Libc
{
    // Clocks of clock_gettime(2).
    public const int CLOCK_MONOTONIC = 1;
    public const int CLOCK_BOOTTIME = 7;

    // The flag of timerfd_settime(2) for an absolute time.
    public const int TFD_TIMER_ABSTIME = 1;

    /// <summary>Reads a clock. See clock_gettime(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int clock_gettime(int clock, out TimeSpec time);

    /// <summary>
    /// Finds the CPU-time clock of a process. Returns 0 or an error number. See clock_getcpuclockid(3).
    /// </summary>
    [LibraryImport(LibraryName)]
    public static partial int clock_getcpuclockid(int pid, out int clock);

    /// <summary>Creates a timer and returns its descriptor, or -1. See timerfd_create(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int timerfd_create(int clock, int flags);

    /// <summary>
    /// Arms or disarms a timer. A <c>struct itimerspec</c> is four numbers: the seconds and nanoseconds of the
    /// interval, then those of the expiration. See timerfd_settime(2).
    /// </summary>
    [LibraryImport(LibraryName)]
    public static partial int timerfd_settime(int descriptor, int flags, long* timerSpec, long* previous);
}
