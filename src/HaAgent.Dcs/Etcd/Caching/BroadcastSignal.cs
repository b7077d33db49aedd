namespace HaAgent.Dcs.Etcd.Caching;

/// <summary>
/// Wakes any number of waiters. To avoid missing a signal, a waiter must read <see cref="Next"/> first, then check the
/// condition that it is waiting for, and only then await the task.
/// </summary>
internal sealed class BroadcastSignal
{
    private TaskCompletionSource _next = CreateSource();

    public Task Next => WaitOnCallerContextAsync(Volatile.Read(ref _next).Task);

    public void Signal() => Interlocked.Exchange(ref _next, CreateSource()).TrySetResult();

    // The wrapper task completes on the waiter's synchronization context. Continuations such as the timeout of
    // WaitAsync therefore run on the waiter's event loop, if it has one.
    private static async Task WaitOnCallerContextAsync(Task signal) => await signal;

    // Continuations run asynchronously, so that the signaling thread does not run the waiters' code.
    private static TaskCompletionSource CreateSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
