using HaAgent.Platform.Linux;

namespace HaAgent.Hosting.AgentProcess;

/// <summary>Queries the file descriptor limit of this process, and releases its unused memory.</summary>
internal static class ProcessResources
{
    /// <summary>
    /// Returns the soft limit on open files (<c>LimitNOFILE</c>, <c>ulimit -n</c>), or 1024 if the limit cannot be
    /// read.
    /// </summary>
    public static int GetOpenFileLimit()
    {
        const int fallbackLimit = 1024;
        return Libc.getrlimit(Libc.RLIMIT_NOFILE, out var limit) == 0
            ? (int)Math.Min(limit.Soft, int.MaxValue)
            : fallbackLimit;
    }

    /// <summary>Returns unused memory to the kernel. Pauses all threads for a few milliseconds.</summary>
    /// <remarks>
    /// An idle agent allocates too little to trigger a full garbage collection, so without this call its memory use
    /// would stay at its peak.
    /// </remarks>
    public static void ReleaseMemory()
    {
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        // Return freed native memory, such as that of closed OpenSSL sessions, to the kernel.
        _ = Libc.malloc_trim(0);
    }
}
