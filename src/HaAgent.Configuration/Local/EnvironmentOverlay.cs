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

    /// <summary>
    /// Reads the variables. <c>HAAGENT_X</c> takes precedence over <c>PATRONI_X</c>. An empty variable counts as unset,
    /// unless it is recognized by its suffix (<see cref="EnvironmentNames.FindGenericType"/>); such a variable clears
    /// the setting.
    /// </summary>
    public static EnvironmentOverlay Read(IReadOnlyDictionary<string, string> environment)
    {
        var patch = new JsonObject();
        var recognized = ImmutableArray.CreateBuilder<string>();
        var errors = new List<VariableError>();
        var unknown = new List<UnknownKey>();
        string? inline = null;
        var inlineName = PatroniPrefix + EnvironmentNames.WholeConfiguration;

        // Variables with a higher precedence come later and overwrite earlier ones.
        foreach (var variable in OrderByAscendingPrecedence(environment))
        {
            var handled = true;
            if (variable.Name == EnvironmentNames.WholeConfiguration)
            {
                (inline, inlineName) =
                    variable.Value.Length > 0 ? (variable.Value, variable.FullName) : (inline, inlineName);
            }
            else if (FindTarget(variable) is { } target)
            {
                SetValue(patch, target, variable, errors);
            }
            else
            {
                handled = TrySetGenericValue(patch, variable, errors);
            }

            if (handled)
            {
                recognized.Add(variable.FullName);
            }
            else if (variable.Value.Length > 0 && FindIntendedPath(variable.Name) is { } path)
            {
                var dot = path.LastIndexOf('.');
                unknown.Add(new(variable.FullName, path[..Math.Max(0, dot)], path[(dot + 1)..], variable.Value));
            }
        }

        return new EnvironmentOverlay(patch, inline, inlineName, recognized.ToImmutable(), [.. errors], [.. unknown]);
    }

    /// <summary>
    /// Returns the errors in the variables that take effect. If inline YAML is used instead of a file, all variables
    /// except the one that holds the YAML are ignored, so the result is empty.
    /// </summary>
    public ImmutableArray<VariableError> GetEffectiveErrors(bool hasFile) => hasFile || Inline is null ? Errors : [];

    private static IEnumerable<PrefixedVariable> OrderByAscendingPrecedence(
        IReadOnlyDictionary<string, string> environment
    )
    {
        var all = new[] { PatroniPrefix, HaAgentPrefix }.SelectMany(prefix =>
            environment
                .Where(pair => pair.Key.StartsWith(prefix, StringComparison.Ordinal))
                .Select(pair => new PrefixedVariable(pair.Key, pair.Key[prefix.Length..], pair.Value))
        );
        return all.OrderBy(variable => EnvironmentNames.Legacy.ContainsKey(variable.Name) ? 0 : 1)
            .ThenBy(variable => variable.HasHaAgentPrefix ? 1 : 0)
            .ThenBy(variable => variable.Name, StringComparer.Ordinal);
    }

    /// <summary>Returns null for a variable of another program, such as <c>PATRONI_VERSION</c> in an image.</summary>
    private static string? FindIntendedPath(string name)
    {
        if (KeySpelling.FindIntendedKey(name, EnvironmentNames.Fixed.Keys) is { } similar)
        {
            return EnvironmentNames.Fixed[similar].Path;
        }

        return name.ToLowerInvariant().Split('_', 2) switch
        {
            [var user, var key] when PostgresAuthenticationKeys.Users.Contains(user) =>
                $"postgresql.authentication.{user}.{key}",
            [var section, var key] when KnownKeys.Find(section) is not null => $"{section}.{key}",
            _ => null,
        };
    }

    private static VariableTarget? FindTarget(PrefixedVariable variable)
    {
        var name = EnvironmentNames.Legacy.GetValueOrDefault(variable.Name, variable.Name);
        return name switch
        {
            "GUARD" when variable.HasHaAgentPrefix => new VariableTarget("haagent.guard", VariableType.Text),
            "RUN_DIR" when variable.HasHaAgentPrefix => new VariableTarget("haagent.run_dir", VariableType.Text),
            "SCRIPT_TIMEOUT" when variable.HasHaAgentPrefix => new VariableTarget(
                "haagent.script_timeout",
                VariableType.Text
            ),
            "COMMANDS_FROM_DCS" or "ALLOW_UNAUTHENTICATED_COMMANDS" when variable.HasHaAgentPrefix =>
                new VariableTarget("haagent." + name.ToLowerInvariant(), VariableType.Text),
            "WEB_LISTEN" or "WEB_READ_ONLY" or "WEB_ALLOWED_HOSTS" when variable.HasHaAgentPrefix => new VariableTarget(
                "haagent.web." + name["WEB_".Length..].ToLowerInvariant(),
                VariableType.Text
            ),
            "KUBERNETES_RETRIABLE_HTTP_CODES" => new VariableTarget(
                "kubernetes.retriable_http_codes",
                VariableType.List
            ),
            _ => EnvironmentNames.Fixed.GetValueOrDefault(name),
        };
    }

    private static void SetValue(
        JsonObject patch,
        VariableTarget target,
        PrefixedVariable variable,
        List<VariableError> errors
    )
    {
        var keys = target.Path.Split('.');
        if (variable.Value.Length > 0 && TryConvert(variable, target.Type, keys[0], errors) is { } value)
        {
            GetOrAddSection(patch, keys[..^1])[keys[^1]] = value;
        }
    }

    /// <summary>
    /// Applies a variable of the form <c>SECTION_SUFFIX</c> to the patch. Returns whether the name is recognized, even
    /// if the value is invalid or ignored.
    /// </summary>
    private static bool TrySetGenericValue(JsonObject patch, PrefixedVariable variable, List<VariableError> errors)
    {
        var split = variable.Name.IndexOf('_', StringComparison.Ordinal);
        if (split <= 0)
        {
            return false;
        }

        var (section, suffix) = (variable.Name[..split], variable.Name[(split + 1)..]);
        if (EnvironmentNames.FindGenericType(section, suffix) is not { } type)
        {
            return false;
        }

        // Ignore a URL where a number is expected. For a service named patroni-etcd, Kubernetes sets
        // PATRONI_ETCD_PORT=tcp://ADDRESS:PORT in every pod.
        if (type == VariableType.Integer && variable.Value.Contains("://", StringComparison.Ordinal))
        {
            return true;
        }

        // Store an empty value too, so that the variable can clear a setting from the file.
        var value =
            variable.Value.Length == 0
                ? JsonValue.Create("")
                : TryConvert(variable, type, section.ToLowerInvariant(), errors);
        if (value is not null)
        {
            GetOrAddSection(patch, [section.ToLowerInvariant()])[suffix.ToLowerInvariant()] = value;
        }

        return true;
    }

    private static JsonObject GetOrAddSection(JsonObject root, string[] keys)
    {
        foreach (var key in keys)
        {
            if (root[key] is not JsonObject inner)
            {
                root[key] = inner = [];
            }

            root = inner;
        }

        return root;
    }

    private static JsonNode? TryConvert(
        PrefixedVariable variable,
        VariableType type,
        string section,
        List<VariableError> errors
    )
    {
        try
        {
            // The runtime replaces invalid UTF-8 with U+FFFD, so that character indicates a wrong encoding.
            if (variable.Value.Contains('\ufffd', StringComparison.Ordinal))
            {
                throw new ConfigurationException(
                    variable.FullName,
                    value: null,
                    "is not UTF-8 text. Set the variable in UTF-8."
                );
            }

            return Convert(variable, type)
                ?? throw new ConfigurationException(
                    variable.FullName,
                    variable.Value,
                    $"must be {DescribeType(type)}. Correct or unset the variable."
                );
        }
        catch (ConfigurationException error)
        {
            errors.Add(new VariableError(section, error));
            return null;
        }
    }

    private static string DescribeType(VariableType type) =>
        type switch
        {
            VariableType.Integer => "an integer",
            VariableType.Real => "a number",
            VariableType.Bool => "true or false",
            VariableType.Map => "a map, such as \"a: 1, b: 2\"",
            _ => "a list, such as \"a, b\"",
        };

    /// <summary>Converts the value of a variable. Returns null if the value is not of the given type.</summary>
    /// <exception cref="ConfigurationException">A list or a map is malformed YAML.</exception>
    private static JsonNode? Convert(PrefixedVariable variable, VariableType type) =>
        type switch
        {
            VariableType.Integer => ValueParsers.ParseInteger(variable.Value) is { } integer
                ? JsonValue.Create(integer)
                : null,
            VariableType.Real => ValueParsers.ParseReal(variable.Value) is { } real
                ? JsonNode.Parse(TextualForm.FormatReal(real))
                : null,
            VariableType.Bool => ValueParsers.ParseBool(variable.Value) is { } flag ? JsonValue.Create(flag) : null,
            VariableType.List => ParseList(variable),
            VariableType.Map => ParseMap(variable),
            VariableType.LogFormat when !variable.Value.Contains("%(", StringComparison.Ordinal) => ParseList(variable),
            _ => JsonValue.Create(variable.Value),
        };

    private static JsonArray? ParseList(PrefixedVariable variable)
    {
        var isYaml = variable.Value.StartsWith('-') || variable.Value.Contains('[', StringComparison.Ordinal);
        return Yaml11.Parse(isYaml ? variable.Value : "[" + variable.Value + "]", variable.FullName) as JsonArray;
    }

    private static JsonObject? ParseMap(PrefixedVariable variable)
    {
        var yaml = variable.Value.StartsWith('{') ? variable.Value : "{" + variable.Value + "}";
        return Yaml11.Parse(yaml, variable.FullName) as JsonObject;
    }

    private sealed record PrefixedVariable(string FullName, string Name, string Value)
    {
        public bool HasHaAgentPrefix => FullName.StartsWith(HaAgentPrefix, StringComparison.Ordinal);
    }
}
