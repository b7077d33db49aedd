using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Model.Formats;
using static HaAgent.Model.Settings.Dynamic.SettingConstraint;

namespace HaAgent.Model.Settings.Dynamic;

/// <summary>The type and the bounds of every setting in the dynamic configuration. Unknown keys are allowed.</summary>
/// <remarks>docs/settings.md has the same limits for operators.</remarks>
internal static partial class DynamicSchema
{
    /// <summary>PostgreSQL's <c>MAX_BACKENDS</c>.</summary>
    private const int MaxBackends = 262_143;

    private const int MegabytesPerSegment = 16;
    private const string SlotNameRequirement = "1 to 63 lower-case letters, digits or underscores";

    private static readonly SettingConstraint Timeout = Integer(0, HaSettings.MaxTimeoutSeconds, "of seconds ");

    private static readonly SettingConstraint Command = new SettingConstraint(
        "must be an executable and its arguments, with all quotes closed",
        IsCommand
    ).OrFalsy();

    private static readonly SettingConstraint Options = new(
        "must be a mapping of options, or a list of names and name: value pairs",
        IsOptions
    );

    private static readonly SettingConstraint SlotDefinition = new SettingConstraint(
        "must be a mapping with type: physical, or with type: logical, database and plugin",
        IsSlot
    ).OrFalsy();

    private static readonly SettingConstraint SourceSlotName = new SettingConstraint(
        "must be the name of a slot or of a member",
        IsName
    )
    {
        ShowsValue = true,
    }.OrBlank();

    private static readonly SettingConstraint ProfileName = new("must be default or fast", value =>
        FailoverProfile.Find(value) is not null
    )
    {
        ShowsValue = true,
    };

    private static readonly SettingConstraint Unknown = Anything with { IsUnknown = true };

    private static readonly SettingConstraint UnwritableTimeout = new(
        $"must be off, or a time from {StepDownSettings.MinTimeoutSeconds} to {HaSettings.MaxTimeoutSeconds} seconds, such as 30 or 1min",
        value =>
            StepDownSettings.IsOff(value)
            || ValueParsers.ParseInteger(value, "s")
                is >= StepDownSettings.MinTimeoutSeconds
                    and <= HaSettings.MaxTimeoutSeconds
    )
    {
        ShowsValue = true,
    };

    private static readonly SettingConstraint Parameters = Mapping(GetParameterConstraint);

    /// <summary>Returns the constraint for a top-level key.</summary>
    public static SettingConstraint GetRootConstraint(string name) =>
        name switch
        {
            "ttl" => TimingValue(TimingLimits.Minimums.Ttl),
            "loop_wait" => TimingValue(TimingLimits.Minimums.LoopWait),
            "retry_timeout" => TimingValue(TimingLimits.Minimums.RetryTimeout),
            "primary_start_timeout" or "master_start_timeout" or "primary_race_backoff" => Timeout,
            "primary_stop_timeout" or "master_stop_timeout" => Timeout,
            "member_slots_ttl" => Integer(0, int.MaxValue, "of seconds, or a time such as 30min, ", "s"),
            "maximum_lag_on_failover" => Integer(0, long.MaxValue, "of bytes "),
            "maximum_lag_on_syncnode" => Integer(-1, long.MaxValue, "of bytes "),
            "max_timelines_history" => Integer(0, int.MaxValue),
            "synchronous_node_count" => AtLeast(1, MaxBackends, lowestWellFormed: 0),
            "synchronous_mode" => new SettingConstraint("must be a boolean or quorum", IsSyncMode)
            {
                ShowsValue = true,
            },
            "synchronous_mode_strict" or "failsafe_mode" or "check_timeline" or "pause" => SettingConstraint.Boolean,
            SyncSettings.ManageSlotsKey => SettingConstraint.Boolean,
            _ when IsSlotSection(name) => Mapping(GetSlotConstraint).OrFalsy(),
            "ignore_slots" => new SettingConstraint(
                "must be a list of mappings that describe slots",
                IsSlotList
            ).OrFalsy(),
            "standby_cluster" => Mapping(GetStandbyConstraint).OrBlank() with { IsAtomic = true },
            "postgresql" => Mapping(GetPostgresqlConstraint),
            "haagent" => Mapping(GetHaAgentConstraint),
            _ => Unknown,
        };

    /// <summary>Whether this top-level key holds permanent slots.</summary>
    public static bool IsSlotSection(string key) =>
        key is "slots" or "permanent_slots" or "permanent_replication_slots";

    /// <summary>Whether this key of the <c>postgresql</c> section holds server parameters.</summary>
    public static bool IsParameterSection(string key) =>
        key is "parameters" or "parameters_primary" or "parameters_replica" or "parameters_standby_leader";

    public static bool IsParameterName(string name) => ParameterName().IsMatch(name);

    private static SettingConstraint GetHaAgentConstraint(string name) =>
        name switch
        {
            FailoverProfile.Key => ProfileName,
            StepDownSettings.TimeoutKey => UnwritableTimeout,
            StepDownSettings.MinIntervalKey => Integer(
                0,
                HaSettings.MaxTimeoutSeconds,
                "of seconds, or a time such as 5min, ",
                "s"
            ),
            _ => Unknown,
        };

    private static SettingConstraint GetPostgresqlConstraint(string name) =>
        name switch
        {
            _ when IsParameterSection(name) => Parameters,
            "recovery_conf" => Parameters,
            "pg_hba" or "pg_hba_primary" or "pg_hba_replica" or "pg_hba_standby_leader" => TextOrList,
            "pg_ident" or "pg_ident_primary" or "pg_ident_replica" or "pg_ident_standby_leader" => TextOrList,
            "use_slots" or "use_pg_rewind" or "use_unix_socket" or "use_unix_socket_repl" => SettingConstraint.Boolean,
            "remove_data_directory_on_rewind_failure" => SettingConstraint.Boolean,
            "remove_data_directory_on_diverged_timelines" => SettingConstraint.Boolean,
            "pg_ctl_timeout" => Integer(0, HaSettings.MaxTimeoutSeconds, "of seconds ", "s"),
            "bin_dir" or "database" or "config_base_name" or "custom_conf" or "krbsrvname" => Line,
            "bin_name" => Mapping(_ => Line).OrFalsy(),
            "callbacks" => Mapping(_ => Command).OrFalsy(),
            "pre_promote" or "before_stop" => Command,
            "create_replica_methods" or "create_replica_method" => TextOrList,
            "basebackup" or "rewind" => Options,

            // Any other mapping may be the section of a replica creation method.
            _ => Unknown with { Children = key => key == "command" ? Command : Anything, IsAtomic = true },
        };

    private static SettingConstraint GetParameterConstraint(string name)
    {
        var constraint = name.ToLowerInvariant() switch
        {
            _ when !IsParameterName(name) => new SettingConstraint("is not a valid parameter name", _ => false),
            "max_connections" => AtLeast(25, MaxBackends, lowestWellFormed: 1),
            "max_wal_senders" => AtLeast(3, MaxBackends, lowestWellFormed: 0),
            "max_replication_slots" => AtLeast(4, MaxBackends, lowestWellFormed: 0),
            "max_worker_processes" => AtLeast(2, MaxBackends, lowestWellFormed: 0),
            "max_prepared_transactions" => Integer(0, MaxBackends),
            "max_locks_per_transaction" => AtLeast(32, int.MaxValue, lowestWellFormed: 10),
            "wal_keep_segments" => AtLeast(1, int.MaxValue / MegabytesPerSegment, lowestWellFormed: 0),
            "wal_keep_size" => AtLeast(MegabytesPerSegment, int.MaxValue, lowestWellFormed: 0, "MB"),
            "track_commit_timestamp" or "wal_log_hints" => SettingConstraint.Boolean,
            "wal_level" => new SettingConstraint("must be replica or logical", value =>
                IsOneOf(value, "replica", "hot_standby", "logical")
            )
            {
                IsBelowMinimum = value => IsOneOf(value, "minimal", "archive"),
                ShowsValue = true,
            },
            "hot_standby" => new SettingConstraint("must be on", value => ValueParsers.ParseBool(value) == true)
            {
                IsBelowMinimum = value => ValueParsers.ParseBool(value) == false,
                ShowsValue = true,
            },
            _ => TextOrList,
        };
        return constraint with { IsParameter = true };
    }

    private static SettingConstraint GetStandbyConstraint(string name) =>
        name switch
        {
            "host" => ListOf("must be host names or IP addresses, separated by commas", IsHost),
            "port" => ListOf("must be port numbers from 1 to 65535, separated by commas", IsPort),
            "primary_slot_name" => SourceSlotName,
            "recovery_min_apply_delay" => Integer(0, int.MaxValue, "of ms, or a time such as 5min, ", "ms").OrBlank(),
            "restore_command" or "archive_cleanup_command" => Text,
            "create_replica_methods" => TextOrList,
            _ => Unknown,
        };

    private static SettingConstraint GetSlotConstraint(string name) =>
        PermanentSlot.IsValidName(name)
            ? SlotDefinition
            : new SettingConstraint($"is not a slot name. Use {SlotNameRequirement}", _ => false)
            {
                RejectsNull = true,
            };

    private static SettingConstraint TimingValue(TimeSpan minimum) =>
        Integer((long)minimum.TotalSeconds, TimingLimits.MaxSeconds, "of seconds ") with
        {
            Accepts = value => TimingLimits.ParseSeconds(value) >= minimum.TotalSeconds,
            IsBelowMinimum = value => TimingLimits.ParseSeconds(value) is not null,
            IsTiming = true,
            RejectsNull = true,
        };

    /// <summary>
    /// Creates the constraint for an integer range. Every value below <paramref name="minimum"/> is rejected. It is
    /// classified as too low if it is at least <paramref name="lowestWellFormed"/>, and as malformed otherwise.
    /// </summary>
    private static SettingConstraint AtLeast(int minimum, int maximum, int lowestWellFormed, string? unit = null) =>
        Integer(minimum, maximum, unit is null ? "" : $"of {unit} ", unit) with
        {
            IsBelowMinimum = value =>
                ValueParsers.ParseInteger(value, unit) is { } n && n >= lowestWellFormed && n < minimum,
        };

    private static SettingConstraint ListOf(string requirement, Func<string, bool> acceptsItem)
    {
        return new SettingConstraint(requirement, Accepts) { ShowsValue = true }.OrBlank();

        bool Accepts(JsonNode value) =>
            value is JsonValue && ValueParsers.ParseList(value) is { Count: > 0 } items && items.All(acceptsItem);
    }

    private static bool IsSyncMode(JsonNode value) => SyncSettings.ReadMode(value) is not null;

    private static bool IsOneOf(JsonNode value, params string[] allowed) =>
        allowed.Contains(ValueParsers.GetText(value), StringComparer.OrdinalIgnoreCase);

    private static bool IsHost(string host) =>
        HostCharacters().IsMatch(host)
        && (!host.Contains(':', StringComparison.Ordinal) || ValueParsers.IsIpv6Address(host.Trim('[', ']')));

    private static bool IsPort(string port) =>
        port.All(char.IsAsciiDigit) && port[0] != '0' && ValueParsers.ParseInteger(port) <= ushort.MaxValue;

    private static bool IsName(JsonNode value) => ValueParsers.GetText(value) is { } text && PrintableText.IsName(text);

    private static bool IsSlot(JsonNode value) =>
        HasValidSlotFields(value) && PermanentSlot.Read("", value) is not null;

    private static bool IsSlotList(JsonNode value) => value is JsonArray list && list.All(HasValidSlotFields);

    private static bool HasValidSlotFields(JsonNode? value) =>
        value is JsonObject mapping
        && IsLine(mapping["name"])
        && IsLine(mapping["type"])
        && IsLine(mapping["database"])
        && IsLine(mapping["plugin"]);

    private static bool IsOptions(JsonNode value) =>
        value switch
        {
            JsonObject mapping => mapping.All(option => option.Value is null or JsonValue),
            JsonArray list => list.All(item => item is JsonValue or JsonObject { Count: 1 } && IsOptions(item)),
            _ => value.GetValueKind() == JsonValueKind.String && PythonTruth.IsTruthy(value),
        };

    private static bool IsCommand(JsonNode value)
    {
        try
        {
            return ValueParsers.GetText(value) is { } text && ShellArguments.Split(text) is [{ Length: > 0 }, ..];
        }
        catch (FormatException)
        {
            return false;
        }
    }

    /// <summary>
    /// Matches a parameter name as PostgreSQL's <c>guc-file.l</c> does. The name of an extension's parameter contains
    /// one dot.
    /// </summary>
    [GeneratedRegex(@"^[A-Za-z_][A-Za-z0-9_]*(\.[A-Za-z_][A-Za-z0-9_]*)?\z")]
    private static partial Regex ParameterName();

    [GeneratedRegex(@"^([\w.:%-]{1,255}|\[[\w.%-]*:[\w.:%-]{1,255}\])\z")]
    private static partial Regex HostCharacters();
}
