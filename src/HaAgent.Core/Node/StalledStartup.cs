namespace HaAgent.Core.Node;

/// <summary>
/// Detects a server whose startup makes no progress, for example because the WAL that it needs is gone.
/// </summary>
internal static class StalledStartup
{
    /// <summary>Long enough for several attempts to get WAL, and for a slow <c>restore_command</c>.</summary>
    private static readonly TimeSpan MinDuration = TimeSpan.FromSeconds(30);

    /// <summary>Progress is measured once per <c>loop_wait</c>, and one sample may miss it.</summary>
    private const int MinCycles = 3;

    /// <summary>Returns the problem, or null if the startup is not stalled.</summary>
    public static string? Describe(NodeView view)
    {
        if (!view.IsRunning() || view.Sql() is not null || view.Postgres.Startup is not { } startup)
        {
            return null;
        }

        var duration = view.At - startup.AdvancedAt;
        if (duration < MinDuration || duration < view.Settings.LoopWait * MinCycles)
        {
            return null;
        }

        var position = startup.WalSegment is { } segment ? $" at the WAL segment {segment}" : "";
        return $"PostgreSQL is starting but makes no progress{position}";
    }
}
