namespace HaAgent.Bench.Compare.Plans;

/// <summary>The cluster on which a plan runs. Both agents get the same settings.</summary>
internal sealed record PlanSettings(int Members, PlanMode Mode)
{
    public bool UsesFailsafe { get; init; }

    public bool UsesRewind { get; init; } = true;

    public bool UsesArchive { get; init; }

    public bool UsesTakeover { get; init; }

    /// <summary>
    /// Whether the file names no mode, timing or repair. <see cref="Mode"/> is then HaAgent's default, and the loss of
    /// any acknowledged row counts as that of a synchronous one.
    /// </summary>
    public bool UsesDefaults { get; init; }

    /// <summary>Whether the timing is the default, instead of the fastest that Patroni allows.</summary>
    public bool HasDefaultTiming { get; init; }

    /// <summary>
    /// Null if a single etcd server has its own host. Otherwise three hosts run an etcd member each, and this is the
    /// one that leads etcd at first: 0 for the primary's, 1 for that of the first standby, and 2 for the third.
    /// </summary>
    public int? EtcdLeader { get; init; }

    public int TtlSeconds => HasDefaultTiming ? 30 : 20;

    public int LoopWaitSeconds => HasDefaultTiming ? 10 : 2;

    public override string ToString()
    {
        (bool Applies, string Text)[] parts =
        [
            (true, $"{Members} members"),
            (true, UsesDefaults ? "own defaults" : $"{Mode}"),
            (UsesTakeover, "early takeover"),
            (UsesFailsafe, "failsafe"),
            (!UsesRewind, "no rewind"),
            (UsesArchive, "archive"),
            (HasDefaultTiming && !UsesDefaults, "default timing"),
            (true, EtcdLeader is null ? "one etcd" : $"etcd led by host {EtcdLeader}"),
        ];
        return string.Join(", ", parts.Where(part => part.Applies).Select(part => part.Text));
    }
}
