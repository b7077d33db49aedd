using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using static HaAgent.Core.Settings.SettingRule;

namespace HaAgent.Core.Settings;

/// <summary>The type and the bounds of every setting in the dynamic configuration. Unknown keys are allowed.</summary>
/// <remarks>docs/configuration-files.md has the same table for operators.</remarks>
internal static partial class DynamicSchema
{
    /// <summary>PostgreSQL's <c>MAX_BACKENDS</c>.</summary>
    private const int MostBackends = 262_143;

    private const int MegabytesPerSegment = 16;
    private const string SlotName = "1 to 63 lower-case letters, digits or underscores";

    private static readonly SettingRule Timeout = Integer(0, HaSettings.MaxTimeoutSeconds, "of seconds ");

    private static readonly SettingRule Command = new SettingRule(
        "must be a program and its arguments, with all quotes closed",
        IsCommand
    ).OrEmpty();

    private static readonly SettingRule Options = new(
        "must be a mapping of options, or a list of names and name: value pairs",
        IsOptions
    );

    private static readonly SettingRule Slot = new SettingRule(
        "must be a mapping with type: physical, or with type: logical, database and plugin",
        IsSlot
    ).OrEmpty();

    private static readonly SettingRule RemoteSlot = new SettingRule(
        "must be the name of a slot or of a member",
        IsName
    )
    {
        ShowsValue = true,
    }.OrBlank();

    private static readonly SettingRule Parameters = Mapping(ParameterRule);

    /// <summary>The rule for a top-level key.</summary>
    public static SettingRule RootRule(string name) =>
        name switch
        {
            "ttl" => Timing(TimingRule.Floors.Ttl),
            "loop_wait" => Timing(TimingRule.Floors.LoopWait),
            "retry_timeout" => Timing(TimingRule.Floors.RetryTimeout),
            "primary_start_timeout" or "master_start_timeout" or "primary_race_backoff" => Timeout,
            "primary_stop_timeout" or "master_stop_timeout" => Timeout,
            "member_slots_ttl" => Integer(0, int.MaxValue, "of seconds, or a time such as 30min, ", "s"),
            "maximum_lag_on_failover" => Integer(0, long.MaxValue, "of bytes "),
            "maximum_lag_on_syncnode" => Integer(-1, long.MaxValue, "of bytes "),
            "max_timelines_history" => Integer(0, int.MaxValue),
            "synchronous_node_count" => AtLeast(1, MostBackends, lowestTolerated: 0),
            "synchronous_mode" => new SettingRule("must be a boolean or quorum", IsSyncMode) { ShowsValue = true },
            "synchronous_mode_strict" or "failsafe_mode" or "check_timeline" or "pause" => SettingRule.Boolean,
            _ when IsSlotSection(name) => Mapping(SlotRule).OrEmpty(),
            "ignore_slots" => new SettingRule("must be a list of mappings that describe slots", IsSlotList).OrEmpty(),
            "standby_cluster" => Mapping(StandbyRule).OrBlank() with { IsAtomic = true },
            "postgresql" => Mapping(PostgresqlRule),
            _ => Anything,
        };

    /// <summary>Whether this top-level key holds permanent slots.</summary>
    public static bool IsSlotSection(string key) =>
        key is "slots" or "permanent_slots" or "permanent_replication_slots";

    /// <summary>Whether this key of the <c>postgresql</c> section holds server parameters.</summary>
    public static bool IsParameterSection(string key) =>
        key is "parameters" or "parameters_primary" or "parameters_replica" or "parameters_standby_leader";

    public static bool IsParameterName(string name) => ParameterName().IsMatch(name);

    private static SettingRule PostgresqlRule(string name) =>
        name switch
        {
            _ when IsParameterSection(name) => Parameters,
            "recovery_conf" => Parameters,
            "pg_hba" or "pg_hba_primary" or "pg_hba_replica" or "pg_hba_standby_leader" => TextOrList,
            "pg_ident" or "pg_ident_primary" or "pg_ident_replica" or "pg_ident_standby_leader" => TextOrList,
            "use_slots" or "use_pg_rewind" or "use_unix_socket" or "use_unix_socket_repl" => SettingRule.Boolean,
            "remove_data_directory_on_rewind_failure" => SettingRule.Boolean,
            "remove_data_directory_on_diverged_timelines" => SettingRule.Boolean,
            "pg_ctl_timeout" => Integer(0, HaSettings.MaxTimeoutSeconds, "of seconds ", "s"),
            "bin_dir" or "database" or "config_base_name" or "custom_conf" or "krbsrvname" => Line,
            "bin_name" => Mapping(_ => Line).OrEmpty(),
            "callbacks" => Mapping(_ => Command).OrEmpty(),
            "pre_promote" or "before_stop" => Command,
            "create_replica_methods" or "create_replica_method" => TextOrList,
            "basebackup" or "rewind" => Options,

            // Any other mapping may be the section of a replica creation method.
            _ => Anything with { Children = key => key == "command" ? Command : Anything, IsAtomic = true },
        };

    private static SettingRule ParameterRule(string name)
    {
        var rule = name.ToLowerInvariant() switch
        {
            _ when !IsParameterName(name) => new SettingRule("is not a valid parameter name", _ => false),
            "max_connections" => AtLeast(25, MostBackends, lowestTolerated: 1),
            "max_wal_senders" => AtLeast(3, MostBackends, lowestTolerated: 0),
            "max_replication_slots" => AtLeast(4, MostBackends, lowestTolerated: 0),
            "max_worker_processes" => AtLeast(2, MostBackends, lowestTolerated: 0),
            "max_prepared_transactions" => Integer(0, MostBackends),
            "max_locks_per_transaction" => AtLeast(32, int.MaxValue, lowestTolerated: 10),
            "wal_keep_segments" => AtLeast(1, int.MaxValue / MegabytesPerSegment, lowestTolerated: 0),
            "wal_keep_size" => AtLeast(MegabytesPerSegment, int.MaxValue, lowestTolerated: 0, "MB"),
            "track_commit_timestamp" or "wal_log_hints" => SettingRule.Boolean,
            "wal_level" => new SettingRule("must be replica or logical", value =>
                IsOneOf(value, "replica", "hot_standby", "logical")
            )
            {
                IsBelowMinimum = value => IsOneOf(value, "minimal", "archive"),
                ShowsValue = true,
            },
            "hot_standby" => new SettingRule("must be on", value => ValueParsers.Bool(value) == true)
            {
                IsBelowMinimum = value => ValueParsers.Bool(value) == false,
                ShowsValue = true,
            },
            _ => TextOrList,
        };
        return rule with { IsParameter = true };
    }

    private static SettingRule StandbyRule(string name) =>
        name switch
        {
            "host" => ListOf("must be host names or IP addresses, separated by commas", IsHost),
            "port" => ListOf("must be port numbers from 1 to 65535, separated by commas", IsPort),
            "primary_slot_name" => RemoteSlot,
            "recovery_min_apply_delay" => Integer(0, int.MaxValue, "of ms, or a time such as 5min, ", "ms").OrBlank(),
            "restore_command" or "archive_cleanup_command" => Text,
            "create_replica_methods" => TextOrList,
            _ => Anything,
        };

    private static SettingRule SlotRule(string name) =>
        PermanentSlot.IsValidName(name)
            ? Slot
            : new SettingRule($"is not a slot name: use {SlotName}", _ => false) { RejectsNull = true };

    private static SettingRule Timing(TimeSpan minimum) =>
        Integer((long)minimum.TotalSeconds, TimingRule.MaxSeconds, "of seconds ") with
        {
            Accepts = value => TimingRule.WholeSeconds(value) >= minimum.TotalSeconds,
            IsBelowMinimum = value => TimingRule.WholeSeconds(value) is not null,
            IsTiming = true,
            RejectsNull = true,
        };

    private static SettingRule AtLeast(int minimum, int maximum, int lowestTolerated, string? unit = null) =>
        Integer(minimum, maximum, unit is null ? "" : $"of {unit} ", unit) with
        {
            IsBelowMinimum = value => ValueParsers.Integer(value, unit) is { } n && n >= lowestTolerated && n < minimum,
        };

    private static SettingRule ListOf(string requirement, Func<string, bool> acceptsItem)
    {
        return new SettingRule(requirement, Accepts) { ShowsValue = true }.OrBlank();

        bool Accepts(JsonNode value) =>
            value is JsonValue && ValueParsers.List(value) is { Count: > 0 } items && items.All(acceptsItem);
    }

    private static bool IsSyncMode(JsonNode value) => SyncSettings.ReadMode(value) is not null;

    private static bool IsOneOf(JsonNode value, params string[] allowed) =>
        allowed.Contains(ValueParsers.Text(value), StringComparer.OrdinalIgnoreCase);

    private static bool IsHost(string host) =>
        HostCharacters().IsMatch(host)
        && (!host.Contains(':', StringComparison.Ordinal) || Ipv6Text.Is(host.Trim('[', ']')));

    private static bool IsPort(string port) =>
        port.All(char.IsAsciiDigit) && port[0] != '0' && ValueParsers.Integer(port) <= ushort.MaxValue;

    private static bool IsName(JsonNode value) => ValueParsers.Text(value) is { } text && PrintableText.IsName(text);

    private static bool IsSlot(JsonNode value) => DescribesSlot(value) && PermanentSlot.Read("", value) is not null;

    private static bool IsSlotList(JsonNode value) => value is JsonArray list && list.All(DescribesSlot);

    private static bool DescribesSlot(JsonNode? value) =>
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
            _ => value.GetValueKind() == JsonValueKind.String && Truthy.Is(value),
        };

    private static bool IsCommand(JsonNode value)
    {
        try
        {
            return ValueParsers.Text(value) is { } text && ShellWords.Split(text) is [{ Length: > 0 }, ..];
        }
        catch (FormatException)
        {
            return false;
        }
    }

    /// <summary>
    /// Matches a parameter name as PostgreSQL's <c>guc-file.l</c> does. An extension's parameter contains one dot.
    /// </summary>
    [GeneratedRegex(@"^[A-Za-z_][A-Za-z0-9_]*(\.[A-Za-z_][A-Za-z0-9_]*)?\z")]
    private static partial Regex ParameterName();

    [GeneratedRegex(@"^([\w.:%-]{1,255}|\[[\w.%-]*:[\w.:%-]{1,255}\])\z")]
    private static partial Regex HostCharacters();
}
