using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

/// <summary>The fields of <c>struct statvfs</c> that the agent reads.</summary>
[StructLayout(LayoutKind.Explicit, Size = 112)]
public readonly record struct StatVfsBuffer
{
    [field: FieldOffset(8)]
    public long BlockSize { get; init; }

    [field: FieldOffset(16)]
    public long Blocks { get; init; }

    [field: FieldOffset(24)]
    public long FreeBlocks { get; init; }

    [field: FieldOffset(32)]
    public long AvailableBlocks { get; init; }

    [field: FieldOffset(40)]
    public long Inodes { get; init; }

    [field: FieldOffset(56)]
    public long AvailableInodes { get; init; }

    [field: FieldOffset(72)]
    public long Flags { get; init; }
}
