using HaAgent.Platform.Linux;
using HaAgent.Platform.Threading;
using Microsoft.Win32.SafeHandles;

namespace HaAgent.Platform.Processes;

/// <summary>Reports changes to a file or directory through inotify.</summary>
/// <remarks>
/// Creating a watch resolves the path and can hang on a failed disk. Do not create one on a thread that must not block.
/// </remarks>
public sealed class FileWatch : IDisposable
{
    private static readonly TimeSpan PollIntervalWithoutWatch = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan PollIntervalWithWatch = TimeSpan.FromMilliseconds(200);

    private readonly Descriptor _descriptor;
    private readonly IDisposable _registration;
    private volatile TaskCompletionSource _changed = CreateCompletionSource();

    private FileWatch(Descriptor descriptor, KernelEvents events)
    {
        _descriptor = descriptor;
        _registration = events.RegisterReadCallback(descriptor, once: false, OnEvent);
    }

    /// <summary>
    /// Creates a watch. Returns null if the path does not exist or the inotify limits are reached, in which case the
    /// caller must poll.
    /// </summary>
    public static FileWatch? TryCreate(string path, KernelEvents events)
    {
        const uint Changes = Libc.IN_MODIFY | Libc.IN_CLOSE_WRITE | Libc.IN_MOVED_TO | Libc.IN_CREATE;
        var descriptor = new Descriptor(Libc.inotify_init1(Libc.O_CLOEXEC | Libc.O_NONBLOCK));
        if (descriptor.IsInvalid || Libc.inotify_add_watch(descriptor.Number, path, Changes) < 0)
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

    /// <summary>Waits for a change, the exit of the server, the next poll, or the end of the remaining time.</summary>
    /// <param name="changed">An earlier value of <see cref="Changed"/>; null if there is no watch.</param>
    public static Task WaitAsync(
        Task? changed,
        Task exited,
        TimeSpan remaining,
        TimeProvider clock,
        CancellationToken cancellationToken
    )
    {
        var interval = changed is null ? PollIntervalWithoutWatch : PollIntervalWithWatch;
        var timeout = remaining < interval ? remaining : interval;
        return TaskWait.WaitForAnyAsync(clock, timeout, cancellationToken, exited, changed ?? exited);
    }

    public void Dispose()
    {
        _registration.Dispose();

        // The kernel takes several milliseconds to close an inotify descriptor, and clients may be waiting.
        _ = Task.Run(_descriptor.Dispose).Observe("closing an inotify descriptor");
    }

    private unsafe void OnEvent()
    {
        const int BufferBytes = 4096;
        var buffer = stackalloc byte[BufferBytes];

        // KernelEvents keeps the descriptor open while this callback runs.
        while (Libc.read(_descriptor.Number, buffer, BufferBytes) > 0) { }

        Interlocked.Exchange(ref _changed!, CreateCompletionSource()).TrySetResult();
    }

    private static TaskCompletionSource CreateCompletionSource() =>
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Owns an inotify descriptor, and closes it when disposed.</summary>
    public sealed class Descriptor : SafeHandleMinusOneIsInvalid
    {
        public Descriptor(int descriptor)
            : base(ownsHandle: true) => SetHandle(descriptor);

        public int Number => (int)handle;

        protected override bool ReleaseHandle() => Libc.close(Number) == 0;
    }
}
