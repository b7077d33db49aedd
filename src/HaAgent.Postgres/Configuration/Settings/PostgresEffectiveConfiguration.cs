using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Model.Settings;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Configuration.Parameters;

namespace HaAgent.Postgres.Configuration.Settings;

/// <summary>
/// The immutable result of merging the PostgreSQL settings: the local configuration overrides the dynamic
/// configuration, which overrides the defaults.
/// </summary>
/// <remarks>
/// Invalid dynamic settings never cause an exception. They are reported in <see cref="Warnings"/>. See
/// docs/configure/postgresql-parameters.md.
/// </remarks>
public sealed class PostgresEffectiveConfiguration
{
    /// <summary>
    /// The <c>archive_command</c> of a suspended archive. It succeeds, so WAL does not fill the disk.
    /// </summary>
    internal const string SuspendedArchiveCommand =
        "case %f in *.history) touch pg_wal/archive_status/%f.discarded;; esac # haagent.suspend_archiving";

    private readonly UpgradedPrograms _programs;
    private readonly JsonObject _merged;
    private readonly ImmutableSortedDictionary<string, string> _parameters;

    private PostgresEffectiveConfiguration(PostgresOptions local, JsonObject dynamicConfig, UpgradedPrograms programs)
    {
        var merged = EffectivePostgresql.Merge(dynamicConfig, local.Section);
        var sync = SyncSettings.Read(dynamicConfig);
        var standbyCluster = StandbyCluster.FindSection(dynamicConfig);
        HasLogicalSlots = PermanentSlot.HasLogicalSlots(dynamicConfig);
        IsArchivingSuspended = ArchiveSchema.IsSuspended.ReadOrDefault(dynamicConfig);
        IsStandbyCluster = standbyCluster is not null;
        IsSynchronous = sync.IsOn;
        ManagesStandbySlots = sync.ManagesStandbySlots && standbyCluster is null;
        var warnings = new List<string>();
        Local = local;
        _merged = merged;
        _programs = programs;
        var parameters = ReadParameters(merged["parameters"], warnings);
        var derived = local.Tuning?.GetParameters(parameters) ?? [];
        DerivedParameters =
        [
            .. derived.Where(pair => parameters.TryAdd(pair.Key, pair.Value)).Select(pair => pair.Key),
        ];
        var standby = ReadMap(standbyCluster);
        RecoveryConf = ExtractRecoveryParameters(parameters, ReadMap(merged["recovery_conf"]))
            .SetItems(
                standby.Where(pair =>
                    pair.Key is "restore_command" or "archive_cleanup_command" && !string.IsNullOrEmpty(pair.Value)
                )
            );
        StandbyApplyDelay = standby.GetValueOrDefault(StandbySchema.ApplyDelay.Key) is { Length: > 0 } delay
            ? delay
            : null;
        Controlled = parameters
            .Where(pair => ControlledParameters.IsControlled(pair.Key))
            .ToImmutableSortedDictionary(StringComparer.OrdinalIgnoreCase);
        _parameters = parameters.ToImmutableSortedDictionary(StringComparer.OrdinalIgnoreCase);
        WarnAboutSocketDirectories(warnings);
        WarnAboutRoleParameters(warnings);
        BaseBackupArguments = [.. ToolOptions.ReadForBaseBackup(merged[ReplicaSchema.BaseBackupOptions.Key], warnings)];
        RewindArguments = [.. ToolOptions.ReadForRewind(merged[ReplicaSchema.RewindOptions.Key], warnings)];
        ReplicaMethods = ReplicaMethod.Read(
            merged,
            error => warnings.Add($"{error.Message} This method is skipped"),
            standbyCluster
        );
        Warnings = [.. warnings];
    }

    /// <summary>The settings from the local configuration file: addresses, paths and credentials.</summary>
    internal PostgresOptions Local { get; }

    /// <summary>The names of the parameters whose values come from <see cref="Tuning"/>.</summary>
    internal ImmutableArray<string> DerivedParameters { get; }

    /// <summary>One message for each ignored setting. They are logged once per configuration change.</summary>
    public ImmutableArray<string> Warnings { get; }

    /// <summary>
    /// The parameters whose values the agent controls, most of which must be equal on all members. Sorted by name.
    /// </summary>
    public ImmutableSortedDictionary<string, string> Controlled { get; }

    /// <summary>
    /// The recovery settings found in <c>postgresql.parameters</c> or, if there are none,
    /// <c>postgresql.recovery_conf</c>. The <c>restore_command</c> and <c>archive_cleanup_command</c> of
    /// <c>standby_cluster</c> override both.
    /// </summary>
    public ImmutableSortedDictionary<string, string> RecoveryConf { get; }

    /// <summary>
    /// <c>standby_cluster.recovery_min_apply_delay</c>, or null if it is not set. The delay applies only to the standby
    /// leader.
    /// </summary>
    internal string? StandbyApplyDelay { get; }

    /// <summary>
    /// Whether <c>synchronous_mode</c> is on, in which case the agent controls <c>synchronous_standby_names</c>.
    /// </summary>
    internal bool IsSynchronous { get; }

    /// <inheritdoc cref="ArchiveSchema.IsSuspended"/>
    internal bool IsArchivingSuspended { get; }

    /// <summary>Whether <c>standby_cluster</c> is set.</summary>
    internal bool IsStandbyCluster { get; }

    /// <inheritdoc cref="SyncSettings.ManagesStandbySlots"/>
    internal bool ManagesStandbySlots { get; }

    /// <summary>
    /// Whether permanent logical slots are configured, in which case replicas need <c>hot_standby_feedback</c>.
    /// </summary>
    internal bool HasLogicalSlots { get; }

    /// <summary>The replica creation methods, in the order in which they are tried. Never empty.</summary>
    public ImmutableArray<ReplicaMethod> ReplicaMethods { get; }

    public ImmutableArray<string> BaseBackupArguments { get; }

    public ImmutableArray<string> RewindArguments { get; }

    /// <summary><c>postgresql.bin_dir</c>, or the directory that a major upgrade has put in its place.</summary>
    public string BinDirectory => _programs.FindDirectory(ConfiguredBinDirectory);

    private string ConfiguredBinDirectory => Read(ServerSchema.BinDirectory) ?? "";

    public string Database => Read(ServerSchema.Database);

    public string ConfigBaseName => Read(ServerSchema.ConfigBaseName);

    /// <summary>The path of the server's main configuration file.</summary>
    public string ConfPath => Path.Combine(Local.ConfigDirectory, ConfigBaseName + ".conf");

    /// <summary>
    /// The file that the generated <c>postgresql.conf</c> includes instead of <c>postgresql.base.conf</c>, or null.
    /// </summary>
    public string? CustomConf => Read(ServerSchema.CustomConf);

    /// <summary>The superuser, with the connection options that apply to all users.</summary>
    internal UserCredentials Superuser => AddSharedOptions(Local.Superuser);

    /// <summary>The replication user, with the connection options that apply to all users.</summary>
    internal UserCredentials ReplicationUser => AddSharedOptions(Local.Replication);

    /// <summary>The rewind user, with the connection options that apply to all users.</summary>
    internal UserCredentials RewindUser => AddSharedOptions(Local.Rewind);

    /// <summary>Whether the agent reaches its server through the Unix socket. May read <c>pg_hba.conf</c>.</summary>
    public bool UseUnixSocket => Read(ServerSchema.UseUnixSocket) || NeedsPeerLogin;

    /// <summary>Whether the superuser has no password, and no setting replaces the data directory's rules.</summary>
    internal bool LacksPasswordAndRules =>
        Local.Superuser.Password is null
        && GetHbaLines(isPrimary: true) is null
        && !_parameters.ContainsKey("hba_file");

    /// <summary>Over TCP, the rules of a new cluster ask for a password.</summary>
    private bool NeedsPeerLogin => LacksPasswordAndRules && InitialHba.IsInUse(Local);

    /// <summary>Whether members use replication slots. Only the dynamic configuration can set this.</summary>
    public bool UseSlots => Read(SlotSchema.UseSlots);

    public bool UsePgRewind => Read(ReplicaSchema.UsePgRewind);

    public TimeSpan PgCtlTimeout =>
        Read(ServerSchema.PgCtlTimeout) is { Ticks: > 0 } timeout ? timeout : ServerSchema.PgCtlTimeout.DefaultValue;

    /// <summary>The <c>conn_url</c> that is published in the member key.</summary>
    public string ConnUrl => BuildUrl(Local.ConnectAddress);

    /// <summary>The <c>proxy_url</c> that is published in the member key, or null if no proxy is configured.</summary>
    public string? ProxyUrl => Local.ProxyAddress is { } proxy ? BuildUrl(proxy) : null;

    /// <param name="previous">Passes on what is known about <see cref="BinDirectory"/>, to avoid a disk read.</param>
    public static PostgresEffectiveConfiguration Build(
        PostgresOptions local,
        JsonObject dynamicConfig,
        PostgresEffectiveConfiguration? previous = null
    ) => new(local, dynamicConfig, previous?._programs ?? new(local));

    /// <summary>The configured <c>archive_mode</c> of a primary.</summary>
    internal string ArchiveMode => GetParameters(isPrimary: true).GetValueOrDefault("archive_mode", "off");

    /// <summary>Returns all parameters of <c>postgresql.conf</c> for a role, except the recovery settings.</summary>
    /// <param name="isStandbyLeader">
    /// Whether the server is a standby that follows the primary of another cluster.
    /// </param>
    public ImmutableSortedDictionary<string, string> GetParameters(bool isPrimary, bool isStandbyLeader = false)
    {
        var result = _parameters;
        foreach (var (name, value) in ReadMap(_merged["parameters_" + GetRoleSuffix(isPrimary, isStandbyLeader)]))
        {
            if (
                !ControlledParameters.IsControlled(name)
                && !RecoveryParameters.Contains(name)
                && EffectivePostgresql.GetReplacementSetting(name) is null
            )
            {
                result = result.SetItem(name, value);
            }
        }

        if (HasLogicalSlots && UseSlots)
        {
            result = result.SetItem("hot_standby_feedback", "on");
        }

        return IsArchivingSuspended
            ? result.SetItem("archive_command", SuspendedArchiveCommand).Remove("archive_library")
            : result;
    }

    /// <summary>Returns whether <c>postgresql.parameters</c> has a parameter from the DCS, not a local one.</summary>
    internal bool IsDynamicParameter(string name) =>
        _parameters.ContainsKey(name)
        && !DerivedParameters.Contains(name)
        && !ReadMap(Local.Section["parameters"]).ContainsKey(name);

    /// <summary>Returns all lines of <c>pg_hba.conf</c>, or null if the agent does not manage the file.</summary>
    public List<string>? GetHbaLines(bool isPrimary, bool isStandbyLeader = false) =>
        ReadLines(ServerSchema.Hba, GetRoleSuffix(isPrimary, isStandbyLeader));

    public List<string>? GetIdentLines(bool isPrimary, bool isStandbyLeader = false) =>
        ReadLines(ServerSchema.Ident, GetRoleSuffix(isPrimary, isStandbyLeader));

    /// <summary>Returns all lines of <c>pg_hosts.conf</c>, or null if the agent does not manage the file.</summary>
    public List<string>? GetHostsLines(bool isPrimary, bool isStandbyLeader) =>
        ReadLines(ServerSchema.Hosts, GetRoleSuffix(isPrimary, isStandbyLeader));

    /// <summary>
    /// Returns the path of a PostgreSQL executable: in <c>bin_dir</c> if that is set, otherwise on <c>$PATH</c>.
    /// Returns only the file name if the executable is not found on <c>$PATH</c>.
    /// </summary>
    /// <param name="binDirectory">Replaces <see cref="BinDirectory"/>.</param>
    public string GetToolPath(string name, string? binDirectory = null)
    {
        binDirectory ??= BinDirectory;
        var file = ServerSchema.BinName.ReadOrDefault(new(_merged[ServerSchema.BinNames.Key]), name) ?? name;
        if (binDirectory.Length > 0)
        {
            return Path.Combine(binDirectory, file);
        }

        return ExecutableLocator.Find(file, Environment.GetEnvironmentVariable("PATH")) ?? file;
    }

    /// <inheritdoc cref="UpgradedPrograms.Refresh"/>
    internal void RefreshBinDirectory() => _programs.Refresh();

    /// <inheritdoc cref="UpgradedPrograms.Set"/>
    internal void SetUpgradedPrograms(int major, string? directory) =>
        _programs.Set(ConfiguredBinDirectory, major, directory);

    private void WarnAboutRoleParameters(List<string> warnings)
    {
        foreach (var role in (string[])["primary", "replica", "standby_leader"])
        {
            // The message is Patroni's. CheckedConfig reports such keys in the dynamic configuration.
            warnings.AddRange(
                ReadMap(Local.Section["parameters_" + role])
                    .Keys.Where(ControlledParameters.IsControlled)
                    .Select(name => $"Role-based config attempted to override protected parameter '{name}', ignoring")
            );
        }
    }

    private void WarnAboutSocketDirectories(List<string> warnings)
    {
        var sockets = _parameters.GetValueOrDefault(SocketDirectories.Parameter, "");
        if (sockets.Contains('\0', StringComparison.Ordinal))
        {
            return; // Such a value is not a path, and the check against the parameter catalog reports it.
        }

        warnings.AddRange(
            SocketDirectories
                .Resolve(sockets, Local.DataDirectory)
                .Where(directory => SocketDirectories.IsTooLong(directory, Local.Port))
                .Select(directory =>
                    $"postgresql.parameters.{SocketDirectories.Parameter} = '{sockets}': the path of a socket in {directory} is longer than "
                    + $"{SocketDirectories.MaxPathBytes} bytes, so clients cannot connect by that path. Add a shorter directory"
                )
        );
    }

    private string BuildUrl((string Host, int Port) address)
    {
        var host = address.Host.Contains(':', StringComparison.Ordinal) ? $"[{address.Host}]" : address.Host;
        return $"postgres://{host}:{address.Port}/{Uri.EscapeDataString(Database)}";
    }

    /// <summary>
    /// Overrides the defaults with the configured parameters, then adds the parameters that only the agent can set.
    /// </summary>
    private SortedDictionary<string, string> ReadParameters(JsonNode? configured, List<string> warnings)
    {
        var defaults = ControlledParameters.Defaults.ToDictionary();
        var parameters = new SortedDictionary<string, string>(defaults, StringComparer.OrdinalIgnoreCase);

        var given = ReadMap(configured);
        foreach (var (name, value) in given)
        {
            if (EffectivePostgresql.GetReplacementSetting(name) is { } setting)
            {
                warnings.Add($"postgresql.parameters.{name} = '{value}' has no effect: {setting} sets that path");
            }
            else if (name.Equals("wal_keep_segments", StringComparison.OrdinalIgnoreCase))
            {
                if (
                    !given.ContainsKey("wal_keep_size")
                    && ControlledParameterSchema.WalKeepSegments.Type.Parse(value) is string size
                )
                {
                    parameters["wal_keep_size"] = size;
                }
            }
            else
            {
                parameters[name] = ControlledParameters.IsControlled(name)
                    ? ControlledParameters.Validate(name, value, warnings.Add)
                    : value;
            }
        }

        parameters["listen_addresses"] = Local.ListenAddresses;
        parameters["port"] = Local.Port.ToString(CultureInfo.InvariantCulture);
        parameters["cluster_name"] = Local.Scope;
        return parameters;
    }

    /// <summary>
    /// Removes the recovery settings from <paramref name="parameters"/> and returns them. If there are none, returns
    /// <paramref name="recoveryConf"/> instead.
    /// </summary>
    private static ImmutableSortedDictionary<string, string> ExtractRecoveryParameters(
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

    /// <summary>
    /// Converts a JSON object to parameter values in <c>postgresql.conf</c> format, keyed by case-insensitive name.
    /// </summary>
    internal static SortedDictionary<string, string> ReadMap(JsonNode? node)
    {
        var map = new SortedDictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var (name, value) in node as JsonObject ?? [])
        {
            if (value is JsonArray or JsonValue)
            {
                map[name] = ParameterValue.ToConfigText(value);
            }
        }

        return map;
    }

    private static string GetRoleSuffix(bool isPrimary, bool isStandbyLeader)
    {
        if (isPrimary)
        {
            return "primary";
        }

        return isStandbyLeader ? "standby_leader" : "replica";
    }

    private List<string>? ReadLines(Setting<List<string>?> setting, string role) =>
        Array.Find([Read(setting, $"{setting.Key}_{role}"), Read(setting)], lines => lines is [_, ..]);

    private UserCredentials AddSharedOptions(UserCredentials user) =>
        user.WithDefault(
            "krbsrvname",
            Read(ServerSchema.KerberosService) ?? Environment.GetEnvironmentVariable("PGKRBSRVNAME")
        );

    private T Read<T>(Setting<T> setting, string? key = null) => setting.ReadOrDefault(new(_merged), key);
}
