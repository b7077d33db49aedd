using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Local;

/// <summary>Finds the settings that protect data, and that a configuration asks for without effect.</summary>
/// <remarks>
/// <see cref="UnknownKeyCheck"/> cannot find them, because tags and parameters may have any name. The sections of other
/// programs and the options of commands are not searched: <c>no-sync</c> is also an option of <c>pg_basebackup</c>.
/// </remarks>
/// <param name="root">The whole configuration.</param>
/// <param name="topLevelKeys">The names of sections that are also searched if they are misspelled or misplaced.</param>
public sealed class DataProtectionCheck(JsonObject root, IEnumerable<string> topLevelKeys)
{
    private const string Dcs = "bootstrap.dcs";
    private const string Tags = "tags";
    private const string NoEffect = "has no effect with this spelling or in this section.";

    private static readonly string[] ParameterSections =
    [
        .. from section in new[] { "postgresql", $"{Dcs}.postgresql" }
        from key in ServerSchema.Parameters.Siblings.Prepend(ServerSchema.Parameters.Key)
        select $"{section}.{key}",
    ];

    private static readonly Protection[] Protections =
    [
        new(SyncSchema.Mode, Dcs, "sync_mode", "synchronous", "synchronous_replication"),
        new(SyncSchema.Strict, Dcs, "sync_mode_strict", "synchronous_strict", "synchronous_strict_mode", "strict_mode"),
        new(SyncSchema.NodeCount, Dcs, "sync_node_count", "synchronous_standby_count"),
        new(SyncSchema.CrossSite, Dcs),
        new(FailoverSchema.MaximumLag, Dcs, "max_lag_on_failover"),
        new(FailoverSchema.CheckTimeline, Dcs),
        new(FailoverSchema.FailsafeMode, Dcs, "failsafe"),
        new(StandbySchema.Cluster, Dcs),
        new(TagSchema.NoFailover, Tags),
        new(TagSchema.FailoverPriority, Tags),
        new(TagSchema.NoSync, Tags),
        new(TagSchema.SyncPriority, Tags),
        new(TagSchema.NoLoadBalance, Tags),
        new(TagSchema.NoStream, Tags),
        new(["archive_mode"], ParameterSections, Default: null),
        new(["archive_command"], ParameterSections, Default: null),
        new(["synchronous_commit"], ParameterSections, Default: "on"),
        new(["synchronous_standby_names"], ParameterSections, Default: null),
    ];

    /// <summary>Returns whether a path in the dynamic configuration is that of a setting that protects data.</summary>
    public static bool ProtectsData(string[] path)
    {
        var text = $"{Dcs}.{string.Join('.', path)}.";
        return Protections
            .SelectMany(protection => protection.Sections, (protection, section) => $"{section}.{protection.Key}.")
            .Any(prefix => text.StartsWith(prefix, StringComparison.Ordinal));
    }

    /// <summary>Returns one message for each ineffective key of a local configuration.</summary>
    internal static IEnumerable<string> FindMistakes(SettingSchema schema, ConfigurationSources sources) =>
        new DataProtectionCheck(sources.Root, schema.Children.Keys)
            .Search(new(sources.Root), schema)
            .Select(found => sources.DescribeMistake(found.Path, $"{NoEffect} {GetRemedyInFile(found.Meant)}"))
            .Concat(CheckStrictMode(sources));

    /// <summary>Returns one message for each ineffective key that a change of the dynamic configuration sets.</summary>
    /// <param name="patch">The changed keys.</param>
    /// <param name="document">The dynamic configuration after the change.</param>
    public static IEnumerable<string> FindMistakesInChange(JsonObject patch, JsonObject document)
    {
        // The dynamic configuration has the form of bootstrap.dcs.
        var root = new JsonObject { ["bootstrap"] = new JsonObject { ["dcs"] = document.DeepClone() } };
        var check = new DataProtectionCheck(root, ["bootstrap", "postgresql", "haagent", Tags]);
        return from found in check.Search(new(patch, Dcs), ClusterSchema.Dynamic)
            let path = ConfigurationException.ToPrintable(KeySpelling.StripValue(found.Path[(Dcs.Length + 1)..]))
            select $"{path}: {NoEffect} {GetRemedyInDcs(found.Meant)}";
    }

    private static string GetRemedyInFile(Protection meant) =>
        meant.Sections is [Dcs]
            ? $"For a new cluster, write it as {Dcs}.{meant.Key}. For an existing one, remove it and use haagentctl edit-config."
            : $"Write it as {meant.Sections[0]}.{meant.Key}, or remove it.";

    private static string GetRemedyInDcs(Protection meant) =>
        meant.Sections switch
        {
            [Dcs] => $"Write it as {meant.Key} at the top level.",
            [Tags] => $"Write it as {Tags}.{meant.Key} in the member's configuration file.",
            _ => $"Write it as {meant.Sections[0]}.{meant.Key}.",
        };

    /// <summary>Without any mode, a new cluster gets <c>synchronous_mode: true</c>.</summary>
    private static IEnumerable<string> CheckStrictMode(ConfigurationSources sources)
    {
        var dcs = SettingValues.At(sources.Root, Dcs);
        if (SyncSchema.Strict.ReadOrDefault(dcs) && SyncSettings.ReadMode(dcs[SyncSchema.Mode.Key]) == SyncMode.Off)
        {
            yield return sources.DescribeMistake(
                dcs.GetChild(SyncSchema.Strict.Key).Path,
                "protects nothing, because synchronous_mode is off. Set synchronous_mode to true, or remove this key."
            );
        }
    }

    /// <param name="node">The schema of the section; null if the section is not declared at this place.</param>
    private IEnumerable<(string Path, Protection Meant)> Search(SettingValues section, SettingSchema? node)
    {
        foreach (var (text, value) in section.Content as JsonObject ?? [])
        {
            var key = KeySpelling.StripValue(text);
            var child = node?.Children.GetValueOrDefault(key);
            if (
                Array.Find(Protections, protection => IsIneffective(protection, section.Path, text, value)) is { } meant
            )
            {
                yield return (section.GetChild(text).Path, meant);
            }
            else if (value is JsonObject && (child is { Children.Count: > 0 } || ResemblesSection(key)))
            {
                foreach (var mistake in Search(section.GetChild(key), child))
                {
                    yield return mistake;
                }
            }
        }
    }

    private bool ResemblesSection(string key) =>
        KeySpelling.FindIntendedKey(key.Split('.')[^1], [.. topLevelKeys, "dcs", "parameters"]) is not null;

    private bool IsIneffective(Protection protection, string section, string text, JsonNode? content)
    {
        // In a flow mapping, a key that lacks the space after its colon includes the value.
        var key = KeySpelling.StripValue(text);
        var value = key == text ? content : text[(key.Length + 1)..];

        // The name of an extension's parameter contains a dot. Elsewhere, a dot stands for nesting.
        var isParameter = ParameterSections.Contains(section);
        var name = isParameter ? key : key.Split('.')[^1];
        var comparison = isParameter ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
        var isCorrect = protection.Sections.Contains(section) && text.Equals(protection.Key, comparison);
        if (value is null || isCorrect || (isParameter && key.Contains('.', StringComparison.Ordinal)))
        {
            return false;
        }

        if (!Resembles(protection, name, value, isTag: section == Tags))
        {
            return false;
        }

        // Templates often repeat a setting in several places, or state its default.
        var harmless = protection
            .Sections.Select(home => SettingValues.At(root, home)[protection.Key])
            .OfType<JsonNode>()
            .Append(protection.Default ?? false);
        return !harmless.Select(Canonicalize).Contains(Canonicalize(value));
    }

    private static bool Resembles(Protection protection, string key, JsonNode value, bool isTag)
    {
        if (KeySpelling.FindIntendedKey(key, protection.Names) is not { } name)
        {
            return false;
        }

        // Custom tags such as "upstream: db1", "failover: true" and "standby_cluster: true" are no mistakes.
        var spelling = KeySpelling.Normalize(key);
        var isFlagOrNumber = ValueParsers.ParseBool(value) is not null || ValueParsers.ParseInteger(value) is not null;
        var isTypo = spelling == KeySpelling.Normalize(name) || (spelling[0] == name[0] && isFlagOrNumber);
        var mayBeMeantInTags =
            protection.Sections is [Tags] || name.StartsWith(SyncSchema.Mode.Key, StringComparison.Ordinal);
        return !isTag || (isTypo && mayBeMeantInTags);
    }

    /// <summary>Returns the same text for all spellings of a boolean. An empty value counts as false.</summary>
    private static string Canonicalize(JsonNode value) =>
        (PythonTruth.IsTruthy(value) ? ValueParsers.ParseBool(value) : false)?.ToString() ?? TextualForm.Format(value);

    /// <param name="Names">The key, and then other keys that state the same intent.</param>
    /// <param name="Sections">The paths of the sections in which the key has an effect.</param>
    private sealed record Protection(string[] Names, string[] Sections, JsonNode? Default)
    {
        public Protection(Setting setting, string section, params string[] otherNames)
            : this([setting.Key, .. otherNames], [section], setting.Default) { }

        public string Key => Names[0];
    }
}
