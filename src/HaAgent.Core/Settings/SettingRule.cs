using System.Text.Json;
using System.Text.Json.Nodes;

namespace HaAgent.Core.Settings;

/// <summary>What one setting of the dynamic configuration may hold. Null usually means "not set".</summary>
/// <param name="Requirement">Completes an error message: <c>must be a boolean</c>.</param>
/// <param name="Accepts">Called only for values other than null.</param>
internal sealed record SettingRule(string Requirement, Func<JsonNode, bool> Accepts)
{
    private const int LongestLine = 4096;

    public static readonly SettingRule Anything = new("", _ => true);

    public static readonly SettingRule Boolean = new("must be a boolean (on, off, true, false, yes, no, 1, 0)", value =>
        ValueParsers.Bool(value) is not null
    )
    {
        ShowsValue = true,
    };

    public static readonly SettingRule Line = new($"must be one line of at most {LongestLine} characters", IsLine);

    public static readonly SettingRule Text = new("must be a string", value => value is JsonValue);

    public static readonly SettingRule TextOrList = new(
        "must be a single value or a list of such values",
        IsTextOrList
    );

    /// <summary>Among the rejected values, those that are <see cref="InvalidSetting.IsBelowMinimum"/>.</summary>
    public Func<JsonNode, bool> IsBelowMinimum { get; init; } = _ => false;

    /// <summary>The setting holds no secret, so messages may quote it.</summary>
    public bool ShowsValue { get; init; }

    public bool RejectsNull { get; init; }

    /// <summary>A value below the minimum stays in the document, for <see cref="TimingRule"/> to raise.</summary>
    public bool IsTiming { get; init; }

    /// <summary>A PostgreSQL parameter: its name ignores case, and the catalog applies to it.</summary>
    public bool IsParameter { get; init; }

    /// <summary>For a mapping, the rule of each key.</summary>
    public Func<string, SettingRule>? Children { get; init; }

    /// <summary>The keys of the mapping belong together: if one is invalid, the whole mapping is.</summary>
    public bool IsAtomic { get; init; }

    /// <param name="baseUnit">The unit of a bare number; null if no unit may be given.</param>
    public static SettingRule Integer(long minimum, long maximum, string what = "", string? baseUnit = null)
    {
        var requirement = FormattableString.Invariant($"must be a whole number {what}from {minimum} to {maximum}");
        return new(requirement, value => ValueParsers.Integer(value, baseUnit) is { } n && n >= minimum && n <= maximum)
        {
            ShowsValue = true,
        };
    }

    public static SettingRule Mapping(Func<string, SettingRule> children) =>
        new("must be a mapping (name: value)", value => value is JsonObject) { Children = children };

    /// <summary>Also accepts the empty string and false, which Patroni reads as "not set".</summary>
    public SettingRule OrBlank() => this with { Accepts = value => IsBlank(value) || Accepts(value) };

    /// <summary>Also accepts zero and empty lists and mappings, besides what <see cref="OrBlank"/> accepts.</summary>
    public SettingRule OrEmpty() => this with { Accepts = value => !Truthy.Is(value) || Accepts(value) };

    public static bool IsLine(JsonNode? value) =>
        value is null || (ValueParsers.Text(value) is { Length: <= LongestLine } text && !text.Any(char.IsControl));

    private static bool IsBlank(JsonNode value) =>
        value.GetValueKind() == JsonValueKind.False || ValueParsers.Text(value) == "";

    private static bool IsTextOrList(JsonNode value) =>
        value is JsonValue || (value is JsonArray list && list.All(item => item is null or JsonValue));
}
