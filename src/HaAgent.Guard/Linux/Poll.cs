using System.Runtime.InteropServices;

namespace HaAgent.Guard.Linux;

/// <summary>Waits for file descriptors or for a timeout with poll(2).</summary>
public static unsafe partial class Poll
{
    public const short In = 1;
    public const short Out = 4;

    /// <summary>Waits for one of the events. Returns false on timeout or if a signal interrupts the wait.</summary>
    public static bool Wait(int descriptor, short events, int milliseconds)
    {
        var entry = new Entry { Descriptor = descriptor, Events = events };
        return NativePoll(&entry, 1, milliseconds) > 0 && (entry.ReturnedEvents & events) != 0;
    }

    /// <summary>Waits until either descriptor is readable or a signal arrives. A descriptor of -1 is ignored.</summary>
    public static void Wait(int first, int second)
    {
        var entries = stackalloc Entry[2];
        entries[0] = new Entry { Descriptor = first, Events = In };
        entries[1] = new Entry { Descriptor = second, Events = In };
        _ = NativePoll(entries, 2, milliseconds: -1);
    }

    public static void Sleep(int milliseconds) => _ = NativePoll(entries: null, count: 0, milliseconds);

    [StructLayout(LayoutKind.Sequential)]
    private struct Entry
    {
        public int Descriptor;
        public short Events;
        public short ReturnedEvents;
    }

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int NativePoll(Entry* entries, nuint count, int milliseconds);
}
