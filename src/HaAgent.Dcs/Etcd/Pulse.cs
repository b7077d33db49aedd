namespace HaAgent.Dcs.Etcd;

/// <summary>
/// Wakes any number of waiters. To avoid missing a signal, read <see cref="Next"/> before checking the condition.
/// </summary>
internal sealed class Pulse
{
    private TaskCompletionSource _next = New();

    public Task Next => FollowAsync(Volatile.Read(ref _next).Task);

    public void Beat() => Interlocked.Exchange(ref _next, New()).TrySetResult();

    // The wrapper task completes on the waiter's synchronization context. Continuations such as the timeout of
    // WaitAsync therefore run on the waiter's event loop, if it has one.
    private static async Task FollowAsync(Task beat) => await beat;

    // Continuations run asynchronously, so that the signaling thread does not run the waiters' code.
    private static TaskCompletionSource New() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
