using System.Runtime.InteropServices;

namespace HaAgent.Guard;

/// <summary>A timerfd on CLOCK_BOOTTIME, the clock that keeps running while the machine is suspended.</summary>
public sealed unsafe partial class BoottimeTimer : IDisposable
{
    private const int Absolute = 1;
    private readonly int _descriptor;

    /// <summary>Creates a disarmed timer.</summary>
    /// <exception cref="IOException"><c>timerfd_create</c> failed.</exception>
    public BoottimeTimer()
    {
        const int CloseOnExec = 0x80000;
        _descriptor = Create(LinuxClock.Boottime, CloseOnExec);
        if (_descriptor < 0)
        {
            throw new IOException($"timerfd_create failed: {Marshal.GetLastPInvokeErrorMessage()}");
        }
    }

    /// <summary>Blocks until the given time, which may be in the past. A signal can end the wait early.</summary>
    /// <param name="instant">Nanoseconds of CLOCK_BOOTTIME; must be positive.</param>
    /// <param name="caller">A file descriptor that ends the wait when it becomes readable, or -1 for none.</param>
    public void SleepUntil(long instant, int caller = -1)
    {
        Set(instant);
        Poll.Wait(_descriptor, caller);
    }

    /// <summary>
    /// Sets the time at which <see cref="Sleep"/> returns. This also affects a call that is already waiting.
    /// </summary>
    /// <param name="instant">Nanoseconds of CLOCK_BOOTTIME, or 0 to disarm the timer.</param>
    public void Set(long instant)
    {
        var time = stackalloc long[4];
        (time[0], time[1]) = (0, 0); // it_interval: zero makes this a one-shot timer
        (time[2], time[3]) = (instant / 1_000_000_000, instant % 1_000_000_000);
        _ = SetTime(_descriptor, Absolute, time, null);
    }

    /// <summary>Blocks until the time given to <see cref="Set"/>. A signal can end the wait early.</summary>
    public void Sleep() => Poll.Wait(_descriptor, -1);

    public void Dispose() => _ = Close(_descriptor);

    [LibraryImport("libc", EntryPoint = "timerfd_create", SetLastError = true)]
    private static partial int Create(int clock, int flags);

    [LibraryImport("libc", EntryPoint = "timerfd_settime")]
    private static partial int SetTime(int descriptor, int flags, long* time, long* before);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int Close(int descriptor);
}
