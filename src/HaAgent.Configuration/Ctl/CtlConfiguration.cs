using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Ctl;

/// <summary>
/// The configuration of <c>haagentctl</c>. The format is the same as for the agent, but only the sections that
/// <c>haagentctl</c> uses are validated.
/// </summary>
public sealed class CtlConfiguration(JsonObject root, ImmutableArray<string> warnings)
{
    private static readonly string[] PathVariables = ["HAAGENTCTL_CONFIG_FILE", "PATRONICTL_CONFIG_FILE"];

    /// <summary>
    /// An invalid environment variable is an error if it belongs to one of these sections, and only a warning
    /// otherwise.
    /// </summary>
    private static readonly string[] UsedSections = ["ctl", .. DcsSections.Supported];

    /// <summary>The configuration file of the packaged systemd unit.</summary>
    private const string ServiceConfigurationPath = "/etc/haagent/haagent.yml";

    /// <summary>
    /// The whole configuration, which may be empty. Password files have not been read yet; see
    /// <see cref="SecretFiles"/>.
    /// </summary>
    public JsonObject Root { get; } = root;

    /// <summary>One message for each mistake, unknown key and invalid environment variable.</summary>
    public ImmutableArray<string> Warnings { get; } = warnings;

    /// <summary>Loads the configuration file, and then applies the environment variables and the DCS URL.</summary>
    /// <param name="optionPath">The value of the <c>-c</c> option, or null.</param>
    /// <param name="environment">The environment variables of the process.</param>
    /// <param name="dcsSections">The sections of the DCS backends.</param>
    /// <param name="dcsUrl">The value of the <c>-d</c> option or of <c>DCS_URL</c>, or null.</param>
    /// <exception cref="ConfigurationException">
    /// The specified file is unreadable, or the YAML, a setting or the DCS URL is invalid.
    /// </exception>
    public static CtlConfiguration Load(
        string? optionPath,
        IReadOnlyDictionary<string, string> environment,
        IEnumerable<SettingSection> dcsSections,
        string? dcsUrl = null
    )
    {
        var schema = SettingSchema.Compose(
            SettingScope.Local,
            [
                MemberSchema.Section,
                .. dcsSections,
                RestApiSchema.Section,
                CtlSchema.Section,
                .. UnsupportedSchema.Sections,
            ]
        );
        var path = FindPath(optionPath, environment);
        var overlay = EnvironmentOverlay.Read(environment, schema);
        var variableErrors = overlay.GetEffectiveErrors(hasFile: path is not null);
        if (variableErrors.FirstOrDefault(variable => UsedSections.Contains(variable.Section)) is { } invalid)
        {
            throw invalid.Error;
        }

        var sources = ConfigurationSources.Read(path, overlay, schema);
        var root = sources.Root;
        var warnings = Check(sources, overlay, schema);
        if (!string.IsNullOrEmpty(dcsUrl))
        {
            DcsUrl.Parse(dcsUrl).ApplyTo(root);
        }

        return new CtlConfiguration(
            root,
            [.. variableErrors.Select(variableError => variableError.Error.Message), .. warnings]
        );
    }

    /// <summary>Returns the warnings, including the mistakes: the operator must be able to act.</summary>
    private static List<string> Check(ConfigurationSources sources, EnvironmentOverlay overlay, SettingSchema schema)
    {
        try
        {
            ConfigurationFiles.RejectNulCharacters(sources.Root);
            LegacySettings.Upgrade(sources.Root);
            var unknownKeys = new UnknownKeyCheck(schema, sources).Run(overlay.Unknown, UsedSections);
            return schema.FindErrors(sources.Root).FirstOrDefault(error => IsUsed(error.Setting!)) is { } first
                ? throw first
                : [.. sources.YamlMistakes, .. UnquotedSecretCheck.FindMistakes(schema, sources), .. unknownKeys];
        }
        catch (ConfigurationException error)
        {
            throw error.WithCauses(sources.YamlMistakes);
        }
    }

    /// <summary>Returns the paths that are searched, in order, if no file is specified.</summary>
    public static ImmutableArray<string> GetDefaultPaths(IReadOnlyDictionary<string, string> environment)
    {
        var home = environment.GetValueOrDefault("HOME") is { Length: > 0 } given ? given : "/root";
        var configurationHome = environment.GetValueOrDefault("XDG_CONFIG_HOME") is { Length: > 0 } configured
            ? configured
            : Path.Combine(home, ".config");
        return
        [
            Path.Combine(configurationHome, "haagent", "haagentctl.yaml"),
            Path.Combine(configurationHome, "patroni", "patronictl.yaml"),
            ServiceConfigurationPath,
        ];
    }

    /// <summary>
    /// Returns the configuration path; null if there is no readable file. A specified path that is unreadable is an
    /// error, unless it is one of the default paths in the user's directory.
    /// </summary>
    private static string? FindPath(string? optionPath, IReadOnlyDictionary<string, string> environment)
    {
        var defaults = GetDefaultPaths(environment);
        var explicitPath = new[] { optionPath }
            .Concat(PathVariables.Select(environment.GetValueOrDefault))
            .FirstOrDefault(path => !string.IsNullOrEmpty(path));
        if (explicitPath is not null && !defaults.Remove(ServiceConfigurationPath).Contains(explicitPath))
        {
            // The error message is Patroni's wording.
            return FileAccessChecks.CanRead(explicitPath)
                ? explicitPath
                : throw new ConfigurationException(
                    $"Provided config file {explicitPath} not existing or no read rights. Check the -c/--config-file parameter"
                );
        }

        return (explicitPath is null ? defaults : [explicitPath]).FirstOrDefault(FileAccessChecks.CanRead);
    }

    private static bool IsUsed(string path) =>
        path is "scope" or "namespace" or "restapi" or "restapi.certfile" or "restapi.cafile"
        || UsedSections.Contains(path.Split('.')[0]);
}
