using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

/// <summary>The fields of <c>struct statx</c> that HaAgent uses; see statx(2).</summary>
/// <remarks>The layout is the same on every architecture.</remarks>
[StructLayout(LayoutKind.Explicit, Size = 256)]
public readonly struct StatxBuffer
{
    [FieldOffset(0)]
    public readonly uint Mask;

    [FieldOffset(16)]
    public readonly uint Links;

    [FieldOffset(20)]
    public readonly uint Owner;

    [FieldOffset(24)]
    public readonly uint Group;

    [FieldOffset(28)]
    public readonly ushort Mode;

    [FieldOffset(32)]
    public readonly ulong Inode;

    [FieldOffset(80)]
    public readonly long BirthSeconds;

    [FieldOffset(88)]
    public readonly uint BirthNanoseconds;

    [FieldOffset(136)]
    public readonly uint DeviceMajor;

    [FieldOffset(140)]
    public readonly uint DeviceMinor;

    public bool IsRegularFile => (Mode & Libc.S_IFMT) == Libc.S_IFREG;

    public bool IsDirectory => (Mode & Libc.S_IFMT) == Libc.S_IFDIR;
}
