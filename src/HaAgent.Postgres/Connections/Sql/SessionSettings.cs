using System.Collections.Immutable;
using System.Globalization;
using HaAgent.Postgres.Configuration.Versions;

namespace HaAgent.Postgres.Connections.Sql;

/// <summary>
/// The parameters that the agent sets in its own sessions and in those of the tools that it runs. They override the
/// defaults from the configuration files, ALTER ROLE and ALTER DATABASE, which are meant for applications.
/// </summary>
internal sealed class SessionSettings
{
    private readonly ImmutableDictionary<string, string> _values;

    private SessionSettings(ImmutableDictionary<string, string> values) => _values = values;

    /// <summary>The settings that any session needs in order to write, and to run for as long as it takes.</summary>
    private static readonly (string Name, string Value)[] Unrestricted =
    [
        ("default_transaction_read_only", "off"),
        ("statement_timeout", "0"),
        ("lock_timeout", "0"),
        ("idle_in_transaction_session_timeout", "0"),
        ("synchronous_commit", "local"),
    ];

    private static readonly (string Name, string Value)[] Predictable =
    [
        // A standby rejects every query in a serializable transaction.
        ("default_transaction_isolation", "read committed"),
        ("default_transaction_deferrable", "off"),
        ("role", "none"),
        ("search_path", "pg_catalog"),
        ("exit_on_error", "off"),
        ("local_preload_libraries", ""),
        ("client_min_messages", "warning"),
        ("standard_conforming_strings", "on"),
        ("bytea_output", "hex"),
        ("extra_float_digits", "3"),
        ("DateStyle", "ISO"),
        ("TimeZone", "UTC"),
        // With low cost thresholds, compiling the probe query or starting workers for it would take longer than the
        // probe may.
        ("jit", "off"),
        ("max_parallel_workers_per_gather", "0"),
        // pg_rewind 13 creates a temporary table.
        ("temp_tablespaces", ""),
        ("default_table_access_method", "heap"),
    ];

    private static readonly (string Name, string Value)[] SuperuserOnly =
    [
        ("session_preload_libraries", ""),
        ("temp_file_limit", "-1"),
        ("lc_messages", "C"),
        // A tracked query waits while the extension compacts its file of query texts. Without the extension, PostgreSQL
        // accepts the setting as a placeholder.
        ("pg_stat_statements.track", "none"),
    ];

    /// <summary>Returns the settings for a session of the agent or of a PostgreSQL tool.</summary>
    /// <param name="version">
    /// The server's version. If it is unknown, only the parameters that all supported versions have are set.
    /// </param>
    /// <param name="isSuperuser">Whether to include the parameters that only a superuser may set.</param>
    public static SessionSettings ForAgent(PostgresVersion version, bool isSuperuser)
    {
        var settings = ForScript(version).With(Predictable);
        if (!isSuperuser)
        {
            // This user cannot lift temp_file_limit, so avoid temporary files instead.
            return settings.With("work_mem", "64MB");
        }

        return settings.With(SuperuserOnly).WithoutEventTriggers(version);
    }

    /// <summary>
    /// Returns the settings for an operator's script. They only lift restrictions, because the script relies on
    /// defaults such as <c>search_path</c>.
    /// </summary>
    public static SessionSettings ForScript(PostgresVersion version)
    {
        var settings = new SessionSettings([]).With(Unrestricted);
        if (version.Has(PostgresCapability.IdleSessionTimeout))
        {
            settings = settings.With("idle_session_timeout", "0");
        }

        return version.Has(PostgresCapability.TransactionTimeout)
            ? settings.With("transaction_timeout", "0")
            : settings;
    }

    /// <param name="milliseconds">The timeout, or 0 for none.</param>
    public SessionSettings WithStatementTimeout(int milliseconds) =>
        With("statement_timeout", milliseconds.ToString(CultureInfo.InvariantCulture));

    /// <summary>Disables login triggers, if the version has them. Only a superuser may do that.</summary>
    public SessionSettings WithoutEventTriggers(PostgresVersion version) =>
        version.Has(PostgresCapability.LoginTriggers) ? With("event_triggers", "off") : this;

    public SessionSettings With(string name, string value) => new(_values.SetItem(name, value));

    public SessionSettings Without(string name) => new(_values.Remove(name));

    /// <summary>Returns the value for libpq's <c>options</c> or <c>PGOPTIONS</c>.</summary>
    public string ToStartupOptions() =>
        string.Join(
            ' ',
            _values.Select(pair => $"-c {pair.Key}={pair.Value.Replace(" ", "\\ ", StringComparison.Ordinal)}")
        );

    /// <summary>Returns the arguments for <c>postgres --single</c>.</summary>
    public IEnumerable<string> ToServerArguments() =>
        _values.SelectMany(pair => (string[])["-c", $"{pair.Key}={pair.Value}"]);

    /// <summary>Returns a statement that applies the settings until the end of the current transaction.</summary>
    public string ToTransactionStatement() =>
        "SELECT "
        + string.Join(
            ", ",
            // A default role may lack the privilege for some of the other parameters, so reset the role first.
            _values
                .OrderBy(pair => pair.Key != "role")
                .Select(pair => $"pg_catalog.set_config('{pair.Key}', '{pair.Value}', true)")
        );

    private SessionSettings With((string Name, string Value)[] values) =>
        new(_values.SetItems(values.Select(pair => KeyValuePair.Create(pair.Name, pair.Value))));
}
