using HaAgent.Model.Doctor;
using HaAgent.Postgres.Settings;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres.Doctor;

/// <summary>The queries of <c>haagentctl doctor</c>. They also work on a replication connection.</summary>
internal static class DoctorQueries
{
    public const string MayExecute = "SELECT pg_catalog.has_function_privilege($1::text, 'EXECUTE')";

    private const string Server = """
        SELECT pg_is_in_recovery(),
               current_setting('wal_log_hints') = 'on' OR current_setting('data_checksums') = 'on',
               pg_size_bytes(current_setting('max_wal_size'))
        """;

    private const string Slots = """
        SELECT slot_name::text, active, wal_status IS NOT DISTINCT FROM 'lost',
               GREATEST(CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END
                        - restart_lsn, 0)::int8
          FROM pg_replication_slots
         ORDER BY 4 DESC, 1
        """;

    /// <summary>
    /// A command that cannot be executed terminates the archiver before it counts the failure, so the query also
    /// returns the time without progress.
    /// </summary>
    private const string Archiver = """
        SELECT current_setting('archive_mode') = 'always'
               OR (current_setting('archive_mode') = 'on' AND NOT pg_is_in_recovery()),
               current_setting('archive_command') <> '' OR COALESCE(current_setting('archive_library', true), '') <> '',
               CASE WHEN last_failed_time > COALESCE(last_archived_time, '-infinity') THEN last_failed_wal END,
               w.files,
               extract(epoch FROM now() - GREATEST(w.oldest, last_archived_time, pg_postmaster_start_time()))::float8,
               current_setting('archive_mode') <> 'off'
          FROM pg_stat_archiver,
               (SELECT count(*) AS files, min(modification) AS oldest
                  FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready') w
        """;

    /// <summary>
    /// The agent's session overrides some parameters, such as <c>statement_timeout</c>. Their values for other sessions
    /// are taken from the configuration files. The recovery targets count as changed once a promotion has removed them
    /// from the files, although they have no effect then.
    /// </summary>
    private const string Parameters = """
        SELECT lower(name),
               CASE WHEN source = 'client' THEN f.setting
                    WHEN source IN ('configuration file', 'command line') AND s.setting IS DISTINCT FROM boot_val
                    THEN current_setting(name) END,
               COALESCE(CASE WHEN source = 'client' THEN f.sourcefile ELSE s.sourcefile END, '')
                   LIKE '%/postgresql.auto.conf',
               pending_restart AND name NOT LIKE 'recovery_target%'
          FROM pg_settings s
          LEFT JOIN (SELECT DISTINCT ON (lower(name)) lower(name) AS key, setting, sourcefile
                       FROM pg_file_settings ORDER BY lower(name), seqno DESC) f ON f.key = lower(name)
         WHERE source <> 'default' OR pending_restart
         ORDER BY 1
        """;

    public static async Task<ServerDiagnosis> RunAsync(
        SqlSession session,
        PostgresEffectiveConfiguration configuration,
        bool hasRewindTool,
        int keptWalFiles
    )
    {
        var server = (await session.QueryAsync(Server))[0];
        var slots = await session.QueryAsync(Slots);
        var archiver = (await session.QueryAsync(Archiver))[0];
        var parameters = await session.QueryAsync(Parameters);
        var inRecovery = (bool)server[0]!;
        var configured = configuration.GetParameters(isPrimary: !inRecovery);
        var redactor = new SecretRedactor();
        return new ServerDiagnosis(
            inRecovery,
            DescribeRewindObstacle(hasRewindTool, hasHintLogging: (bool)server[1]!),
            MaxWalBytes: (long)server[2]!,
            [.. slots.Select(row => new SlotUsage((string)row[0]!, (bool)row[1]!, (bool)row[2]!, (long)row[3]!))],
            new ArchiverState(
                (bool)archiver[0]!,
                (bool)archiver[1]!,
                (string?)archiver[2],
                (long)archiver[3]!,
                (double)archiver[4]!,
                (bool)archiver[5]!,
                keptWalFiles
            ),
            [
                .. from row in parameters
                where row[1] is string
                select new ParameterSetting((string)row[0]!, redactor.MaskParameter((string)row[0]!, (string)row[1]!)),
            ],
            FindRoleParameters(configuration),
            OverriddenParameters: [.. GetNames(flagColumn: 2).Where(configured.ContainsKey)],
            PendingRestart: [.. GetNames(flagColumn: 3)]
        );

        IEnumerable<string> GetNames(int flagColumn) =>
            parameters.Where(row => row[flagColumn] is true).Select(row => (string)row[0]!);
    }

    private static string? DescribeRewindObstacle(bool hasRewindTool, bool hasHintLogging)
    {
        if (!hasRewindTool)
        {
            return "pg_rewind is not installed";
        }

        return hasHintLogging ? null : "neither wal_log_hints nor data checksums are on";
    }

    private static string[] FindRoleParameters(PostgresEffectiveConfiguration configuration)
    {
        var replica = configuration.GetParameters(isPrimary: false);
        return
        [
            .. new[]
            {
                configuration.GetParameters(isPrimary: true),
                configuration.GetParameters(isPrimary: false, isStandbyLeader: true),
            }
                .SelectMany(other => other.Except(replica).Concat(replica.Except(other)))
                .Select(pair => pair.Key.ToLowerInvariant())
                .Distinct(),
        ];
    }
}
