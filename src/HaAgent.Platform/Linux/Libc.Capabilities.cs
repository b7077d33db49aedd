using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

// Capabilities are attributes of a thread, so these functions affect only the calling thread. See capabilities(7).
public static unsafe partial class Libc
{
    public const int CAP_NET_ADMIN = 12;
    public const int CAP_NET_RAW = 13;

    // The operation of prctl(2) for the ambient set, and its first argument.
    public const int PR_CAP_AMBIENT = 47;
    public const int PR_CAP_AMBIENT_RAISE = 2;

    /// <summary>Reads the capability sets of a thread. See capget(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int capget(ReadOnlySpan<uint> header, Span<uint> sets);

    /// <summary>Replaces the capability sets of the calling thread. See capset(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int capset(ReadOnlySpan<uint> header, ReadOnlySpan<uint> sets);
}
