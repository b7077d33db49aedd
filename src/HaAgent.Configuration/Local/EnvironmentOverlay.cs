using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Yaml;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Local;

/// <summary>An invalid environment variable.</summary>
/// <param name="Section">
/// The top-level section or the PostgreSQL user that the variable belongs to, in lower case.
/// </param>
internal sealed record VariableError(string Section, ConfigurationException Error);

/// <summary>The settings from the <c>PATRONI_</c> and <c>HAAGENT_</c> environment variables.</summary>
/// <param name="Patch">The settings, structured like the YAML file. They override the file.</param>
/// <param name="Inline">
/// The text of <c>PATRONI_CONFIGURATION</c> or <c>HAAGENT_CONFIGURATION</c>; null if neither is set.
/// </param>
/// <param name="InlineName">The name of the variable that contains <paramref name="Inline"/>.</param>
/// <param name="RecognizedNames">The names of the recognized variables, which child processes must not inherit.</param>
/// <param name="Errors">The variables that were left out because their value is invalid.</param>
/// <param name="Unknown">The variables that seem to be meant for the agent, but name no setting.</param>
internal sealed record EnvironmentOverlay(
    JsonObject Patch,
    string? Inline,
    string InlineName,
    ImmutableArray<string> RecognizedNames,
    ImmutableArray<VariableError> Errors,
    ImmutableArray<UnknownKey> Unknown
)
{
    private const string HaAgentPrefix = "HAAGENT_";
    private const string PatroniPrefix = "PATRONI_";

    /// <summary>The variables that contain the whole configuration as YAML, in order of precedence.</summary>
    private static readonly string[] InlineNames = [HaAgentPrefix + "CONFIGURATION", PatroniPrefix + "CONFIGURATION"];

    /// <summary>
    /// Reads the variables. An empty one counts as unset, unless its setting is <see
    /// cref="SettingTraits.ClearedByEmptyVariable"/>.
    /// </summary>
    public static EnvironmentOverlay Read(IReadOnlyDictionary<string, string> environment, SettingSchema schema)
    {
        var variables = ListVariables(schema).ToList();
        var patch = new JsonObject();
        var errors = new List<VariableError>();
        foreach (var variable in variables.Where(variable => environment.ContainsKey(variable.Name)))
        {
            try
            {
                Apply(patch, variable, environment[variable.Name]);
            }
            catch (ConfigurationException error)
            {
                errors.Add(new(variable.Section.Split('.')[0], error));
            }
        }

        var known = variables.Select(variable => variable.Name).Concat(InlineNames).ToList();
        var unknown = environment
            .Where(pair => pair.Value != "" && !known.Contains(pair.Key))
            .Select(pair => DescribeUnknown(pair.Key, pair.Value, schema, variables))
            .OfType<UnknownKey>()
            .OrderBy(key => key.Name, StringComparer.Ordinal)
            .ToImmutableArray();
        var inlineName = Array.Find(InlineNames, name => environment.GetValueOrDefault(name, "") != "");
        return new(
            patch,
            inlineName is null ? null : environment[inlineName],
            inlineName ?? "",
            [.. known.Where(environment.ContainsKey), .. unknown.Select(key => key.Name)],
            [.. errors],
            unknown
        );
    }

    /// <summary>Returns the variables of a schema. Of those for one setting, a later one takes precedence.</summary>
    public static IEnumerable<SettingVariable> ListVariables(SettingSchema schema) =>
        from section in schema.Sections
        where section.VariablePrefix is not null
        from setting in section.Settings
        where !setting.Has(SettingTraits.NoVariable)
        let parent = SettingValues.Join(section.Path, setting.RelativePath)[..^setting.Key.Length].TrimEnd('.')
        from key in setting.Has(SettingTraits.FromFile)
            ? Setting.GetSecretKeys(setting.Key)
            : [setting.Key, .. setting.Siblings]
        let olderNames = key == setting.Key ? setting.OlderVariables : []
        from name in olderNames.Append(section.VariablePrefix + key.ToUpperInvariant())
        from prefix in section.IsExtension ? [HaAgentPrefix] : new[] { PatroniPrefix, HaAgentPrefix }
        select new SettingVariable(prefix + name, parent, key, setting);

    /// <summary>
    /// Returns the errors in the variables that take effect. If inline YAML is used instead of a file, all variables
    /// except the one that holds the YAML are ignored, so the result is empty.
    /// </summary>
    public ImmutableArray<VariableError> GetEffectiveErrors(bool hasFile) => hasFile || Inline is null ? Errors : [];

    /// <summary>Returns null for a variable of another program, such as <c>PATRONI_VERSION</c> in an image.</summary>
    private static UnknownKey? DescribeUnknown(
        string name,
        string value,
        SettingSchema schema,
        List<SettingVariable> variables
    )
    {
        if (name.Split('_', 3) is not ["PATRONI" or "HAAGENT", var word, .. var rest])
        {
            return null;
        }

        var section = schema.Sections.FirstOrDefault(section =>
            section.VariablePrefix == word + "_" || section.Path.Equals(word, StringComparison.OrdinalIgnoreCase)
        );
        if (section is not null && rest is [var key])
        {
            return new(name, section.Path, key.ToLowerInvariant(), value);
        }

        // The prefix is left out, because a longer name may have more typos.
        var prefix = name.StartsWith(PatroniPrefix, StringComparison.Ordinal) ? PatroniPrefix : HaAgentPrefix;
        var candidates = variables
            .Where(variable => variable.Name.StartsWith(prefix, StringComparison.Ordinal))
            .ToDictionary(variable => variable.Name[prefix.Length..]);
        return KeySpelling.FindIntendedKey(name[prefix.Length..], candidates.Keys) is { } similar
            ? new(name, candidates[similar].Section, candidates[similar].Key, value)
            : null;
    }

    private static void Apply(JsonObject patch, SettingVariable variable, string text)
    {
        var setting = variable.Setting;

        // For a service named patroni-etcd, Kubernetes sets PATRONI_ETCD_PORT=tcp://ADDRESS:PORT in every pod.
        var isServiceLink = variable.Key == "port" && text.Contains("://", StringComparison.Ordinal);
        if (isServiceLink || (text == "" && !setting.Has(SettingTraits.ClearedByEmptyVariable)))
        {
            return;
        }

        // The runtime replaces invalid UTF-8 with U+FFFD, so that character indicates a wrong encoding.
        if (text.Contains('\ufffd', StringComparison.Ordinal))
        {
            throw new ConfigurationException(variable.Name, null, "is not UTF-8 text. Set the variable in UTF-8.");
        }

        var value = Convert(variable, text)
            ?? throw new ConfigurationException(
                variable.Name,
                setting.Describe(text),
                $"must be {setting.Type.Name}. Correct or unset the variable."
            );
        var section = variable
            .Section.Split('.', StringSplitOptions.RemoveEmptyEntries)
            .Aggregate((JsonNode)patch, (parent, key) => parent[key] ??= new JsonObject());
        section[variable.Key] = value;
    }

    /// <summary>Returns null if the text does not have the form that the setting needs.</summary>
    /// <exception cref="ConfigurationException">A list or a mapping is malformed YAML.</exception>
    private static JsonNode? Convert(SettingVariable variable, string text) =>
        variable.Setting.Type.Kind switch
        {
            _ when text == "" => JsonValue.Create(text),
            SettingKind.Integer => JsonValue.Create(ValueParsers.ParseInteger(text)),
            SettingKind.Boolean => JsonValue.Create(ValueParsers.ParseBool(text)),
            // A log format with attributes such as %(message)s is one string.
            SettingKind.List when !text.Contains("%(", StringComparison.Ordinal) => Yaml11
                .Read(text[0] == '-' || text.Contains('[') ? text : $"[{text}]", variable.Name)
                .Root as JsonArray,
            SettingKind.Mapping => Yaml11.Read(text[0] == '{' ? text : $"{{{text}}}", variable.Name).Root as JsonObject,
            _ => JsonValue.Create(text),
        };
}
