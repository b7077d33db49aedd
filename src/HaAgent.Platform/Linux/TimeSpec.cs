using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

/// <summary><c>struct timespec</c>; see clock_gettime(2).</summary>
[StructLayout(LayoutKind.Sequential)]
public readonly record struct TimeSpec(long Seconds, long Nanoseconds);
