using System.Runtime.InteropServices;

namespace HaAgent.Guard.Deadlines;

/// <summary>
/// Receives the wake-ups that <see cref="DeadlineRecord.TryArm"/> sends when the guard must check the deadline
/// immediately.
/// </summary>
/// <remarks>
/// A write to mapped memory raises no event, so the agent updates the file's modification time and this class watches
/// the file with inotify.
/// </remarks>
internal sealed unsafe partial class WakeUpListener : IDisposable
{
    private const int NonBlocking = 0x800;
    private const int CloseOnExec = 0x80000;
    private const uint AttributesChanged = 4;

    /// <summary>Starts watching the file of the deadline record.</summary>
    public WakeUpListener(string recordPath)
    {
        Descriptor = Create(NonBlocking | CloseOnExec);
        if (Descriptor >= 0 && Watch(Descriptor, recordPath, AttributesChanged) < 0)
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
            while (Read(Descriptor, events, BufferSize) > 0) { }
        }
    }

    public void Dispose()
    {
        if (Descriptor >= 0)
        {
            _ = Close(Descriptor);
            Descriptor = -1;
        }
    }

    [LibraryImport("libc", EntryPoint = "inotify_init1")]
    private static partial int Create(int flags);

    [LibraryImport("libc", EntryPoint = "inotify_add_watch", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Watch(int descriptor, string path, uint events);

    [LibraryImport("libc", EntryPoint = "read")]
    private static partial nint Read(int descriptor, void* buffer, nuint size);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int Close(int descriptor);
}
