using HaAgent.Model.Diagnosis;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.Features.Health.Server;

/// <summary>Reads the parameters that are compared between members. Also works on a replication connection.</summary>
internal static class ParameterQuery
{
    /// <summary>
    /// The agent's session overrides some parameters, such as <c>statement_timeout</c>. Their values for other sessions
    /// are taken from the configuration files, as are those of extensions that are not loaded.
    /// </summary>
    private const string Parameters = """
        SELECT lower(name),
               CASE WHEN source = 'client' THEN f.setting
                    WHEN source IN ('configuration file', 'command line') AND s.setting IS DISTINCT FROM boot_val
                    THEN current_setting(name) END
          FROM pg_settings s
          LEFT JOIN (SELECT DISTINCT ON (lower(name)) lower(name) AS key, setting
                       FROM pg_file_settings ORDER BY lower(name), seqno DESC) f ON f.key = lower(name)
         WHERE source <> 'default'
        UNION ALL
        (SELECT DISTINCT ON (lower(name)) lower(name), setting FROM pg_file_settings
          WHERE name LIKE '%.%' AND lower(name) NOT IN (SELECT lower(name) FROM pg_settings)
          ORDER BY lower(name), seqno DESC)
         ORDER BY 1
        """;

    /// <summary>Rules for replication often name the other members, and so differ on purpose.</summary>
    private const string HbaDigest = """
        SELECT encode(sha256(convert_to(coalesce(string_agg(
                   concat_ws(' ', type, database, user_name, address, netmask, auth_method), E'\n'), ''), 'UTF8')), 'hex')
          FROM pg_hba_file_rules
         WHERE type <> 'local' AND database <> '{replication}'
        """;

    public static async Task<ComparedParameters> ReadParametersAsync(
        SqlSession session,
        PostgresEffectiveConfiguration configuration
    )
    {
        var redactor = new SecretRedactor();
        var values =
            from row in await session.QueryAsync(Parameters)
            where row[1] is string
            select new ParameterSetting((string)row[0]!, redactor.MaskParameter((string)row[0]!, (string)row[1]!));
        var sized = configuration.Local.Tuning is null ? [] : Tuning.SizedParameters;
        var isHbaManaged = configuration.GetHbaLines(isPrimary: true) is not null;
        var hbaDigest = isHbaManaged ? null : (string?)(await session.QueryAsync(HbaDigest))[0][0];
        return new([.. values], [.. FindRoleParameters(configuration), .. sized], hbaDigest);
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
