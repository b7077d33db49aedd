using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace HaAgent.Postgres.Processes;

/// <summary>Reports changes to a file or directory through inotify.</summary>
/// <remarks>
/// Creating a watch resolves the path and can hang on a failed disk. Do not create one on a thread that must not block.
/// </remarks>
internal sealed partial class FileWatch : IDisposable
{
    private readonly Descriptor _descriptor;
    private readonly IDisposable _registration;
    private volatile TaskCompletionSource _changed = CreateCompletionSource();

    private FileWatch(Descriptor descriptor, KernelEvents events)
    {
        _descriptor = descriptor;
        _registration = events.OnReadable(descriptor, once: false, OnEvent);
    }

    /// <summary>
    /// Returns null if the path does not exist or the inotify limits are reached. The caller must then poll.
    /// </summary>
    public static FileWatch? TryCreate(string path, KernelEvents events)
    {
        const int CloseOnExec = 0x80000;
        const int NonBlocking = 0x800;
        const uint Modified = 0x2,
            ClosedAfterWrite = 0x8,
            MovedTo = 0x80,
            Created = 0x100;
        var descriptor = new Descriptor(InotifyInit(CloseOnExec | NonBlocking));
        if (
            descriptor.IsInvalid
            || InotifyAddWatch(descriptor, path, Modified | ClosedAfterWrite | MovedTo | Created) < 0
        )
        {
            descriptor.Dispose();
            return null;
        }

        return new FileWatch(descriptor, events);
    }

    /// <summary>
    /// A task that completes at the next change. To avoid missing a change, get the task first, then read the file,
    /// then await the task.
    /// </summary>
    public Task Changed => _changed.Task;

    public void Dispose()
    {
        _registration.Dispose();
        _descriptor.Dispose();
    }

    private unsafe void OnEvent()
    {
        const int BufferBytes = 4096;
        var buffer = stackalloc byte[BufferBytes];
        while (Read(_descriptor, buffer, BufferBytes) > 0) { }

        Interlocked.Exchange(ref _changed!, CreateCompletionSource()).TrySetResult();
    }

    private static TaskCompletionSource CreateCompletionSource() =>
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    internal sealed class Descriptor : SafeHandleMinusOneIsInvalid
    {
        public Descriptor(int descriptor)
            : base(ownsHandle: true) => SetHandle(descriptor);

        protected override bool ReleaseHandle() => CloseDescriptor((int)handle) == 0;
    }

    [LibraryImport("libc", EntryPoint = "inotify_init1", SetLastError = true)]
    private static partial int InotifyInit(int flags);

    [LibraryImport(
        "libc",
        EntryPoint = "inotify_add_watch",
        SetLastError = true,
        StringMarshalling = StringMarshalling.Utf8
    )]
    private static partial int InotifyAddWatch(Descriptor descriptor, string path, uint mask);

    [LibraryImport("libc", EntryPoint = "read")]
    private static unsafe partial nint Read(Descriptor descriptor, void* buffer, nuint size);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int CloseDescriptor(int descriptor);
}
