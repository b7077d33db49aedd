namespace HaAgent.Bench.Failover;

/// <summary>The event that interrupts writes.</summary>
internal enum Outage
{
    /// <summary>An operator requests a switchover.</summary>
    Switchover,

    /// <summary>The postmaster is killed with SIGKILL while pgbench is running.</summary>
    CrashUnderLoad,

    /// <summary>All PostgreSQL processes of the primary are stopped with SIGSTOP.</summary>
    HungPrimary,

    /// <summary>The primary's host stops without closing its connections, and its packets are dropped.</summary>
    LostHost,
}

/// <summary>One row of the failover benchmark.</summary>
/// <param name="SynchronousMode">The value of <c>synchronous_mode</c>.</param>
/// <param name="UsesShortestTiming">
/// True for the shortest timing settings that the agent supports, false for Patroni's defaults.
/// </param>
internal sealed record FailoverCase(
    string Name,
    Outage Outage,
    string SynchronousMode = "off",
    bool UsesShortestTiming = false
)
{
    public static readonly IReadOnlyList<FailoverCase> All =
    [
        new("Switchover", Outage.Switchover),
        new("Crash under load, asynchronous", Outage.CrashUnderLoad),
        new("Crash under load, synchronous", Outage.CrashUnderLoad, "on"),
        new("Crash under load, quorum", Outage.CrashUnderLoad, "quorum"),
        new("Hung primary, default timing", Outage.HungPrimary),
        new("Hung primary, shortest timing", Outage.HungPrimary, UsesShortestTiming: true),
        new("Lost host, default timing", Outage.LostHost),
        new("Lost host, shortest timing", Outage.LostHost, UsesShortestTiming: true),
        new("Lost host, shortest timing, synchronous", Outage.LostHost, "on", UsesShortestTiming: true),
    ];

    /// <summary>True if the gap consists mostly of a timeout, during which the cluster uses almost no CPU.</summary>
    public bool WaitsForTimeout => Outage is Outage.HungPrimary or Outage.LostHost;
}
