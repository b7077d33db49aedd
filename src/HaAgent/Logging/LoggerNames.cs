namespace HaAgent.Logging;

/// <summary>Maps Patroni's logger names in <c>log.loggers</c> to the log categories of HaAgent.</summary>
internal static class LoggerNames
{
    /// <summary>
    /// The category of the summary line of each HA cycle. It is separate so that its level can be set.
    /// </summary>
    public const string Heartbeat = "HaAgent.Heartbeat";

    /// <returns>A category prefix; null if the logger has no equivalent.</returns>
    public static string? FindCategory(string logger) =>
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
