namespace HaAgent.Core.Model;

/// <summary>A timeline id: 1 for a new cluster, one more with each promotion. Zero means "not known".</summary>
/// <remarks>PostgreSQL documentation, "Timelines".</remarks>
public readonly record struct Timeline(uint Value) : IComparable<Timeline>
{
    public static readonly Timeline Unknown;

    /// <summary>The highest id that is accepted from outside. Ids up to it leave room for any arithmetic.</summary>
    public const uint Limit = 0xFFFFFF;

    public bool IsKnown => Value != 0;

    /// <summary><see cref="Unknown"/> unless the number is from 1 to <see cref="Limit"/>.</summary>
    public static Timeline FromInput(long? number) => number is > 0 and <= Limit ? new((uint)number) : Unknown;

    /// <summary>The highest of them; <see cref="Unknown"/> when there is none.</summary>
    public static Timeline Max(params ReadOnlySpan<Timeline> timelines)
    {
        var most = Unknown;
        foreach (var timeline in timelines)
        {
            most = timeline > most ? timeline : most;
        }

        return most;
    }

    public int CompareTo(Timeline other) => Value.CompareTo(other.Value);

    public static bool operator <(Timeline a, Timeline b) => a.Value < b.Value;

    public static bool operator >(Timeline a, Timeline b) => a.Value > b.Value;

    public static bool operator <=(Timeline a, Timeline b) => a.Value <= b.Value;

    public static bool operator >=(Timeline a, Timeline b) => a.Value >= b.Value;

    public override string ToString() => FormattableString.Invariant($"{Value}");
}

/// <summary>Where a server stands: a position on a timeline. Either part may be unknown.</summary>
public readonly record struct WalPosition(Timeline Timeline, Lsn Lsn)
{
    public static readonly WalPosition Unknown;

    /// <summary>The position on the newer timeline or, on the same timeline, the higher LSN.</summary>
    public static WalPosition Max(WalPosition a, WalPosition b) =>
        a.Timeline > b.Timeline || (a.Timeline == b.Timeline && a.Lsn >= b.Lsn) ? a : b;

    public override string ToString() => $"{Timeline}:{Lsn}";
}
