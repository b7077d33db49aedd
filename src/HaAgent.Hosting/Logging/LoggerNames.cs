using HaAgent.Configuration.Options;

namespace HaAgent.Hosting.Logging;

/// <summary>Maps Patroni's logger names in <c>log.loggers</c> to the log categories of HaAgent.</summary>
internal static class LoggerNames
{
    /// <summary>
    /// The category of the summary line of each HA cycle. That line has its own category so that its level can be set
    /// separately.
    /// </summary>
    public const string Heartbeat = "HaAgent.Heartbeat";

    /// <summary>Returns the minimum level of a category. The most specific entry of <c>log.loggers</c> wins.</summary>
    public static LogLevel FindLevel(LogOptions options, string category)
    {
        // Categories outside HaAgent belong to .NET, whose messages below Warning are of no use to operators.
        var level =
            IsPrefixOf("HaAgent", category) || options.Level > LogLevel.Warning ? options.Level : LogLevel.Warning;
        var matchedLength = 0;
        foreach (var (name, configured) in options.Loggers)
        {
            if (FindCategory(name) is { } prefix && prefix.Length >= matchedLength && IsPrefixOf(prefix, category))
            {
                level = configured;
                matchedLength = prefix.Length;
            }
        }

        return level;
    }

    private static bool IsPrefixOf(string prefix, string category) =>
        $"{category}.".StartsWith($"{prefix}.", StringComparison.Ordinal);

    /// <summary>
    /// Maps a name in <c>log.loggers</c> to a category prefix. Returns null if the name has no equivalent.
    /// </summary>
    private static string? FindCategory(string logger) =>
        logger switch
        {
            "patroni" => "HaAgent",
            "patroni.__main__" => Heartbeat,
            "patroni.ha" => "HaAgent.Loop",
            "patroni.api" => "HaAgent.Rest",
            "patroni.dcs"
            or "patroni.dcs.consul"
            or "patroni.dcs.zookeeper"
            or "patroni.dcs.etcd"
            or "patroni.dcs.etcd3"
            or "patroni.dcs.kubernetes" => "HaAgent.Dcs",
            "patroni.postgresql" => "HaAgent.Postgres",
            "patroni.postmaster" or "patroni.postgresql.postmaster" => "HaAgent.Postgres.Postmaster",
            "urllib3" => "HaAgent.Peers",
            _ when logger.StartsWith("HaAgent", StringComparison.Ordinal) => logger,
            _ => null,
        };
}
