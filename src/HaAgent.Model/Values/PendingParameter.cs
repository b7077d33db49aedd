namespace HaAgent.Model.Values;

/// <summary>A server parameter whose new value takes effect at the next restart.</summary>
public sealed record PendingParameter(string Name, string OldValue, string NewValue)
{
    /// <summary>A standby does not run with a lower value of these parameters than the primary.</summary>
    private static readonly string[] StandbyLimits =
    [
        "max_connections",
        "max_locks_per_transaction",
        "max_prepared_transactions",
        "max_wal_senders",
        "max_worker_processes",
    ];

    /// <summary>By how much such a limit rises, which may be negative; 0 for any other parameter.</summary>
    public long LimitIncrease =>
        StandbyLimits.Contains(Name) && long.TryParse(NewValue, out var next) && long.TryParse(OldValue, out var old)
            ? next - old
            : 0;
}
