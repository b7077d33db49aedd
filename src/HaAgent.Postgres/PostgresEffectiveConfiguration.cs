using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Core.Settings;
using HaAgent.Postgres.Config;

namespace HaAgent.Postgres;

/// <summary>
/// The configuration that PostgreSQL must get: the local one overrides the dynamic one, which overrides the defaults. Immutable.
/// </summary>
/// <remarks>
/// Spec, configuration 1.3, 1.4, 9 and 15. A mistake in the dynamic part never throws: it is one of
/// <see cref="Warnings"/>.
/// </remarks>
public sealed class PostgresEffectiveConfiguration
{
    private static readonly string[] ForbiddenBaseBackup =
    [
        "pgdata",
        "format",
        "wal-method",
        "xlog-method",
        "gzip",
        "version",
        "dbname",
        "host",
        "port",
        "username",
        "password",
    ];

    private static readonly string[] ForbiddenRewind =
    [
        "target-pgdata",
        "source-pgdata",
        "source-server",
        "write-recovery-conf",
        "dry-run",
        "restore-target-wal",
        "config-file",
        "no-ensure-shutdown",
        "version",
        "help",
    ];

    private readonly JsonObject _merged;
    private readonly ImmutableSortedDictionary<string, string> _parameters;

    private PostgresEffectiveConfiguration(
        PostgresOptions local,
        JsonObject merged,
        bool isSynchronous,
        bool hasLogicalSlots,
        JsonObject? standbyCluster
    )
    {
        HasLogicalSlots = hasLogicalSlots;
        IsSynchronous = isSynchronous;
        var warnings = new List<string>();
        Local = local;
        _merged = merged;
        var parameters = ReadParameters(merged["parameters"], warnings);
        var standby = ReadMap(standbyCluster);
        RecoveryConf = MoveRecoveryParameters(parameters, ReadMap(merged["recovery_conf"]))
            .SetItems(
                standby.Where(pair =>
                    pair is { Key: "restore_command" or "archive_cleanup_command", Value.Length: > 0 }
                )
            );
        StandbyApplyDelay = standby.GetValueOrDefault("recovery_min_apply_delay") is { Length: > 0 } delay
            ? delay
            : null;
        Controlled = parameters
            .Where(pair => ControlledParameters.IsControlled(pair.Key))
            .ToImmutableSortedDictionary(StringComparer.OrdinalIgnoreCase);
        _parameters = parameters.ToImmutableSortedDictionary(StringComparer.OrdinalIgnoreCase);
        WarnOfSockets(warnings);
        foreach (var role in (string[])["primary", "replica", "standby_leader"])
        {
            warnings.AddRange(
                ReadMap(merged["parameters_" + role])
                    .Keys.Where(ControlledParameters.IsControlled)
                    .Select(name => $"Role-based config attempted to override protected parameter '{name}', ignoring")
            );
        }

        BaseBackupArguments =
        [
            .. OptionList.Read(merged["basebackup"], BaseBackupObjection, Refuse("postgresql.basebackup")),
        ];
        RewindArguments =
        [
            .. OptionList.Read(
                merged["rewind"],
                (name, _) => ForbiddenRewind.Contains(name) ? "is set by the agent itself" : null,
                Refuse("postgresql.rewind")
            ),
        ];
        ReplicaMethods = ReplicaMethod.Read(
            merged,
            mistake => warnings.Add($"{mistake.Message} This method is left out"),
            standbyCluster
        );
        Warnings = [.. warnings];

        Action<string, string> Refuse(string setting) =>
            (what, reason) => warnings.Add($"{setting}: ignoring {what}: it {reason}");
    }

    /// <summary>The local part: addresses, paths and credentials.</summary>
    internal PostgresOptions Local { get; }

    /// <summary>Settings that were refused, and the reasons: for the log, once per change.</summary>
    public ImmutableArray<string> Warnings { get; }

    /// <summary>Parameters that the agent sets for the whole cluster, by name in ordinal order.</summary>
    public ImmutableSortedDictionary<string, string> Controlled { get; }

    /// <summary><c>postgresql.recovery_conf</c>, or the recovery settings found among the parameters. What <c>standby_cluster</c> says of the archive comes first.</summary>
    public ImmutableSortedDictionary<string, string> RecoveryConf { get; }

    /// <summary><c>standby_cluster.recovery_min_apply_delay</c>: for the server that follows the remote primary, and for no other. Null: not set.</summary>
    internal string? StandbyApplyDelay { get; }

    /// <summary>The cluster has a synchronous mode: then <c>synchronous_standby_names</c> is the agent's to set.</summary>
    internal bool IsSynchronous { get; }

    /// <summary>The cluster has logical slots at all times: then replicas tell their upstream which rows they need.</summary>
    internal bool HasLogicalSlots { get; }

    /// <summary>How a replica is made, in the order in which the methods are tried; never empty.</summary>
    public ImmutableArray<ReplicaMethod> ReplicaMethods { get; }

    public ImmutableArray<string> BaseBackupArguments { get; }

    public ImmutableArray<string> RewindArguments { get; }

    public string BinDirectory => Text("bin_dir") ?? "";

    public string Database => Text("database") ?? "postgres";

    public string ConfigBaseName => Text("config_base_name") ?? "postgresql";

    /// <summary>Included in place of the base file; null: none.</summary>
    public string? CustomConf => Text("custom_conf");

    public string? KrbServiceName => Text("krbsrvname");

    public bool UseUnixSocket => Flag("use_unix_socket");

    public bool UseUnixSocketForReplication => Flag("use_unix_socket_repl");

    /// <summary>Replication slots for members; from the dynamic configuration only.</summary>
    public bool UseSlots => ValueParsers.Bool(_merged["use_slots"]) ?? true;

    public bool UsePgRewind => Flag("use_pg_rewind");

    public TimeSpan PgCtlTimeout =>
        ValueParsers.Integer(_merged["pg_ctl_timeout"], "s") is { } seconds and > 0 and < 1_000_000
            ? TimeSpan.FromSeconds(seconds)
            : TimeSpan.FromSeconds(60);

    /// <summary>How others reach this server, as the member key publishes it.</summary>
    public string ConnUrl => Url(Local.ConnectAddress);

    /// <summary>Null when no proxy is configured.</summary>
    public string? ProxyUrl => Local.ProxyAddress is { } proxy ? Url(proxy) : null;

    public static PostgresEffectiveConfiguration Build(PostgresOptions local, JsonObject dynamicConfig)
    {
        ArgumentNullException.ThrowIfNull(local);
        ArgumentNullException.ThrowIfNull(dynamicConfig);
        return new(
            local,
            EffectivePostgresql.Merge(dynamicConfig, local.Section),
            SyncSettings.Read(dynamicConfig).IsOn,
            PermanentSlot.IsAnyLogical(dynamicConfig),
            StandbyCluster.In(dynamicConfig)
        );
    }

    /// <summary>
    /// All parameters of the main part of <c>postgresql.conf</c> for a role, controlled ones included.
    /// </summary>
    /// <param name="leadsStandbyCluster">It is a standby that follows the primary of another cluster.</param>
    public ImmutableSortedDictionary<string, string> Parameters(bool isPrimary, bool leadsStandbyCluster = false)
    {
        var result = _parameters;
        foreach (var (name, value) in ReadMap(_merged["parameters_" + Suffix(isPrimary, leadsStandbyCluster)]))
        {
            if (
                !ControlledParameters.IsControlled(name)
                && !RecoveryParameters.Contains(name)
                && ControlledParameters.SettingInPlaceOf(name) is null
            )
            {
                result = result.SetItem(name, value);
            }
        }

        if (HasLogicalSlots && UseSlots)
        {
            result = result.SetItem("hot_standby_feedback", "on");
        }

        return
            result.TryGetValue(SocketDirectories.Parameter, out var sockets)
            && SocketDirectories.Outside(sockets, Local) is { } outside
            ? result.SetItem(SocketDirectories.Parameter, outside)
            : result;
    }

    /// <summary>The whole content of <c>pg_hba.conf</c>; null: leave the file alone.</summary>
    public List<string>? HbaLines(bool isPrimary, bool leadsStandbyCluster = false) =>
        Lines("pg_hba", Suffix(isPrimary, leadsStandbyCluster));

    public List<string>? IdentLines(bool isPrimary, bool leadsStandbyCluster = false) =>
        Lines("pg_ident", Suffix(isPrimary, leadsStandbyCluster));

    /// <summary>
    /// The program of this name: under <c>bin_dir</c>, else found along <c>$PATH</c>; the bare name when it is not
    /// there.
    /// </summary>
    public string Tool(string name)
    {
        var file = ValueParsers.Text((_merged["bin_name"] as JsonObject)?[name]) is { Length: > 0 } renamed
            ? renamed
            : name;
        if (BinDirectory.Length > 0)
        {
            return Path.Combine(BinDirectory, file);
        }

        foreach (
            var directory in (Environment.GetEnvironmentVariable("PATH") ?? "").Split(
                ':',
                StringSplitOptions.RemoveEmptyEntries
            )
        )
        {
            var path = Path.Combine(directory, file);
            if (UnixFile.IsExecutable(path))
            {
                return path;
            }
        }

        return file;
    }

    private void WarnOfSockets(List<string> warnings)
    {
        if (
            _parameters.TryGetValue(SocketDirectories.Parameter, out var sockets)
            && SocketDirectories.Outside(sockets, Local) is { } outside
        )
        {
            var folders = SocketDirectories.Split(outside).Select(item => Path.GetFullPath(item, Local.DataDirectory));
            warnings.Add(
                $"postgresql.parameters.{SocketDirectories.Parameter} = '{sockets}' is in the data directory, and pg_rewind cannot copy "
                    + $"from a server that has its socket there. The socket is in {string.Join(", ", folders)} instead"
            );
        }
    }

    private string Url((string Host, int Port) address)
    {
        var host = address.Host.Contains(':', StringComparison.Ordinal) ? $"[{address.Host}]" : address.Host;
        return string.Create(
            CultureInfo.InvariantCulture,
            $"postgres://{host}:{address.Port}/{Uri.EscapeDataString(Database)}"
        );
    }

    /// <summary>The configured parameters over the defaults, below those that the agent alone may set.</summary>
    private SortedDictionary<string, string> ReadParameters(JsonNode? configured, List<string> warnings)
    {
        var parameters = new SortedDictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var (name, value) in ControlledParameters.Defaults)
        {
            parameters[name] = value;
        }

        var given = ReadMap(configured);
        foreach (var (name, value) in given)
        {
            if (ControlledParameters.SettingInPlaceOf(name) is { } setting)
            {
                warnings.Add($"postgresql.parameters.{name} = '{value}' has no effect: {setting} says where that is");
            }
            else if (name.Equals("wal_keep_segments", StringComparison.OrdinalIgnoreCase))
            {
                if (!given.ContainsKey("wal_keep_size") && ControlledParameters.SizeOfSegments(value) is { } size)
                {
                    parameters["wal_keep_size"] = size;
                }
            }
            else
            {
                parameters[name] = ControlledParameters.IsControlled(name)
                    ? ControlledParameters.Accept(name, value, warnings.Add)
                    : value;
            }
        }

        parameters["listen_addresses"] = Local.ListenAddresses;
        parameters["port"] = Local.Port.ToString(CultureInfo.InvariantCulture);
        parameters["cluster_name"] = Local.Scope;
        return parameters;
    }

    /// <summary>Recovery settings among the parameters replace the map that is meant for them.</summary>
    private static ImmutableSortedDictionary<string, string> MoveRecoveryParameters(
        SortedDictionary<string, string> parameters,
        IReadOnlyDictionary<string, string> recoveryConf
    )
    {
        var moved = parameters.Where(pair => RecoveryParameters.Contains(pair.Key)).ToList();
        foreach (var (name, _) in moved)
        {
            parameters.Remove(name);
        }

        return (
            moved.Count > 0 ? (IEnumerable<KeyValuePair<string, string>>)moved : recoveryConf
        ).ToImmutableSortedDictionary(StringComparer.OrdinalIgnoreCase);
    }

    /// <summary>Parameters as PostgreSQL reads them, by name.</summary>
    internal static SortedDictionary<string, string> ReadMap(JsonNode? node)
    {
        var map = new SortedDictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var (name, value) in node as JsonObject ?? [])
        {
            if (value is JsonArray or JsonValue)
            {
                map[name] = ParameterValue.Text(value);
            }
        }

        return map;
    }

    private static string? BaseBackupObjection(string name, string? value) =>
        ForbiddenBaseBackup.Contains(name) ? "is set by the agent itself"
        : name == "compress" && value?.StartsWith("server", StringComparison.Ordinal) != true
            ? "may only ask for compression on the server (server-gzip, server-lz4, server-zstd)"
        : null;

    private static string Suffix(bool isPrimary, bool leadsStandbyCluster) =>
        isPrimary ? "primary"
        : leadsStandbyCluster ? "standby_leader"
        : "replica";

    private List<string>? Lines(string key, string role) =>
        ConfigLines.Read(_merged[$"{key}_{role}"]) ?? ConfigLines.Read(_merged[key]);

    private string? Text(string key) => ValueParsers.Text(_merged[key]) is { Length: > 0 } text ? text : null;

    private bool Flag(string key) => ValueParsers.Bool(_merged[key]) ?? false;
}
