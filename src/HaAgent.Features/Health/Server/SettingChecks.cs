using System.Text.Json.Nodes;
using HaAgent.Model.Findings;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.Features.Health.Server;

/// <summary>Finds settings that stop writes, endanger the data, or would fail the next start.</summary>
internal static class SettingChecks
{
    private const string ReadOnly = "default_transaction_read_only";
    private const string AutoConf = "/postgresql.auto.conf";
    private const string TruePattern = "'^(on|t|y|1)'";

    /// <summary>The assignment <c>f</c> of each parameter that the next start would use.</summary>
    private const string FileSettings = """
        (SELECT DISTINCT ON (1) lower(name) AS name, setting, sourcefile FROM pg_file_settings ORDER BY 1, seqno DESC) f
        """;

    /// <summary>Each default <c>item</c> of a role or a database, its target for ALTER, and its sessions.</summary>
    private const string Defaults = $"""
        pg_db_role_setting CROSS JOIN unnest(setconfig) AS item
        LEFT JOIN pg_authid r ON r.oid = setrole LEFT JOIN pg_database d ON d.oid = setdatabase,
        {PostgresQueries.DefaultTarget} AS target,
        concat(' AND usename = ' || quote_literal(rolname), ' AND datname = ' || quote_literal(datname)) AS sessions
        """;

    private const string ResetAdvice =
        "Reset the setting, unless it is intended. The command also ends the sessions to which it applies, and rolls back their transactions.";

    /// <remarks>Reading <c>pg_settings</c> is slow, so the first condition avoids it on a healthy server.</remarks>
    public static readonly SqlCheck ReadOnlyServer = new(
        FindingCatalog.ReadOnly,
        $"""
        SELECT COALESCE(s.sourcefile, (SELECT sourcefile FROM {FileSettings} WHERE f.name = s.name)) FROM pg_settings s
         WHERE (current_setting('{ReadOnly}')::bool
                OR EXISTS (SELECT FROM pg_db_role_setting WHERE setconfig::text ~ '{ReadOnly}'))
           AND CASE WHEN name = '{ReadOnly}' THEN {PostgresQueries.ServerValue} ~* {TruePattern} END
        """,
        (row, member) =>
            IsOnlyForReplicas(member, ReadOnly)
                ? null
                : Report(FindingCatalog.ReadOnly, $"{ReadOnly} is on", member, ReadOnly, $"{row[0]}") with
                {
                    Severity = Severity.Critical,
                }
    );

    public static readonly SqlCheck ReadOnlyDefaults = new(
        FindingCatalog.ReadOnly,
        $"""
        SELECT target, sessions,
               setrole = 0 AND (setdatabase = 0 OR NOT EXISTS (
                   SELECT FROM pg_database WHERE oid <> setdatabase AND datname <> 'postgres' AND NOT datistemplate))
          FROM {Defaults}
         WHERE substring(item FROM '^{ReadOnly}=(.*)') ~* {TruePattern}
           AND rolcanlogin IS NOT FALSE AND datistemplate IS NOT TRUE
         ORDER BY 3 DESC, setrole <> 0, 1, 2
        """,
        (row, member) => JudgeReadOnlyDefault($"{row[0]}", $"{row[1]}", affectsAll: row[2] is true, member)
    );

    public static readonly SqlCheck LocalSubscriptions = SqlCheck.FromRows(
        FindingCatalog.LocalSubscription,
        "The command lets the subscription wait for the synchronous standbys, so it applies changes more slowly.",
        $"""
        SELECT false, format('a failover can lose changes of the subscription %s', subname),
               'its synchronous_commit is ' || subsynccommit, NULL, NULL,
               (SELECT datname::text FROM pg_database WHERE oid = subdbid),
               format('ALTER SUBSCRIPTION %I SET (synchronous_commit = on)', subname)
          {PostgresQueries.FromLocalSubscriptions} AND current_setting('synchronous_standby_names') <> ''
        """,
        (finding, row, member) => finding with { Command = member.Commands.QueryIn($"{row[5]}", $"{row[6]}") }
    );

    public static readonly SqlCheck RiskyValues = new(
        FindingCatalog.DurabilityOff,
        """
        SELECT name, current_setting(name), sourcefile FROM pg_settings
         WHERE name IN ('fsync', 'full_page_writes', 'recovery_min_apply_delay') AND setting <> boot_val
        """,
        (row, member) => JudgeValue($"{row[0]}", $"{row[1]}", $"{row[2]}", member)
    );

    /// <remarks>
    /// <c>pg_file_settings</c> also has an error for a value that only needs a restart. Reading the view sets
    /// <c>pending_restart</c> for such a value, which the subquery then sees.
    /// </remarks>
    public static readonly SqlCheck FileErrors = SqlCheck.FromRows(
        FindingCatalog.ConfigFileError,
        "Correct the line before any restart, and reload the server.",
        """
        SELECT false, format('%s has an error, so PostgreSQL would not start again',
                             COALESCE(substring(file FROM '[^/]*$'), 'postgresql.conf')),
               'line ' || line, NULL, error,
               file = current_setting('config_file'), file = current_setting('hba_file')
          FROM (SELECT sourcefile, sourceline, concat_ws(': ', name, error) FROM pg_file_settings f
                 WHERE error !~ 'without restarting'
                   AND (SELECT pending_restart FROM pg_settings s WHERE lower(s.name) = lower(f.name)) IS NOT TRUE
                UNION ALL
                SELECT COALESCE(to_json(r)->>'file_name', current_setting('hba_file')), line_number, error
                  FROM pg_hba_file_rules r WHERE type IS NULL) errors (file, line, error)
        """,
        AdviseOnLine
    );

    public static readonly SqlCheck Libraries = new(
        FindingCatalog.ConfigFileError,
        $"""
        SELECT f.name, sourcefile, string_agg(library, ', ') FILTER (WHERE NOT is_installed),
               string_agg(library, ',' ORDER BY n) FILTER (WHERE is_installed)
          FROM {FileSettings}, regexp_matches(setting, '\s*"[^"]*"\s*|[^,]+', 'g') WITH ORDINALITY AS items (item, n),
               btrim(item[1], E' \t\n"') AS library,
               LATERAL (SELECT bool_or((pg_stat_file(replace(path, '$libdir', c.setting), true)).size IS NOT NULL)
                          FROM pg_config c, unnest(ARRAY['', '.so']) AS suffix,
                               unnest(string_to_array(COALESCE(
                                   (SELECT setting FROM {FileSettings} WHERE name = 'dynamic_library_path'),
                                   '$libdir'), ':')) AS directory,
                               concat(CASE WHEN library !~ '/' THEN directory || '/' END, library, suffix) AS path
                         WHERE c.name = 'PKGLIBDIR') search (is_installed)
         WHERE f.name IN ('shared_preload_libraries', 'session_preload_libraries')
         GROUP BY 1, 2 HAVING NOT bool_and(is_installed)
        """,
        JudgeLibraries
    );

    public static readonly SqlCheck Overrides = new(
        FindingCatalog.ParameterOverridden,
        $"SELECT name, setting FROM {FileSettings} WHERE sourcefile LIKE '%{AutoConf}'",
        (row, member) => JudgeOverride($"{row[0]}", row[1] as string, member)
    );

    /// <remarks>
    /// Must run after a query of <c>pg_file_settings</c>, which sets the flag. The agent reports the changes in its own
    /// file. The recovery targets count as changed once a promotion has removed them, but have no effect then.
    /// </remarks>
    public static readonly SqlCheck PendingRestart = new(
        FindingCatalog.PendingRestart,
        $"""
        SELECT name FROM pg_settings s LEFT JOIN {FileSettings} USING (name)
         WHERE pending_restart AND name NOT LIKE 'recovery_target%'
           AND current_setting('config_file') <> ANY (ARRAY[s.sourcefile, f.sourcefile])
        """,
        (row, member) =>
            member.PendingRestart.Contains($"{row[0]}") || ControlledParameters.IsOnCommandLine($"{row[0]}")
                ? null
                : FindingCatalog.PendingRestart.Warning(
                    $"a restart is pending for {row[0]}",
                    "changed by ALTER SYSTEM or in an included file",
                    "Restart the member, or undo the change.",
                    member.Commands.Restart()
                )
    );

    private static Finding? JudgeOverride(string name, string? altered, CheckedMember member)
    {
        var differs = member.Parameters.TryGetValue(name, out var configured) && configured != altered;
        if (!differs || member.Configuration.DerivedParameters.Contains(name))
        {
            return null;
        }

        var cause = ControlledParameters.IsOnCommandLine(name)
            ? $"{name} counts only in the dynamic configuration, so its other value has no effect"
            : $"the configured {name} is overridden";
        return Report(FindingCatalog.ParameterOverridden, cause, member, name, AutoConf);
    }

    private static Finding JudgeLibraries(object?[] row, CheckedMember member)
    {
        var name = $"{row[0]}";
        var file = $"{row[1]}";
        var missing = $"{row[2]}";
        var installed = (string?)row[3];

        // A shared library is needed only at the next start. Without a session's library, no login works, so no
        // statement can be advised.
        var doLoginsFail = name != "shared_preload_libraries";
        var effect = doLoginsFail ? "logins fail" : "PostgreSQL cannot start with it";
        var finding = ReportLibrary(missing, member with { IsDown = doLoginsFail }, name, file, installed);
        return finding with
        {
            Severity = doLoginsFail ? Severity.Critical : Severity.Warning,
            Evidence = $"{effect}; {finding.Evidence}",
        };
    }

    private static Finding AdviseOnLine(Finding finding, object?[] row, CheckedMember member)
    {
        // The agent would undo an edit of a file that it generates.
        var isGenerated =
            row[5] is true || (row[6] is true && member.Configuration.GetHbaLines(member.IsLeader) is not null);
        if (!isGenerated)
        {
            return finding;
        }

        var name = $"{finding.Detail}".Split(':')[0];
        return finding.WithRemedy(
            "Before any restart, correct or remove the agent's setting from which the line was written.",
            member.Configuration.IsDynamicParameter(name) ? member.Commands.SetParameter(name, "null") : null
        );
    }

    /// <summary>
    /// Returns whether the agent sets the parameter for this role only, so that a promotion changes it.
    /// </summary>
    private static bool IsOnlyForReplicas(CheckedMember member, string name) =>
        (!member.IsLeader || member.IsInStandbyCluster)
        && member.Parameters.GetValueOrDefault(name)
            != member.Configuration.GetParameters(isPrimary: true).GetValueOrDefault(name);

    /// <remarks>An open session keeps its defaults, and a pooler keeps its sessions open.</remarks>
    private static string ResetReadOnly(CheckedMember member, string target, string sessions) =>
        member.Commands.Query(
            $"BEGIN READ WRITE; ALTER {target} RESET {ReadOnly}; COMMIT; {AdviceCommands.SafeSearchPath} SELECT count(pg_terminate_backend(pid)) FROM {SessionChecks.ClientSessions}{sessions}"
        );

    private static Finding? JudgeReadOnlyDefault(string target, string sessions, bool affectsAll, CheckedMember member)
    {
        var cause = $"{ReadOnly} is on for {target}";
        if (affectsAll)
        {
            var command = ResetReadOnly(member, target, sessions);
            return FindingCatalog.ReadOnly.Critical(cause, ResetAdvice, command);
        }

        // A role for reports, or one of several databases, is often read-only on purpose. Its user can put the refusals
        // into the log, so there is no command that would let that user write.
        var areWritesRefused = member.Faults.Any(fault =>
            fault.Kind != FindingCatalog.ReadOnly && fault.Cause.Contains("read-only session", StringComparison.Ordinal)
        );
        const string Advice = "Unless the setting is intended, reset it, and let the clients connect again.";
        return areWritesRefused ? FindingCatalog.ReadOnly.Warning(cause, Advice, command: null) : null;
    }

    private static Finding? JudgeValue(string name, string value, string file, CheckedMember member)
    {
        if (name != "recovery_min_apply_delay")
        {
            var cause = $"{name} is {value}, so a power failure can corrupt the data";
            return Report(FindingCatalog.DurabilityOff, cause, member, name, file);
        }

        var delay = $"{name} is {value}, so this failover candidate stays behind";
        return member.IsLeader || member.NoFailover
            ? null
            : Report(FindingCatalog.ReplayDelayed, delay, member, name, file);
    }

    /// <param name="others">The other libraries in the parameter; null if there are none.</param>
    public static Finding ReportLibrary(
        string missing,
        CheckedMember member,
        string name,
        string file,
        string? others
    ) =>
        Report(FindingCatalog.ConfigFileError, $"{missing} in {name} is not installed", member, name, file, others) with
        {
            Advice = "Install the library, or correct its name. Otherwise remove the name where it is set.",
        };

    /// <summary>Returns a warning whose command corrects a parameter where it was set.</summary>
    /// <param name="value">The correct value, which may be a list; null to remove the assignment.</param>
    private static Finding Report(
        FindingKind kind,
        string cause,
        CheckedMember member,
        string name,
        string file,
        string? value = null
    )
    {
        var (origin, advice, command) = Undo(member, name, file, value);
        return kind.Warning(cause, $"set {origin}", advice, command);
    }

    /// <summary>Returns where a parameter was set, and how to remove it there or to give it another value.</summary>
    public static (string Origin, string Advice, string? Command) Undo(
        CheckedMember member,
        string name,
        string file,
        string? value = null
    )
    {
        const string Advice = "Undo the setting, unless it is intended.";
        var isAutoConf = file.EndsWith(AutoConf, StringComparison.Ordinal);
        if (isAutoConf && !member.IsDown)
        {
            var change = value is null
                ? $"RESET {name}"
                : $"SET {name} = {string.Join(", ", value.Split(',').Select(PostgresQueries.QuoteIdentifier))}";
            var command = member.Commands.Query($"ALTER SYSTEM {change}; SELECT pg_reload_conf()");
            return ("by ALTER SYSTEM", Advice, command);
        }

        if (!isAutoConf && member.Configuration.IsDynamicParameter(name))
        {
            var command = member.Commands.SetParameter(name, value ?? "null");
            return ("in the dynamic configuration", Advice, command);
        }

        var isForRecovery = !isAutoConf && member.Configuration.RecoveryConf.ContainsKey(name);
        if (isForRecovery && !IsSetLocally("recovery_conf") && !IsSetLocally("parameters"))
        {
            return ("in the dynamic configuration", Advice, member.Commands.UnsetRecoveryParameter(name));
        }

        var isFromAgent = isForRecovery || (!isAutoConf && member.Parameters.ContainsKey(name));
        var origin = isFromAgent ? "in the agent's configuration" : $"in {Path.GetFileName(file)}";
        return (origin, "Correct the setting there, unless it is intended. Then reload the member.", null);

        bool IsSetLocally(string section) =>
            (member.Configuration.Local.Section[section] as JsonObject)?[name] is not null;
    }
}
