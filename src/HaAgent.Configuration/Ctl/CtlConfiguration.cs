using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Rules;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Ctl;

/// <summary>
/// The configuration of <c>haagentctl</c>. It has the same format as the agent's configuration, but only the sections
/// that <c>haagentctl</c> uses are validated.
/// </summary>
public sealed class CtlConfiguration
{
    private static readonly string[] PathVariables = ["HAAGENTCTL_CONFIG_FILE", "PATRONICTL_CONFIG_FILE"];

    /// <summary>An invalid environment variable is an error only if it belongs to one of these sections.</summary>
    private static readonly string[] UsedSections = ["ctl", .. DcsSections.Supported];

    private CtlConfiguration(JsonObject root, string? path, ImmutableArray<string> warnings)
    {
        Root = root;
        Path = path;
        Warnings = warnings;
    }

    /// <summary>
    /// The whole configuration, which may be empty. Password files are not resolved; see <see cref="SecretFiles"/>.
    /// </summary>
    public JsonObject Root { get; }

    /// <summary>The file or directory that was read; null if only the environment was used.</summary>
    public string? Path { get; }

    /// <summary>One message for each invalid environment variable that was ignored.</summary>
    public ImmutableArray<string> Warnings { get; }

    /// <summary>The default cluster name; null if it is not set.</summary>
    public string? Scope => ValueParsers.Text(Root["scope"]) is { Length: > 0 } scope ? scope : null;

    /// <summary>The DCS namespace as configured; <c>service</c> if it is not set.</summary>
    public string Namespace => ValueParsers.Text(Root["namespace"]) ?? "service";

    /// <summary>Returns the name and the content of the DCS section.</summary>
    /// <exception cref="ConfigurationException">There is no section for a supported DCS.</exception>
    public (string Name, JsonObject Section) DcsSection() => DcsSections.Choose(Root);

    /// <summary>Reads the settings for REST API requests.</summary>
    /// <param name="insecure">Whether the <c>-k</c> option was given.</param>
    public CtlOptions Options(bool insecure) => CtlOptions.Read(Root, insecure);

    /// <summary>Loads the configuration file and applies the environment variables and the DCS URL to it.</summary>
    /// <param name="optionPath">The value of the <c>-c</c> option, or null.</param>
    /// <param name="environment">The environment variables of the process.</param>
    /// <param name="dcsUrl">The value of the <c>-d</c> option or of <c>DCS_URL</c>, or null.</param>
    /// <exception cref="ConfigurationException">
    /// The specified file cannot be read, or the YAML, a setting or the URL is invalid.
    /// </exception>
    public static CtlConfiguration Load(
        string? optionPath,
        IReadOnlyDictionary<string, string> environment,
        string? dcsUrl = null
    )
    {
        var path = Find(optionPath, environment);
        var overlay = EnvironmentOverlay.Read(environment);
        var variables = overlay.ErrorsInEffect(hasFile: path is not null);
        LocalRules.ThrowFirst(variables.Where(bad => UsedSections.Contains(bad.Section)).Select(bad => bad.Error));
        var root = LocalConfiguration.Layered(path, overlay);
        SettingTree.RefuseNul(root);
        LegacyForms.Apply(root);
        LocalRules.ThrowFirst(LocalRules.ClientErrors(root));
        if (!string.IsNullOrEmpty(dcsUrl))
        {
            DcsUrl.Parse(dcsUrl).ApplyTo(root);
        }

        return new CtlConfiguration(root, path, [.. variables.Select(bad => bad.Error.Message)]);
    }

    /// <summary>Returns the paths that are searched, in order, if no file is specified.</summary>
    public static ImmutableArray<string> DefaultPaths(IReadOnlyDictionary<string, string> environment)
    {
        var home = environment.GetValueOrDefault("HOME") is { Length: > 0 } given ? given : "/root";
        var configurationHome = environment.GetValueOrDefault("XDG_CONFIG_HOME") is { Length: > 0 } configured
            ? configured
            : System.IO.Path.Combine(home, ".config");
        return
        [
            System.IO.Path.Combine(configurationHome, "haagent", "haagentctl.yaml"),
            System.IO.Path.Combine(configurationHome, "patroni", "patronictl.yaml"),
        ];
    }

    private static string? Find(string? optionPath, IReadOnlyDictionary<string, string> environment)
    {
        var defaults = DefaultPaths(environment);
        var named = new[] { optionPath }
            .Concat(PathVariables.Select(environment.GetValueOrDefault))
            .FirstOrDefault(path => !string.IsNullOrEmpty(path));
        if (named is not null && !defaults.Contains(named))
        {
            return UnixFile.MayRead(named)
                ? named
                : throw new ConfigurationException(
                    $"Provided config file {named} not existing or no read rights. Check the -c/--config-file parameter"
                );
        }

        return (named is null ? defaults : [named]).FirstOrDefault(UnixFile.MayRead);
    }
}
