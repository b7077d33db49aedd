using System.Numerics;

namespace HaAgent.Core.Rules.Sync;

/// <summary>A set of up to 64 members, each identified by its index in a list sorted by name.</summary>
/// <param name="Bits">Bit <c>i</c> is set if the member at index <c>i</c> is in the set.</param>
public readonly record struct MemberSet(ulong Bits)
{
    public int Count => BitOperations.PopCount(Bits);

    public bool IsEmpty => Bits == 0;

    /// <summary>The set that contains only the member with the lowest index; empty if this set is empty.</summary>
    public MemberSet First => new(Bits & (~Bits + 1));

    public static MemberSet operator |(MemberSet a, MemberSet b) => new(a.Bits | b.Bits);

    public static MemberSet operator &(MemberSet a, MemberSet b) => new(a.Bits & b.Bits);

    public static MemberSet operator -(MemberSet a, MemberSet b) => new(a.Bits & ~b.Bits);

    /// <summary>Formats the indexes, for example <c>{0,2}</c>.</summary>
    public override string ToString()
    {
        var bits = Bits;
        return $"{{{string.Join(',', Enumerable.Range(0, 64).Where(index => (bits >> index & 1) != 0))}}}";
    }
}
