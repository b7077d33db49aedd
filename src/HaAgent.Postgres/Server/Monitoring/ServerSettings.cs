using System.Text.Json.Nodes;
using HaAgent.Model.Values;
using HaAgent.Platform.Processes;
using HaAgent.Platform.Threading;
using HaAgent.Postgres.Configuration.Files;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Server.Control;
using Microsoft.Extensions.Logging;

namespace HaAgent.Postgres.Server.Monitoring;

/// <summary>
/// The part of the local server's context that needs no connection: the effective configuration, read access to the
/// server's files, the clock and the log.
/// </summary>
internal abstract class ServerSettings
{
    private readonly RepeatFilter _reported = new();
    private volatile PostgresEffectiveConfiguration _configuration;

    protected ServerSettings(PostgresOptions options, JsonObject dynamicConfig, TimeProvider clock, ILogger log)
    {
        Clock = clock;
        Log = log;
        _configuration = PostgresEffectiveConfiguration.Build(options, dynamicConfig);
        _configuration.RefreshBinDirectory();
        LogConfigurationWarnings();
        if (DebianAutostart.GetWarning(options) is { } warning)
        {
            Warn(warning);
        }
    }

    /// <summary>The local options. A reload never changes the scope, member name or paths in them.</summary>
    public PostgresOptions Options => _configuration.Local;

    public TimeProvider Clock { get; }

    public ILogger Log { get; }

    public PostgresEffectiveConfiguration Configuration => _configuration;

    public string DataDirectory => Options.DataDirectory;

    public Instant Now => Instant.Now(Clock);

    public void Configure(PostgresOptions options, JsonObject dynamicConfig)
    {
        _configuration = PostgresEffectiveConfiguration.Build(
            Options.WithReloaded(options),
            dynamicConfig,
            _configuration
        );
        _reported.Clear();
        LogConfigurationWarnings();
    }

    /// <summary>Returns the file to which the logging collector writes, or null if there is none.</summary>
    /// <param name="anyFormat">Whether a file in CSV or JSON will do if there is none in plain text.</param>
    public string? FindCollectorLog(bool anyFormat = false) =>
        LogTail
            .ReadEnd(Path.Combine(DataDirectory, "current_logfiles"))
            .Split('\n')
            .Select(line => line.Split(' ', 2))
            .Where(fields => fields is [var format, _] && (anyFormat || format == "stderr"))
            .Select(fields => Path.Combine(DataDirectory, fields[1]))
            .FirstOrDefault();

    /// <summary>Reads the assignments of the configuration files, in the order in which they take effect.</summary>
    public List<ConfSetting> ReadConfFiles() =>
        [
            .. ConfReader.Read(Configuration.ConfPath),
            .. ConfReader.Read(Path.Combine(DataDirectory, "postgresql.auto.conf")),
        ];

    /// <summary>Returns the <c>restore_command</c> of the agent's settings or the server's files, or null.</summary>
    public string? FindRestoreCommand() =>
        Configuration.RecoveryConf.GetValueOrDefault("restore_command") ?? FindRestoreCommand(ReadConfFiles());

    private static string? FindRestoreCommand(List<ConfSetting> settings) =>
        HistoryFilter.FindFilteredCommand(settings) ?? settings.FindEffective("restore_command")?.Value;

    /// <summary>Returns whether the data directory is a backup whose recovery has not begun.</summary>
    public bool HasBackupLabel() => DataDirectoryReader.IsBaseBackup(DataDirectory);

    /// <summary>Logs a warning, unless the same text has been logged since the configuration last changed.</summary>
    public void Warn(string text)
    {
        if (IsFirstReport(text))
        {
            PgLog.ConfigurationWarning(Log, text);
        }
    }

    /// <summary>Returns true only for the first call with this text since the configuration last changed.</summary>
    public bool IsFirstReport(string text) => _reported.IsFirst(text);

    /// <summary>Calls <see cref="BackgroundTask.Observe"/> with the server's log.</summary>
    public void Observe(string activity, Task task) => _ = task.Observe(activity, Log);

    private void LogConfigurationWarnings()
    {
        foreach (var warning in _configuration.Warnings)
        {
            Warn(warning);
        }
    }
}
