using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Model.Values;

namespace HaAgent.Hosting.Settings;

/// <summary>
/// Enforces <c>haagent.commands_from_dcs: false</c> by filtering the dynamic configuration. Settings that can run
/// commands or load code are removed. Not thread-safe.
/// </summary>
internal sealed partial class DcsCommandFilter(ILogger logger)
{
    private static readonly string[] ArchiveParameters = ["archive_command", "archive_library"];

    private readonly RepeatFilter _repeats = new();

    /// <summary>
    /// Returns a copy of the dynamic configuration without the settings that this node must not apply. Logs the ignored
    /// settings whenever they change.
    /// </summary>
    public JsonObject Apply(JsonObject dynamic, LocalConfiguration local)
    {
        var ignored = CommandPolicy.Read(local.Root).FindForbiddenSettings(dynamic).ToList();
        var stopsArchiving =
            ignored.Exists(setting => IsArchiveParameter(setting.Path[^1])) && !HasLocalArchiveCommand(local);
        LogChanges(CommandSetting.FormatPaths(ignored), stopsArchiving);
        return CommandSettings.Without(dynamic, ignored);
    }

    private void LogChanges(string ignored, bool stopsArchiving)
    {
        if (_repeats.IsNew(ignored))
        {
            LogIgnored(logger, ignored);
        }

        if (_repeats.IsNew("archiving", stopsArchiving ? "stops" : null))
        {
            LogArchivingStops(logger);
        }
    }

    private static bool IsArchiveParameter(string name) =>
        ArchiveParameters.Contains(name, StringComparer.OrdinalIgnoreCase);

    private static bool HasLocalArchiveCommand(LocalConfiguration local) =>
        local.GetNode("postgresql.parameters") is JsonObject parameters
        && parameters.Any(pair => IsArchiveParameter(pair.Key));

    [LoggerMessage(
        EventId = 6400,
        Level = LogLevel.Warning,
        Message = "haagent.commands_from_dcs is false: ignoring {Settings} in the dynamic configuration. "
            + "Move the settings that this node needs to its local configuration"
    )]
    private static partial void LogIgnored(ILogger logger, string settings);

    [LoggerMessage(
        EventId = 6401,
        Level = LogLevel.Error,
        Message = "The archive command of the dynamic configuration is ignored, and there is no local one. "
            + "With archive_mode on, WAL is not archived and fills the disk. "
            + "Set postgresql.parameters.archive_command in the local configuration"
    )]
    private static partial void LogArchivingStops(ILogger logger);
}
