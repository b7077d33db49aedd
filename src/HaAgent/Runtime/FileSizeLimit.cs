using System.Runtime.InteropServices;

namespace HaAgent.Runtime;

/// <summary>Handles the file size limit of the process (<c>LimitFSIZE</c>, <c>ulimit -f</c>).</summary>
internal static partial class FileSizeLimit
{
    private const int SigXfsz = 25;
    private const nint SigIgn = 1;

    /// <summary>
    /// Ignores SIGXFSZ, so that a write beyond the limit fails as it would on a full disk. By default the signal would
    /// kill the agent when its log file reaches the limit.
    /// </summary>
    public static void IgnoreSignal() => _ = SetHandler(SigXfsz, SigIgn);

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SetHandler(int signal, nint handler);
}
