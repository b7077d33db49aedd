using System.Runtime.InteropServices;

namespace HaAgent.Guard;

/// <summary>
/// Receives the wake-ups that <see cref="DeadlineWord.TryArm"/> sends when the guard must check the deadline
/// immediately.
/// </summary>
/// <remarks>
/// A write to mapped memory raises no event, so the agent updates the file's modification time and this class watches
/// the file with inotify.
/// </remarks>
internal sealed unsafe partial class KnockListener : IDisposable
{
    private const int NonBlocking = 0x800;
    private const int CloseOnExec = 0x80000;
    private const uint Attributes = 4;

    /// <summary>Starts watching the file of the deadline record.</summary>
    public KnockListener(string wordFile)
    {
        Descriptor = Create(NonBlocking | CloseOnExec);
        if (Descriptor >= 0 && Watch(Descriptor, wordFile, Attributes) < 0)
        {
            Dispose();
        }
    }

    /// <summary>
    /// False if inotify could not be set up, for example because of the per-user limit. The guard must then poll more
    /// often.
    /// </summary>
    public bool Hears => Descriptor >= 0;

    /// <summary>
    /// The inotify descriptor, which becomes readable after a wake-up, or -1 if inotify is unavailable.
    /// </summary>
    public int Descriptor { get; private set; }

    /// <summary>Discards all pending wake-ups.</summary>
    public void Forget()
    {
        if (Hears)
        {
            const int Size = 512;
            var events = stackalloc byte[Size];
            while (Read(Descriptor, events, Size) > 0) { }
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
