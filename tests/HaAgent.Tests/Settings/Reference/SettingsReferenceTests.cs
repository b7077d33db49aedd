using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Configuration.Local;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Testing;
using HaAgent.Tests.Setup;

namespace HaAgent.Tests.Settings.Reference;

/// <summary>Compares docs/settings.md with the code that reads the settings, in both directions.</summary>
public sealed partial class SettingsReferenceTests : IDisposable
{
    private static readonly string[] ReaderDirectories =
    [
        "src/HaAgent/ProcessOptions",
        "src/HaAgent.Configuration/Local",
        "src/HaAgent.Configuration/Options",
        "src/HaAgent.Configuration/Validation",
        "src/HaAgent.Core/Settings",
        "src/HaAgent.Dcs/Consul/Options",
        "src/HaAgent.Dcs/Etcd/Options",
        "src/HaAgent.Dcs/Settings",
        "src/HaAgent.Postgres/Settings",
    ];

    /// <summary>Words that the readers use like keys, but that do not name a supported setting.</summary>
    private static readonly string[] OtherWords =
    [
        // Other DCS sections.
        .. DcsSections.Known,
        // Synonyms of documented values, and default values.
        .. "false enabled disabled auto warn fatal localhost".Split(' '),
        // Options that the agent passes to a method, and parameters that it reads or sets.
        .. "datadir role connstring parameters_ archive_mode listen_addresses cluster_name".Split(' '),
        // A part of a message.
        "lone",
    ];

    private readonly SettingProbe _probe = new();

    public void Dispose() => _probe.Dispose();

    [Fact]
    public void ListsEveryKeyThatTheCodeReads()
    {
        var olderNames = DocumentedSetting.FindCode(DocumentedSetting.GetChapter("Older names"));
        var values = DocumentedSetting.All.SelectMany(setting => DocumentedSetting.FindCode(setting.Type));
        var documented = DocumentedSetting.All.Select(setting => setting.Path).Concat(olderNames).Concat(values);
        var keys =
            from directory in ReaderDirectories
            from file in Directory.GetFiles(
                Path.Join(Checkout.RootDirectory, directory),
                "*.cs",
                SearchOption.AllDirectories
            )
            from access in KeyAccess().Matches(File.ReadAllText(file))
            from literal in KeyLiteral().Matches(access.Value)
            select literal.Value.Trim('"');

        var missing = SplitPaths(keys).Except(SplitPaths(documented), StringComparer.OrdinalIgnoreCase);

        AssertNone(missing.Except(OtherWords), "Add these keys to docs/settings.md.");
    }

    [Fact]
    public void DocumentedSettingsAreNotReportedAsUnknown()
    {
        var reported =
            from setting in DocumentedSetting.All
            where !setting.Path.Contains(DocumentedSetting.ChosenName, StringComparison.Ordinal)
            let keys = setting.Path.Split('.').Reverse()
            let root = keys.Aggregate((JsonNode)1, (value, key) => new JsonObject { [key] = value }).AsObject()
            from warning in setting.IsDynamic
                ? [.. CheckedConfig.Validate(root).Warnings]
                : UnknownKeyCheck.Run(root, [])
            select warning;

        AssertNone(reported, $"Add these keys to {nameof(KnownKeys)} or DynamicSchema.");
    }

    [Fact]
    public void ListsOnlySettingsThatTheCodeReads()
    {
        var unknown = DocumentedSetting.All.Where(setting =>
            setting.Default != "ignored" && ApplyOtherValues(setting).All(options => IsUnchanged(setting, options))
        );

        AssertNone(unknown, "No value of these settings has an effect or causes an error.");
    }

    [Fact]
    public void DocumentedDefaultHasTheSameEffectAsNoValue()
    {
        var wrong = DocumentedSetting.All.Where(setting =>
            setting.DefaultValue is { } value && !IsUnchanged(setting, _probe.Apply(setting, ParseValue(value)))
        );

        AssertNone(wrong, "The code has another default for these settings.");
    }

    /// <summary>Without this property, the comparison of the defaults could not fail.</summary>
    [Fact]
    public void AnotherValueThanTheDefaultChangesTheOptions()
    {
        var unobserved = DocumentedSetting.All.Where(setting =>
            setting.DefaultValue is not null
            && ApplyOtherValues(setting).All(options => options is null || IsUnchanged(setting, options))
        );

        AssertNone(unobserved, $"{nameof(SettingProbe)} does not report the effect of these settings.");
    }

    [Fact]
    public void SettingWithoutDefaultReplacesNoValue()
    {
        var wrong =
            from setting in DocumentedSetting.All
            where setting.Default == "none"
            let withoutValue = _probe.Apply(setting, value: null) ?? []
            from options in ApplyOtherValues(setting).OfType<HashSet<string>>()
            from replaced in withoutValue.Except(options)
            where !replaced.EndsWith("=False", StringComparison.Ordinal)
            select $"{setting}: {replaced}";

        AssertNone(wrong.Distinct(), "The code has a default for these settings.");
    }

    [Fact]
    public async Task AgentDoesNotStart_WithoutARequiredSetting()
    {
        using var harness = new ConfigurationHarness();
        foreach (var setting in DocumentedSetting.All.Where(setting => setting.Default == "required"))
        {
            var keys = setting.Path.Split('.');
            harness.Write(keys.Reverse().Aggregate("null", (value, key) => $"{{{key}: {value}}}"));

            Assert.Contains(keys[^1], await harness.StartAsync(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void DocumentedVariablesSetTheirSettings()
    {
        var wrong = DocumentedSetting.All.Where(setting =>
            setting.Variable is { } variable && !IsSetBy(setting.Path, variable)
        );

        AssertNone(wrong, "The documented variables do not set these settings.");
    }

    [Fact]
    public void ListsEveryVariableThatTheCodeReads()
    {
        var listed = EnvironmentNames
            .Fixed.Keys.Concat(EnvironmentNames.Legacy.Keys)
            .Where(name => !name.StartsWith("RAFT_", StringComparison.Ordinal) && name != "RETRIABLE_HTTP_CODES")
            .Select(name => "PATRONI_" + name);
        // The other variables are not in a list, but are named after their settings.
        var derived =
            from setting in DocumentedSetting.All
            where setting.Variable is null
            let variable = setting
                .Path.Replace("haagent.", "", StringComparison.Ordinal)
                .Replace('.', '_')
                .ToUpperInvariant()
            where IsSetBy(setting.Path, "HAAGENT_" + variable)
            select variable;
        var documented = DocumentedSetting
            .All.Select(setting => setting.Variable)
            .Concat(DocumentedSetting.FindCode(DocumentedSetting.Page));

        AssertNone(listed.Concat(derived).Except(documented), "Add these variables to docs/settings.md.");
    }

    private static bool IsSetBy(string path, string variable)
    {
        // The first value is a valid string, number, boolean and list.
        string[] values = ["1", "a: 1"];
        return values.Any(value =>
            SettingTree.Find(EnvironmentOverlay.Read(new Dictionary<string, string> { [variable] = value }).Patch, path)
                is not null
        );
    }

    private static IEnumerable<string> SplitPaths(IEnumerable<string> paths) =>
        paths.SelectMany(path => path.Split('.', StringSplitOptions.RemoveEmptyEntries));

    private static JsonValue ParseValue(string text) =>
        bool.TryParse(text, out var flag) ? JsonValue.Create(flag) : JsonValue.Create(text);

    private static void AssertNone<T>(IEnumerable<T> findings, string advice)
    {
        var lines = string.Join('\n', findings);
        Assert.True(lines.Length == 0, $"{advice}\n{lines}");
    }

    private bool IsUnchanged(DocumentedSetting setting, HashSet<string>? options)
    {
        var withoutValue = _probe.Apply(setting, value: null);
        return withoutValue is null ? options is null : options?.SetEquals(withoutValue) == true;
    }

    /// <summary>Applies the values that the documented type names, and a sample of every type.</summary>
    private IEnumerable<HashSet<string>?> ApplyOtherValues(DocumentedSetting setting)
    {
        var samples = JsonNode.Parse("""[[{"a": [1]}], true, false, 7, 77, "77MB", "chosen", "a:7", {"a": 1}]""")!;
        return DocumentedSetting
            .FindCode(setting.Type)
            .Select(ParseValue)
            .Concat(samples.AsArray())
            .Select(value => _probe.Apply(setting, value));
    }

    /// <summary>
    /// Matches an indexer, a call of a method that reads or checks settings, a constant that holds keys, and an arm of
    /// a switch.
    /// </summary>
    [GeneratedRegex(
        """\["[^"]*"\]|\b(Check|Read|Get|Find|ContainsKey|TryGetPropertyValue)\w*\([^()]*|\w(Keys?|Settings|Names|Aliases) =\s[^;]*|^ +"[^\n]*=>""",
        RegexOptions.Multiline
    )]
    private static partial Regex KeyAccess();

    [GeneratedRegex("\"[a-z][a-z0-9_.]{2,}\"")]
    private static partial Regex KeyLiteral();
}
