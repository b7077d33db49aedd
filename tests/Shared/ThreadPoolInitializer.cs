using System.Runtime.CompilerServices;

namespace HaAgent;

/// <summary>
/// Raises the minimum size of the thread pool, as the agent does. Otherwise tests that compute or block would delay the
/// socket I/O of other tests for seconds.
/// </summary>
internal static class ThreadPoolInitializer
{
    [ModuleInitializer]
    public static void Initialize() => ThreadPool.SetMinThreads(workerThreads: 512, Environment.ProcessorCount);
}
