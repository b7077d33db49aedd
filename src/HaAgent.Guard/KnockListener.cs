using System.Runtime.InteropServices;

namespace HaAgent.Guard;

/// <summary>Notices when the agent wants its guard to look at the word at once (inotify): <see cref="DeadlineWord.TryArm"/>.</summary>
/// <remarks>A write to mapped memory wakes nobody. So the agent changes the file's modification time, and this class notices that.</remarks>
internal sealed unsafe partial class KnockListener : IDisposable
{
    private const int NonBlocking = 0x800;
    private const int CloseOnExec = 0x80000;
    private const uint Attributes = 4;

    /// <param name="wordFile">The file of the deadline word.</param>
    public KnockListener(string wordFile)
    {
        Descriptor = Create(NonBlocking | CloseOnExec);
        if (Descriptor >= 0 && Watch(Descriptor, wordFile, Attributes) < 0)
        {
            Dispose();
        }
    }

    /// <summary>False when the kernel has no listener left: their number is limited for each user. Then the guard must look often.</summary>
    public bool Hears => Descriptor >= 0;

    /// <summary>Can be read after a knock; -1 when there is none.</summary>
    public int Descriptor { get; private set; }

    /// <summary>Takes what was heard so far.</summary>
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
