namespace HaAgent.Runtime;

/// <summary>
/// Raises the minimum size of the thread pool, so that blocking work does not delay network responses.
/// </summary>
/// <remarks>
/// Above its minimum, the pool adds only one or two threads per second. Hundreds of blocked calls, such as file
/// operations on a hung disk, would delay lease renewals for minutes. Up to the minimum, threads are created on demand
/// without delay. If even more threads block, renewals stop. The HA loop, which does not need the pool, then fences
/// PostgreSQL before the lease expires, and systemd restarts the agent.
/// </remarks>
internal static class ThreadPoolMinimum
{
    public const int Workers = 512;

    public static void Raise()
    {
        ThreadPool.GetMinThreads(out var workers, out var ports);
        ThreadPool.SetMinThreads(Math.Max(workers, Workers), Math.Max(ports, Environment.ProcessorCount));
    }
}
