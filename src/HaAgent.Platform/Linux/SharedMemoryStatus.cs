using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

/// <summary>The fields of <c>struct shmid_ds</c> that HaAgent uses; see shmctl(2).</summary>
[StructLayout(LayoutKind.Explicit, Size = 112)]
public readonly struct SharedMemoryStatus
{
    [FieldOffset(0)]
    public readonly uint Key;

    [FieldOffset(4)]
    public readonly uint Owner;

    [FieldOffset(80)]
    public readonly int CreatorPid;

    [FieldOffset(88)]
    public readonly ulong AttachCount;
}
