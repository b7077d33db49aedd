namespace HaAgent.Platform.Linux;

/// <summary>Waits for file descriptors or for a timeout with poll(2).</summary>
public static unsafe class Poll
{
    public const short In = Libc.POLLIN;
    public const short Out = Libc.POLLOUT;

    /// <summary>Waits for one of the events. Returns false on timeout or if a signal interrupts the wait.</summary>
    public static bool Wait(int descriptor, short events, int milliseconds)
    {
        var entry = new PollFd { Descriptor = descriptor, Events = events };
        return Libc.poll(&entry, 1, milliseconds) > 0 && (entry.ReturnedEvents & events) != 0;
    }

    /// <summary>Waits until either descriptor is readable or a signal arrives. A descriptor of -1 is ignored.</summary>
    public static void Wait(int first, int second)
    {
        var entries = stackalloc PollFd[2];
        entries[0] = new PollFd { Descriptor = first, Events = In };
        entries[1] = new PollFd { Descriptor = second, Events = In };
        _ = Libc.poll(entries, 2, milliseconds: -1);
    }

    public static void Sleep(int milliseconds) => _ = Libc.poll(entries: null, count: 0, milliseconds);
}
