namespace HaAgent.Platform.Linux;

/// <summary>Runs work that may block for a long time, and that is first needed after the agent has started.</summary>
public static class BlockingWork
{
    /// <summary>Runs the work on a new thread, or on the thread pool if the limit on processes is reached.</summary>
    public static Task RunAsync(Action work) =>
        RunAsync(() =>
        {
            work();
            return true;
        });

    /// <inheritdoc cref="RunAsync(Action)"/>
    public static Task<T> RunAsync<T>(Func<T> work)
    {
        try
        {
            return Start(TaskCreationOptions.LongRunning);
        }
        catch (TaskSchedulerException)
        {
            return Start(TaskCreationOptions.PreferFairness);
        }

        Task<T> Start(TaskCreationOptions options) =>
            Task.Factory.StartNew(
                work,
                CancellationToken.None,
                options | TaskCreationOptions.RunContinuationsAsynchronously,
                TaskScheduler.Default
            );
    }
}
