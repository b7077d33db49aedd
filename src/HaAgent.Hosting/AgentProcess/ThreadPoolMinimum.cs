namespace HaAgent.Hosting.AgentProcess;

/// <summary>
/// Raises the minimum size of the thread pool, so that blocking work does not delay network responses.
/// </summary>
/// <remarks>
/// Up to its minimum, the pool creates threads on demand without delay. Above the minimum, it adds only one or two per
/// second, so hundreds of blocked calls, such as file operations on a hung disk, would delay lease renewals for
/// minutes. If more than <see cref="MinWorkerThreads"/> threads block, renewals stop even with the raised minimum. The
/// HA loop, which does not need the pool, then fences PostgreSQL before the lease expires, and systemd restarts the
/// agent.
/// </remarks>
internal static class ThreadPoolMinimum
{
    public const int MinWorkerThreads = 512;

    public static void Raise()
    {
        ThreadPool.GetMinThreads(out var workers, out var completionPortThreads);
        ThreadPool.SetMinThreads(
            Math.Max(workers, MinWorkerThreads),
            Math.Max(completionPortThreads, Environment.ProcessorCount)
        );
    }
}
