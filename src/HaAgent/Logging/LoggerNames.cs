using HaAgent.Configuration.Options;

namespace HaAgent.Logging;

/// <summary>Maps Patroni's logger names in <c>log.loggers</c> to the log categories of HaAgent.</summary>
internal static class LoggerNames
{
    /// <summary>
    /// The category of the summary line of each HA cycle. It is separate so that its level can be set.
    /// </summary>
    public const string Heartbeat = "HaAgent.Heartbeat";

    /// <summary>Returns the minimum level of a category. The most specific entry of <c>log.loggers</c> wins.</summary>
    public static LogLevel FindLevel(LogOptions options, string category)
    {
        // Below Warning, the messages of .NET itself are of no use to operators.
        var level =
            Contains("HaAgent", category) || options.Level > LogLevel.Warning ? options.Level : LogLevel.Warning;
        var matchedLength = 0;
        foreach (var (name, configured) in options.Loggers)
        {
            if (FindCategory(name) is { } prefix && prefix.Length >= matchedLength && Contains(prefix, category))
            {
                (level, matchedLength) = (configured, prefix.Length);
            }
        }

        return level;
    }

    private static bool Contains(string prefix, string category) =>
        $"{category}.".StartsWith($"{prefix}.", StringComparison.Ordinal);

    /// <returns>A category prefix; null if the logger has no equivalent.</returns>
    private static string? FindCategory(string logger) =>
        logger switch
        {
            "patroni" => "HaAgent",
            "patroni.__main__" => Heartbeat,
            "patroni.ha" => "HaAgent.Loop",
            "patroni.api" => "HaAgent.Rest",
            "patroni.dcs" or "patroni.dcs.etcd" or "patroni.dcs.etcd3" => "HaAgent.Dcs",
            "patroni.postgresql" => "HaAgent.Postgres",
            "patroni.postmaster" or "patroni.postgresql.postmaster" => "HaAgent.Postgres.Postmaster",
            "urllib3" => "HaAgent.Peers",
            _ when logger.StartsWith("HaAgent", StringComparison.Ordinal) => logger,
            _ => null,
        };
}
