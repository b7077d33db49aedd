using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings.Dynamic;

/// <summary>Walks a dynamic configuration, collects its problems, and builds the repaired copy.</summary>
/// <param name="catalog">The server's parameter catalog; null if it is not known.</param>
internal sealed class ConfigChecker(IParameterCatalog? catalog)
{
    /// <summary>The maximum nesting depth of a value, well below the JSON parser's limit of 64 levels.</summary>
    private const int MaxDepth = 24;

    /// <summary>
    /// The maximum number of keys in a mapping. The limit is needed because validation runs in the HA loop and
    /// takes time quadratic in the number of keys.
    /// </summary>
    internal const int MaxKeys = 1000;

    /// <summary>The agents log each warning, so thousands of unknown keys must not cause one each.</summary>
    private const int MaxWarnings = 100;

    public List<InvalidSetting> Invalid { get; } = [];

    public List<string> Warnings { get; } = [];

    public JsonObject RepairSection(
        JsonObject section,
        JsonObject? lastGood,
        SettingSchema schema,
        ImmutableArray<string> parent
    )
    {
        var repaired = new JsonObject();
        foreach (var (name, value) in section)
        {
            var child = schema.FindChild(name, section);
            var path = parent.Add(name);
            var previous = Find(lastGood, name, child?.Setting.Has(SettingTraits.ServerParameter) == true);

            // The cache file of an earlier version can hold a huge value under an unknown key. Do not keep copying it.
            var hasFallback = previous is not null && !(child is null && ConfigSize.IsOmitted(value));
            if (
                TryAccept(value, previous, child, path, out var accepted)
                || (hasFallback && IsStillValid(previous!, child, path, out accepted))
            )
            {
                repaired[name] = accepted;
            }
        }

        return repaired;
    }

    private static JsonNode? Find(JsonObject? section, string name, bool ignoreCase) =>
        ignoreCase
            ? section?.LastOrDefault(pair => pair.Key.Equals(name, StringComparison.OrdinalIgnoreCase)).Value
            : section?[name];

    // Validate the previous value again, because it may have been accepted before the catalog was known.
    private bool IsStillValid(
        JsonNode value,
        SettingSchema? schema,
        ImmutableArray<string> path,
        out JsonNode? accepted
    ) => new ConfigChecker(catalog).TryAccept(value, null, schema, path, out accepted);

    private bool TryAccept(
        JsonNode? value,
        JsonNode? previous,
        SettingSchema? schema,
        ImmutableArray<string> path,
        out JsonNode? accepted
    )
    {
        accepted = null;
        if (FindViolation(value, schema, path) is { } invalid)
        {
            Invalid.Add(invalid);

            // Report a timing value that is too low, but keep it. Patroni raises such a value to the minimum
            // instead of using the previous one, and all members must use the same value.
            if (!invalid.IsRaisedToMinimum)
            {
                return false;
            }
        }

        if (value is not JsonObject section || schema is not { HasChildren: true })
        {
            if (value is not null && Warnings.Count < MaxWarnings && FindReasonToIgnore(schema, path) is { } reason)
            {
                Warnings.Add(new InvalidSetting(path, null, reason).Message);
            }

            accepted = value?.DeepClone();
            return true;
        }

        var invalidCountBefore = Invalid.Count;
        accepted = RepairSection(section, previous as JsonObject, schema, path);
        return !schema.Setting.Has(SettingTraits.Atomic) || Invalid.Count == invalidCountBefore;
    }

    private static string? FindReasonToIgnore(SettingSchema? schema, ImmutableArray<string> path)
    {
        var isParameter = schema?.Setting.Has(SettingTraits.ServerParameter) == true;
        var mayMeanParameter = isParameter || path is [_] or ["postgresql", _];
        if (mayMeanParameter && EffectivePostgresql.GetReplacementSetting(path[^1]) is { } setting)
        {
            return $"has no effect, because it is derived from {setting} in each member's configuration file";
        }

        var isForOneRole = isParameter && path[^2].StartsWith("parameters_", StringComparison.Ordinal);
        if (isForOneRole && EffectivePostgresql.ControlledParameters.Contains(path[^1]))
        {
            return "has no effect, because it cannot differ between roles. Set it in postgresql.parameters";
        }

        return schema is null ? "is not a dynamic setting, and is ignored" : null;
    }

    private InvalidSetting? FindViolation(JsonNode? value, SettingSchema? schema, ImmutableArray<string> path)
    {
        if (ConfigSize.IsOmitted(value))
        {
            return new InvalidSetting(
                path,
                null,
                "is too large, so the agents do not read it. Shorten or remove it with haagentctl edit-config"
            );
        }

        var hasCheckedChildren = value is JsonObject && schema is { HasChildren: true };
        if (!IsValidText(path[^1]) || (!hasCheckedChildren && !HasValidTextAndDepth(value, MaxDepth)))
        {
            return new InvalidSetting(
                path,
                null,
                $"must be valid Unicode without NUL, nested at most {MaxDepth} levels deep"
            );
        }

        if (hasCheckedChildren && value is JsonObject { Count: > MaxKeys })
        {
            return new InvalidSetting(path, null, $"must have at most {MaxKeys} keys");
        }

        return schema is null ? null : CheckValue(value, schema.Setting, path);
    }

    private InvalidSetting? CheckValue(JsonNode? value, Setting setting, ImmutableArray<string> path)
    {
        var isParameter = setting.Has(SettingTraits.ServerParameter);
        if (isParameter && value is null)
        {
            return null;
        }

        if ((setting.KeyType?.Parse(path[^1]) as ValueProblem ?? setting.Parse(value)) is ValueProblem problem)
        {
            return new InvalidSetting(path, Describe(setting, value, !setting.IsHidden), problem.Requirement)
            {
                IsBelowMinimum = problem.IsBelowMinimum,
                IsRaisedToMinimum = problem.IsBelowMinimum && setting.Has(SettingTraits.RaisedToMinimum),
            };
        }

        if (!isParameter || catalog?.Check(path[^1], value!) is not { } requirement)
        {
            return null;
        }

        // Hide the value of an unknown parameter: it may be a misspelled archive_command, for example, and contain
        // secrets. The rejected value of a known parameter is safe to show, because only string parameters can
        // contain secrets and the catalog never rejects those.
        return new InvalidSetting(path, Describe(setting, value, catalog.Contains(path[^1])), requirement);
    }

    private static string Describe(Setting setting, JsonNode? value, bool showsValue) =>
        value switch
        {
            null => "null",
            JsonValue when showsValue => InvalidSetting.ToPrintable(ValueParsers.GetText(value) ?? ""),
            JsonValue => "(hidden)",
            _ => setting.DescribeKind(value),
        };

    private static bool HasValidTextAndDepth(JsonNode? value, int depth) =>
        depth >= 0
        && value switch
        {
            JsonObject mapping => mapping.All(pair =>
                IsValidText(pair.Key) && HasValidTextAndDepth(pair.Value, depth - 1)
            ),
            JsonArray list => list.All(item => HasValidTextAndDepth(item, depth - 1)),
            _ => IsValidText(ValueParsers.GetText(value) ?? ""),
        };

    private static bool IsValidText(string text) =>
        !text.EnumerateRunes().Any(rune => rune.Value == 0 || rune == Rune.ReplacementChar);
}
