namespace HaAgent.Dcs.Caching;

/// <summary>
/// Wakes any number of waiters. To avoid missing a signal, a waiter must read <see cref="Next"/> first, then check the
/// condition that it is waiting for, and only then await the task.
/// </summary>
internal sealed class BroadcastSignal
{
    private TaskCompletionSource _next = CreateSource();

    public Task Next => WaitOnCallerContextAsync(Volatile.Read(ref _next).Task);

    public void Signal() => Interlocked.Exchange(ref _next, CreateSource()).TrySetResult();

    // The wrapper task completes on the waiter's synchronization context, if there is one. Continuations of the
    // wrapper, such as the one that WaitAsync adds, therefore run there too.
    private static async Task WaitOnCallerContextAsync(Task signal) => await signal;

    // Continuations run asynchronously, so that the signaling thread does not run the waiters' code.
    private static TaskCompletionSource CreateSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
