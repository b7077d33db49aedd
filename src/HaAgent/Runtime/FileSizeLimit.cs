using HaAgent.Linux;

namespace HaAgent.Runtime;

/// <summary>Handles the file size limit of the process (<c>LimitFSIZE</c>, <c>ulimit -f</c>).</summary>
internal static class FileSizeLimit
{
    /// <summary>
    /// Ignores SIGXFSZ, so that a write beyond the limit fails as it would on a full disk. By default the signal would
    /// kill the agent when its log file reaches the limit.
    /// </summary>
    public static void IgnoreSignal() => _ = Libc.signal(Libc.SIGXFSZ, Libc.SIG_IGN);
}
