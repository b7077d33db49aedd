using System.Text.Json.Nodes;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Configuration.Settings;

namespace HaAgent.Postgres.Configuration.Files;

/// <summary>Finds a <c>synchronous_standby_names</c> that the operator has set for the primary.</summary>
public static class OwnStandbyNames
{
    private const string Parameter = SyncStandbyNamesSetting.Parameter;

    /// <summary>Returns where the value is set, or null if there is none or it is empty. Blocks on the disk.</summary>
    /// <remarks>
    /// The value in a generated <c>postgresql.conf</c> does not count. An earlier agent has written it, and this agent
    /// does not keep it.
    /// </remarks>
    /// <exception cref="IOException">A file cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">Permission to read a file was denied.</exception>
    public static string? FindSource(PostgresOptions options, JsonObject dynamicConfig)
    {
        // The sources are in the order of their precedence.
        var data = options.DataDirectory;
        if (PostmasterOptions.AreInUse(data) && PostmasterOptions.Read(data).FindEffective(Parameter) is { } argument)
        {
            return string.IsNullOrWhiteSpace(argument.Value) ? null : "the command line of the running server";
        }

        if (
            ConfReader.Read(PostgresConfFile.GetAutoConfPath(options.DataDirectory)).FindEffective(Parameter) is { } set
        )
        {
            return GetLocationUnlessEmpty(set);
        }

        var configuration = PostgresEffectiveConfiguration.Build(options, dynamicConfig);
        if (configuration.GetParameters(isPrimary: true).TryGetValue(Parameter, out var names))
        {
            return string.IsNullOrWhiteSpace(names) ? null : "postgresql.parameters";
        }

        var baseFile = new ConfigLayoutValidator(options).GetBaseFilePath(configuration);
        return GetLocationUnlessEmpty(ConfReader.Read(baseFile).FindEffective(Parameter));
    }

    private static string? GetLocationUnlessEmpty(ConfSetting? setting) =>
        string.IsNullOrWhiteSpace(setting?.Value) ? null : setting.Location;
}
