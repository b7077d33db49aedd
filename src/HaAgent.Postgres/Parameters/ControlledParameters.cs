using System.Globalization;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Postgres.Parameters;

/// <summary>
/// The PostgreSQL parameters that must be equal on all members. Their values come from the dynamic configuration in the
/// DCS or from the defaults below, never from a member's local configuration.
/// </summary>
internal static class ControlledParameters
{
    private static readonly ControlledParameter[] All =
    [
        new("wal_level", "replica", NormalizeWalLevel),
        new("hot_standby", "on", value => ValueParsers.ParseBool(value) == true ? "on" : null),
        new("max_connections", "100", AtLeast(25)),
        new("max_wal_senders", "10", AtLeast(3)),
        new("max_replication_slots", "10", AtLeast(4)),
        new("max_prepared_transactions", "0", AtLeast(0)),
        new("max_locks_per_transaction", "64", AtLeast(32)),
        new("max_worker_processes", "8", AtLeast(2)),
        new("track_commit_timestamp", "off", NormalizeBoolean),
        new("wal_log_hints", "on", NormalizeBoolean),
        new(
            "wal_keep_size",
            "128MB",
            value => ValueParsers.ParseInteger(value, "MB") >= 16 ? value : null,
            IsPassedOnCommandLine: false
        ),
    ];

    /// <summary>Parameters of a standby that must not be lower than on its primary.</summary>
    public static readonly string[] HotStandbySensitive =
    [
        "max_connections",
        "max_prepared_transactions",
        "max_locks_per_transaction",
        "max_worker_processes",
        "max_wal_senders",
    ];

    public static bool IsControlled(string name) => EffectivePostgresql.ControlledParameters.Contains(name);

    public static bool IsOnCommandLine(string name) =>
        name is "listen_addresses" or "port" or "cluster_name" || Find(name) is { IsPassedOnCommandLine: true };

    /// <summary>
    /// Returns the agent setting that must be used instead of a PostgreSQL parameter, or null if the operator can set
    /// the parameter directly.
    /// </summary>
    /// <remarks>
    /// <c>data_directory</c> and <c>config_file</c> select which server is started, so setting them directly could
    /// start the wrong server.
    /// </remarks>
    public static string? GetReplacementSetting(string parameter) =>
        parameter.ToLowerInvariant() switch
        {
            "data_directory" => "postgresql.data_dir",
            "config_file" => "postgresql.config_dir",
            _ => null,
        };

    public static IEnumerable<KeyValuePair<string, string>> Defaults =>
        All.Select(controlled => new KeyValuePair<string, string>(controlled.Name, controlled.Default));

    /// <summary>Returns the normalized value. For an invalid value, warns and returns the default.</summary>
    public static string Validate(string name, string value, Action<string> warn)
    {
        var controlled = Find(name)
            ?? throw new ArgumentException($"{name} is not a controlled parameter", nameof(name));
        if (controlled.Normalize(value) is { } accepted)
        {
            return accepted;
        }

        // The wording is Patroni's.
        warn($"postgresql parameter {controlled.Name}={value} failed validation, defaulting to {controlled.Default}");
        return controlled.Default;
    }

    /// <summary>
    /// Converts the obsolete <c>wal_keep_segments</c> to a <c>wal_keep_size</c>. Returns null if the value is not a
    /// positive integer.
    /// </summary>
    public static string? ConvertWalKeepSegments(string segments)
    {
        const int MegabytesPerSegment = 16;
        return ValueParsers.ParseInteger(segments) is { } count and >= 1
            ? string.Create(CultureInfo.InvariantCulture, $"{count * MegabytesPerSegment}MB")
            : null;
    }

    private static ControlledParameter? Find(string name) =>
        Array.Find(All, controlled => controlled.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

    private static string? NormalizeWalLevel(string value) =>
        value.ToLowerInvariant() switch
        {
            "hot_standby" or "replica" => "replica",
            "logical" => "logical",
            _ => null,
        };

    private static string? NormalizeBoolean(string value) =>
        ValueParsers.ParseBool(value) switch
        {
            true => "on",
            false => "off",
            null => null,
        };

    private static Func<string, string?> AtLeast(int minimum) =>
        value =>
            ValueParsers.ParseInteger(value) is { } number && number >= minimum && number <= int.MaxValue
                ? number.ToString(CultureInfo.InvariantCulture)
                : null;

    private sealed record ControlledParameter(
        string Name,
        string Default,
        Func<string, string?> Normalize,
        bool IsPassedOnCommandLine = true
    );
}
