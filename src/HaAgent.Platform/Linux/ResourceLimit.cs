using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

/// <summary><c>struct rlimit</c>; see getrlimit(2).</summary>
[StructLayout(LayoutKind.Sequential)]
public readonly record struct ResourceLimit(ulong Soft, ulong Hard);
