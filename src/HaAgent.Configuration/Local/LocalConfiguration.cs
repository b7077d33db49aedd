using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Configuration.Local;

/// <summary>
/// The agent's local configuration: the YAML files, overridden by environment variables. An instance is immutable.
/// </summary>
public sealed record LocalConfiguration
{
    private readonly string? _path;
    private readonly IReadOnlyDictionary<string, string> _environment;

    private LocalConfiguration(string? path, IReadOnlyDictionary<string, string> environment)
    {
        _path = path;
        _environment = environment;
    }

    /// <summary>The settings that the configuration may contain.</summary>
    public required SettingSchema Schema { get; init; }

    /// <summary>The whole configuration. The object is shared and must not be modified.</summary>
    public required JsonObject Root { get; init; }

    /// <summary>Like <see cref="Root"/>, but with the names of password files in place of their contents.</summary>
    public JsonObject UnresolvedRoot { get; private init; } = [];

    private bool WasLoadedFromFile { get; init; }

    /// <summary>
    /// The names of the recognized environment variables, which must be removed from the environment of child
    /// processes.
    /// </summary>
    public required ImmutableArray<string> RecognizedVariables { get; init; }

    /// <summary>Warnings from loading, to be logged once logging has been configured.</summary>
    public required ImmutableArray<string> Warnings { get; init; }

    /// <summary>
    /// One message for each place at which the files are well formed, but cannot mean what their author intended.
    /// </summary>
    /// <remarks>
    /// A mistake stops the validation, a reload and a new member. It must not stop the other members, because their
    /// cluster may have run with such a file for years.
    /// </remarks>
    public ImmutableArray<string> Mistakes { get; private init; } = [];

    /// <summary>The member name; empty if it is not set.</summary>
    public NodeName Name => new(GetText(MemberSchema.Name.Path) ?? "");

    /// <summary>The cluster name; empty if it is not set.</summary>
    public string Scope => GetText(MemberSchema.Scope.Path) ?? "";

    /// <summary>
    /// The DCS namespace with a leading slash, such as <c>/service</c>. Only the root namespace ends in a slash.
    /// </summary>
    public string Namespace => "/" + MemberSchema.Namespace.ReadOrDefault(Root).Trim('/');

    /// <summary>
    /// Returns the namespace and scope, as in <c>/service/demo/</c>, by which state files name a cluster.
    /// </summary>
    public static string GetClusterPrefix(JsonObject root, string scope) =>
        $"/{MemberSchema.Namespace.ReadOrDefault(root).Trim('/')}".TrimEnd('/') + $"/{scope.Trim('/')}/";

    /// <summary>
    /// Returns the sections that <see cref="HaSettingsReader"/> merges with the dynamic configuration.
    /// </summary>
    public LocalSettings ToLocalSettings() =>
        new(GetSection("postgresql"), GetSection("tags"), Root["bootstrap"] is JsonObject, GetSection("haagent"));

    /// <summary>Returns a top-level section, or null if it is missing or not a map.</summary>
    public JsonObject? GetSection(string name) => Root[name] as JsonObject;

    /// <summary>
    /// Returns the scalar at a dotted path, such as <c>postgresql.data_dir</c>, as text; null if it is missing.
    /// </summary>
    public string? GetText(string path) => ValueParsers.GetText(GetNode(path));

    /// <summary>Returns the value at a dotted path; null if it is missing.</summary>
    public JsonNode? GetNode(string path) => SettingValues.At(Root, path).Content;

    /// <summary>Loads the configuration and reads its password files.</summary>
    /// <param name="path">A file or a directory. If null or nonexistent, only the environment is used.</param>
    /// <param name="environment">The environment at startup; see <see cref="ProcessEnvironment.Capture"/>.</param>
    /// <exception cref="ConfigurationException">
    /// The configuration is empty or invalid. The message is meant for the operator.
    /// </exception>
    public static LocalConfiguration Load(
        string? path,
        IReadOnlyDictionary<string, string> environment,
        SettingSchema schema
    )
    {
        var overlay = EnvironmentOverlay.Read(environment, schema);
        var pathExists = path is not null && ConfigurationFiles.Exists(path);
        if (overlay.GetEffectiveErrors(pathExists) is [var first, ..])
        {
            throw first.Error;
        }

        var sources = ConfigurationSources.Read(pathExists ? path : null, overlay, schema);
        try
        {
            return Create(path, environment, schema, overlay, sources) with { WasLoadedFromFile = pathExists };
        }
        catch (ConfigurationException error)
        {
            throw error.WithCauses(sources.YamlMistakes);
        }
    }

    private static LocalConfiguration Create(
        string? path,
        IReadOnlyDictionary<string, string> environment,
        SettingSchema schema,
        EnvironmentOverlay overlay,
        ConfigurationSources sources
    )
    {
        var warnings = new List<string>();
        if (path is not null && !ConfigurationFiles.Exists(path))
        {
            warnings.Add($"'{path}' does not exist; using only the environment variables.");
        }

        var root = sources.Root;
        ConfigurationFiles.RejectNulCharacters(root);
        LegacySettings.Upgrade(root);
        if (root.Count == 0)
        {
            // "Config is empty" is Patroni's wording.
            throw new ConfigurationException(
                path is null
                    ? "Config is empty. Specify the path of a YAML file, or set PATRONI_ or HAAGENT_ variables."
                    : $"Config is empty. '{path}' does not exist or contains no settings. Specify the path of a YAML file."
            );
        }

        warnings.AddRange(new UnknownKeyCheck(schema, sources).Run(overlay.Unknown));
        if (ValueParsers.GetText(root["name"]) == SyncStandbyNamesSyntax.Placeholder)
        {
            throw new ConfigurationException($"Node 'name' can't be set to '{SyncStandbyNamesSyntax.Placeholder}'");
        }

        if (ValueParsers.GetText(root["name"]) is { } name && !new NodeName(name).IsValidApplicationName)
        {
            warnings.Add(
                $"name: this member cannot be a synchronous standby, because {NodeName.ApplicationNameLimit}. A new member does not start with such a name."
            );
        }

        var resolved = ResolveSecrets(root, environment, schema, warnings);
        warnings.AddRange(DcsSections.FindWarnings(resolved).Concat(schema.FindWarnings(resolved)));
        return new LocalConfiguration(path, environment)
        {
            Schema = schema,
            Root = resolved,
            RecognizedVariables = overlay.RecognizedNames,
            Warnings = [.. warnings],
            UnresolvedRoot = root,
            Mistakes =
            [
                .. sources.YamlMistakes,
                .. DataProtectionCheck.FindMistakes(schema, sources),
                .. UnquotedSecretCheck.FindMistakes(schema, sources),
            ],
        };
    }

    /// <summary>
    /// Reads the configuration files and the password files again, with the environment from startup.
    /// </summary>
    /// <returns>The new configuration, or null if its values, as text, and its mistakes are the same.</returns>
    /// <exception cref="ConfigurationException">
    /// The new configuration is invalid. The caller should keep the old one.
    /// </exception>
    public LocalConfiguration? Reload()
    {
        // Fail if the file has disappeared. The environment variables might form a valid configuration without the
        // file, but the file's security settings would be lost.
        if (WasLoadedFromFile && !ConfigurationFiles.Exists(_path!))
        {
            throw new ConfigurationException($"'{_path}' no longer exists, or this user cannot access it. Restore it.");
        }

        var reloaded = Load(_path, _environment, Schema);
        var isSame =
            TextualForm.AreDeepEqual(reloaded.Root, Root)
            && TextualForm.AreDeepEqual(reloaded.UnresolvedRoot, UnresolvedRoot)
            && reloaded.Mistakes.SequenceEqual(Mistakes);
        return isSame ? null : reloaded;
    }

    /// <summary>Reads the password files again, but not the configuration files, which may be half edited.</summary>
    /// <exception cref="ConfigurationException">A password file is unusable.</exception>
    public LocalConfiguration WithCurrentSecrets() =>
        this with
        {
            Root = ResolveSecrets(UnresolvedRoot, _environment, Schema, []),
        };

    /// <summary>Returns the errors that <c>--validate-config</c>, a start and a reload have in common.</summary>
    public IEnumerable<ConfigurationException> FindErrors() =>
        Placeholder.GetErrors(Root).Concat(Schema.FindErrors(Root));

    /// <summary>Throws the first of <see cref="FindErrors"/>.</summary>
    /// <exception cref="ConfigurationException">A setting is invalid.</exception>
    public void RequireValid()
    {
        if (FindErrors().FirstOrDefault() is { } error)
        {
            throw error;
        }
    }

    /// <summary>Returns the environment variables from which this configuration was loaded.</summary>
    public IReadOnlyDictionary<string, string> GetEnvironment() => _environment;

    /// <summary>Omits the settings, so that no password can appear in a log.</summary>
    public override string ToString() => _path ?? "the environment";

    private static JsonObject ResolveSecrets(
        JsonObject root,
        IReadOnlyDictionary<string, string> environment,
        SettingSchema schema,
        List<string> warnings
    )
    {
        var secrets =
            from entry in schema.GetEntries(new(root))
            where entry.Setting.Has(SettingTraits.FromFile)
            select entry.Path;
        return SecretFiles.Resolve(root, secrets, environment, warnings);
    }
}
