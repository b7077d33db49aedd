using HaAgent.Platform.Linux;

namespace HaAgent.Guard.Deadlines;

/// <summary>
/// Receives the wake-ups that the agent sends from <see cref="DeadlineRecord.TryArm"/> when the lease guard must check
/// the deadline immediately.
/// </summary>
/// <remarks>
/// The deadline record is a memory-mapped file, and a write to mapped memory raises no event. The agent therefore
/// updates the file's modification time, and this class watches the file with inotify.
/// </remarks>
internal sealed unsafe class WakeUpListener : IDisposable
{
    /// <summary>Starts watching the file of the deadline record.</summary>
    public WakeUpListener(string recordPath)
    {
        Descriptor = Libc.inotify_init1(Libc.O_NONBLOCK | Libc.O_CLOEXEC);
        if (Descriptor >= 0 && Libc.inotify_add_watch(Descriptor, recordPath, Libc.IN_ATTRIB) < 0)
        {
            Dispose();
        }
    }

    /// <summary>
    /// False if inotify could not be set up, for example because of the per-user limit. The guard must then poll more
    /// often.
    /// </summary>
    public bool IsAvailable => Descriptor >= 0;

    /// <summary>
    /// The inotify descriptor, which becomes readable after a wake-up, or -1 if inotify is unavailable.
    /// </summary>
    public int Descriptor { get; private set; }

    /// <summary>Discards all pending wake-ups.</summary>
    public void Drain()
    {
        if (IsAvailable)
        {
            const int BufferSize = 512;
            var events = stackalloc byte[BufferSize];
            while (Libc.read(Descriptor, events, BufferSize) > 0) { }
        }
    }

    public void Dispose()
    {
        if (Descriptor >= 0)
        {
            _ = Libc.close(Descriptor);
            Descriptor = -1;
        }
    }
}
