using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Text;
using HaAgent.Postgres.Configuration.Files;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Server.Control;

namespace HaAgent.Postgres.Configuration.Introspection;

/// <summary>
/// The parameters of a server that no agent has managed yet, without those that the agent's configuration names.
/// </summary>
/// <remarks>They are read from files, so the server may be stopped. Performs blocking I/O.</remarks>
public sealed class OwnParameters
{
    /// <summary>The slots that must be free for members and base backups.</summary>
    private const int SlotsForMembers = 4;

    private readonly PostgresOptions _options;
    private readonly string _baseFile;
    private readonly List<ConfSetting> _altered;
    private readonly List<ConfSetting> _commandLine;
    private readonly SortedDictionary<string, string> _values = new(StringComparer.OrdinalIgnoreCase);

    private OwnParameters(PostgresEffectiveConfiguration configuration, JsonObject dynamicConfig)
    {
        _options = configuration.Local;
        _baseFile = new ConfigLayoutValidator(_options).GetBaseFilePath(configuration);
        _altered = ConfReader.Read(PostgresConfFile.GetAutoConfPath(_options.DataDirectory));
        var lastStart = PostmasterOptions.Read(_options.DataDirectory);
        _commandLine = PostmasterOptions.AreInUse(_options.DataDirectory) ? lastStart : [];
        foreach (var setting in ReadBaseFile(configuration).Concat(_altered).Concat(_commandLine))
        {
            _values[setting.Name] = setting.Value;
        }

        // The last start of a stopped server may have been one for maintenance, such as pg_upgrade's with fsync off.
        // So take only higher limits from it, on which slots, prepared transactions and standbys may depend.
        foreach (var limit in lastStart.Where(setting => ControlledParameters.IsControlled(setting.Name)))
        {
            if (_commandLine.Count == 0 && GetRank(limit.Value) > GetRank(GetValueOrDefault(limit.Name)))
            {
                _values[limit.Name] = limit.Value;
            }
        }

        RaiseForReplication();
        var named = EffectivePostgresql.Merge(dynamicConfig, _options.Section)["parameters"];
        foreach (var name in _values.Keys.Where(name => IsLeftToAgent(name, configuration, named)).ToList())
        {
            _values.Remove(name);
        }
    }

    /// <summary>Reads the base file, its included files, <c>ALTER SYSTEM</c> and the command line.</summary>
    /// <param name="dynamicConfig">The dynamic configuration that the new cluster would otherwise start with.</param>
    /// <returns>Null if the data directory holds no server, or one that an agent has begun to create.</returns>
    /// <exception cref="IOException">A file is missing or cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">Permission to read a file was denied.</exception>
    public static OwnParameters? Read(PostgresOptions options, JsonObject dynamicConfig) =>
        File.Exists(Path.Combine(options.DataDirectory, "PG_VERSION")) && !new CreationMarker(options).Exists
            ? new(PostgresEffectiveConfiguration.Build(options, dynamicConfig), dynamicConfig)
            : null;

    /// <summary>Returns a copy of a dynamic configuration that also has the values which all members share.</summary>
    public JsonObject AddTo(JsonObject dynamicConfig)
    {
        var result = dynamicConfig.DeepClone().AsObject();
        if (ServerSection.ToJsonObject(_values.Where(pair => IsStored(pair.Key, pair.Value))) is { Count: > 0 } shared)
        {
            MergePatch.Apply(result, new() { ["postgresql"] = new JsonObject { ["parameters"] = shared } });
        }

        return result;
    }

    /// <summary>Saves in the server's own files the values that the agent's first start would lose.</summary>
    /// <exception cref="IOException">A file cannot be written.</exception>
    /// <exception cref="UnauthorizedAccessException">Permission to write a file was denied.</exception>
    public void KeepInOwnFiles()
    {
        var autoConf = PostgresConfFile.GetAutoConfPath(_options.DataDirectory);
        foreach (var (name, value) in _values.Where(pair => !ControlledParameters.IsControlled(pair.Key)))
        {
            var isOnCommandLine = _commandLine.FindEffective(name) is not null;
            if (name is "hba_file" or "ident_file")
            {
                // The generated postgresql.conf sets these, and only postgresql.auto.conf overrides that file.
                var usual = Path.Combine(
                    _options.ConfigDirectory,
                    name == "hba_file" ? "pg_hba.conf" : "pg_ident.conf"
                );
                if (!IsSameFile(Path.GetFullPath(value, _options.DataDirectory), usual))
                {
                    Append(autoConf, name, value);
                }
            }
            else if (isOnCommandLine && _altered.FindEffective(name) is not null && !RecoveryParameters.Contains(name))
            {
                Append(autoConf, name, value);
            }
            else if ((isOnCommandLine && !IsStored(name, value)) || IsAlteredRecoveryCommand(name))
            {
                Append(GetCurrentBaseFile(), name, value);
            }
        }
    }

    /// <summary>Returns whether the value is safe to apply on another host, in any role.</summary>
    /// <remarks>With <c>ssl</c> but without its certificate, which stays local, a replica would not start.</remarks>
    private static bool IsStored(string name, string value)
    {
        string[] hostSpecificEndings = ["_file", "_keyfile", "_dir", "_directory", "_path", "_command"];
        var hasSuchEnding = hostSpecificEndings.Any(ending => name.EndsWith(ending, StringComparison.Ordinal));
        var isHostSpecific = name == "ssl" || (hasSuchEnding && name != "search_path");
        var isUtf8 = !value.Contains('\uFFFD', StringComparison.Ordinal);
        return ServerSection.IsShared(name, value) && isUtf8 && !isHostSpecific && !RecoveryParameters.Contains(name);
    }

    private static bool IsLeftToAgent(string name, PostgresEffectiveConfiguration configuration, JsonNode? named) =>
        named?[name] is not null
        || EffectivePostgresql.GetReplacementSetting(name) is not null
        || name switch
        {
            "include" or "include_dir" or "include_if_exists" or "primary_conninfo" or "primary_slot_name" => true,
            "wal_keep_size" => named?[ControlledParameterSchema.WalKeepSegments.Key] is not null,
            "hba_file" => configuration.GetHbaLines(isPrimary: true) is not null,
            "ident_file" => configuration.GetIdentLines(isPrimary: true) is not null,
            SyncStandbyNamesSetting.Parameter => configuration.IsSynchronous,
            _ => name.StartsWith("recovery_target", StringComparison.Ordinal),
        };

    /// <summary>Orders the values of one controlled parameter.</summary>
    private static long GetRank(string? value) =>
        ValueParsers.ParseInteger(value, "MB")
        ?? (
            ValueParsers.ParseBool(value) == true || "logical".Equals(value, StringComparison.OrdinalIgnoreCase) ? 1 : 0
        );

    private static bool IsSameFile(string first, string second) =>
        (UnixFileSystem.GetRealPath(first) ?? first) == (UnixFileSystem.GetRealPath(second) ?? second);

    private static string? GetDefault(string name) =>
        ControlledParameters.Defaults.FirstOrDefault(pair => pair.Key == name).Value;

    /// <summary>The agent removes all recovery settings from <c>postgresql.auto.conf</c>.</summary>
    private bool IsAlteredRecoveryCommand(string name) =>
        name is "restore_command" or "archive_cleanup_command" or "recovery_end_command"
        && _altered.FindEffective(name) is not null;

    private string? GetValueOrDefault(string name) => _values.GetValueOrDefault(name) ?? GetDefault(name);

    private List<ConfSetting> ReadBaseFile(PostgresEffectiveConfiguration configuration)
    {
        var used = _commandLine.FindEffective("config_file")?.Value;
        if (used is ['/', ..] && !IsSameFile(used, configuration.ConfPath) && !IsSameFile(used, _baseFile))
        {
            throw new IOException($"the server runs with {used}, not with {configuration.ConfPath}");
        }

        if (!File.Exists(_baseFile))
        {
            throw new IOException(
                $"{(configuration.CustomConf is null ? configuration.ConfPath : _baseFile)} is missing"
            );
        }

        var settings = ConfReader.Read(_baseFile);
        return settings.Find(setting => setting.IsBrokenInclude()) is { } broken
            ? throw new IOException($"{broken.Location} includes {broken.Value}, which is missing")
            : settings;
    }

    /// <summary>
    /// A value below the agent's minimum is not shared, so its default applies. <c>max_wal_senders</c> is raised no
    /// further, because a standby with a lower value than its primary stops.
    /// </summary>
    private void RaiseForReplication()
    {
        // pg_rewind needs the default.
        _values.Remove(ControlledParameterSchema.WalLogHints.Key);

        var name = ControlledParameterSchema.MaxSlots.Key;
        var used = new SlotFiles(_options.DataDirectory).ListPersistent().Length;
        if (GetRank(GetValueOrDefault(name)) < used + SlotsForMembers)
        {
            _values[name] = $"{used + GetRank(GetDefault(name))}";
        }
    }

    /// <summary>The agent may have renamed the file since it was read.</summary>
    private string GetCurrentBaseFile() =>
        Path.ChangeExtension(_baseFile, ".base.conf") is var renamed && File.Exists(renamed) ? renamed : _baseFile;

    private void Append(string path, string name, string value)
    {
        if (ConfReader.Read(path).FindEffective(name)?.Value != value)
        {
            var content = File.Exists(path) ? LosslessText.ReadFile(path).TrimEnd('\n') : "";
            var line = $"{name} = {PostgresConfFile.Quote(value)}";
            AtomicFile.WriteConfiguration(path, $"{content}\n{line}\n", _options.DataDirectory);
        }
    }
}
