using System.Text.Json;
using System.Text.Json.Nodes;

namespace HaAgent.Core.Settings;

/// <summary>
/// The allowed values of one dynamic setting. A null value means "not set" unless <see cref="RejectsNull"/> is true.
/// </summary>
/// <param name="Requirement">The end of the error message, such as <c>must be a boolean</c>.</param>
/// <param name="Accepts">Tests a value other than null.</param>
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

    /// <summary>Tests whether a rejected value is well-formed but too low.</summary>
    public Func<JsonNode, bool> IsBelowMinimum { get; init; } = _ => false;

    /// <summary>Whether messages may quote the value, because it cannot be a secret.</summary>
    public bool ShowsValue { get; init; }

    public bool RejectsNull { get; init; }

    /// <summary>
    /// Whether a value below the minimum stays in the document, for <see cref="TimingRule"/> to raise.
    /// </summary>
    public bool IsTiming { get; init; }

    /// <summary>
    /// Whether this is a PostgreSQL parameter. Its name then ignores case, and it is checked against the catalog.
    /// </summary>
    public bool IsParameter { get; init; }

    /// <summary>For a mapping, returns the constraint for each key.</summary>
    public Func<string, SettingRule>? Children { get; init; }

    /// <summary>Whether one invalid key makes the whole mapping invalid.</summary>
    public bool IsAtomic { get; init; }

    /// <summary>Creates the constraint for an integer range.</summary>
    /// <param name="what">The unit in the message, with a trailing space, such as <c>of seconds </c>.</param>
    /// <param name="baseUnit">The unit of a bare number; null if no unit may be given.</param>
    public static SettingRule Integer(long minimum, long maximum, string what = "", string? baseUnit = null)
    {
        var requirement = FormattableString.Invariant($"must be a whole number {what}from {minimum} to {maximum}");
        return new SettingRule(requirement, value =>
            ValueParsers.Integer(value, baseUnit) is { } n && n >= minimum && n <= maximum
        )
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
