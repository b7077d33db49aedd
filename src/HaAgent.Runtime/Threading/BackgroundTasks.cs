namespace HaAgent.Runtime.Threading;

/// <summary>Tracks tasks that the HA loop has started and does not await.</summary>
internal sealed class BackgroundTasks(WakeUp wake, FaultBarrier faults)
{
    private readonly List<Task> _running = [];

    public FaultBarrier Faults => faults;

    /// <summary>Starts work behind the fault barrier: an exception is logged and does not stop the agent.</summary>
    public void RunWithFaultBarrier(string activity, Func<Task> work) => Track(faults.RunAsync(activity, work));

    /// <summary>
    /// Tracks a running task. If the task throws, the HA loop fences PostgreSQL in its next cycle and the agent exits.
    /// </summary>
    public void Track(Task task)
    {
        if (!task.IsCompletedSuccessfully)
        {
            _running.Add(task);
            task.ContinueWith(
                static (_, state) => ((WakeUp)state!).Set(),
                state: wake,
                CancellationToken.None,
                TaskContinuationOptions.ExecuteSynchronously,
                TaskScheduler.Default
            );
        }
    }

    /// <summary>
    /// Removes completed tasks and rethrows the exception of a failed one. Canceled tasks are ignored.
    /// </summary>
    public void ThrowIfFaulted()
    {
        for (var i = _running.Count - 1; i >= 0; i--)
        {
            var task = _running[i];
            if (task.IsCompleted)
            {
                _running.RemoveAt(i);
                if (task.IsFaulted)
                {
                    task.GetAwaiter().GetResult();
                }
            }
        }
    }
}
