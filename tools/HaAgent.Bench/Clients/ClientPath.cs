namespace HaAgent.Bench.Clients;

/// <summary>One way in which clients reach the primary.</summary>
/// <param name="DefaultRounds">The number of switchovers with HaAgent.</param>
/// <param name="MeasureAsync">Runs the switchovers in a new cluster. Returns null if this machine cannot.</param>
internal sealed record ClientPath(
    string Name,
    int DefaultRounds,
    Func<ClientRun, Task<ClientResult?>> MeasureAsync,
    string Note
)
{
    public static readonly IReadOnlyList<ClientPath> All =
    [
        new("pgbench through PgBouncer", 50, PgBouncerPath.MeasureAsync, PgBouncerPath.Note),
        new("HAProxy, inter 3s fall 3 rise 2", 10, HaProxyPath.MeasureAsync, HaProxyPath.Note),
        new("Floating IP address", 10, FloatingIpPath.MeasureAsync, FloatingIpPath.Note),
    ];
}

/// <summary>What the clients have noticed of all switchovers on one path.</summary>
/// <param name="Gaps">For each switchover, the longest time in seconds between two commits of a client.</param>
/// <param name="Errors">The number of failed transactions and connection attempts.</param>
/// <param name="ReadOnlyErrors">The number of writes that reached a replica.</param>
internal sealed record ClientResult(IReadOnlyList<double> Gaps, int Errors, int ReadOnlyErrors);
