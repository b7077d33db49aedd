using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings.Dynamic;

/// <summary>
/// The allowed values of one dynamic setting. A null value means "not set" unless <see cref="RejectsNull"/> is true.
/// </summary>
/// <param name="Requirement">The end of the error message, such as <c>must be a boolean</c>.</param>
/// <param name="Accepts">Tests a value other than null.</param>
internal sealed record SettingConstraint(string Requirement, Func<JsonNode, bool> Accepts)
{
    private const int MaxLineLength = 4096;

    public static readonly SettingConstraint Anything = new("", _ => true);

    public static readonly SettingConstraint Boolean = new(
        "must be a boolean (on, off, true, false, yes, no, 1, 0)",
        value => ValueParsers.ParseBool(value) is not null
    )
    {
        ShowsValue = true,
    };

    public static readonly SettingConstraint Line = new(
        $"must be one line of at most {MaxLineLength} characters",
        IsLine
    );

    public static readonly SettingConstraint Text = new("must be a string", value => value is JsonValue);

    public static readonly SettingConstraint TextOrList = new(
        "must be a single value or a list of such values",
        IsTextOrList
    );

    /// <summary>Tests whether a rejected value is well-formed but too low.</summary>
    public Func<JsonNode, bool> IsBelowMinimum { get; init; } = _ => false;

    /// <summary>Whether the key is no setting, unless it is a section that has <see cref="Children"/>.</summary>
    public bool IsUnknown { get; init; }

    /// <summary>Whether messages include the value. Set only for settings whose value cannot be a secret.</summary>
    public bool ShowsValue { get; init; }

    public bool RejectsNull { get; init; }

    /// <summary>
    /// Whether this is <c>ttl</c>, <c>loop_wait</c> or <c>retry_timeout</c>. For these settings, a value below the
    /// minimum stays in the document, and <see cref="TimingLimits"/> raises the value to the minimum later.
    /// </summary>
    public bool IsTiming { get; init; }

    /// <summary>
    /// Whether the setting is a PostgreSQL parameter. A parameter's name is case-insensitive, and its value is also
    /// checked against the server's parameter catalog.
    /// </summary>
    public bool IsParameter { get; init; }

    /// <summary>For a mapping, returns the constraint for each key.</summary>
    public Func<string, SettingConstraint>? Children { get; init; }

    /// <summary>Whether one invalid key makes the whole mapping invalid.</summary>
    public bool IsAtomic { get; init; }

    /// <summary>Creates the constraint for an integer range.</summary>
    /// <param name="unitText">The unit in the message, with a trailing space, such as <c>of seconds </c>.</param>
    /// <param name="baseUnit">The unit of a bare number; null if the value must not have a unit.</param>
    public static SettingConstraint Integer(long minimum, long maximum, string unitText = "", string? baseUnit = null)
    {
        var requirement = FormattableString.Invariant($"must be a whole number {unitText}from {minimum} to {maximum}");
        return new SettingConstraint(requirement, value =>
            ValueParsers.ParseInteger(value, baseUnit) is { } n && n >= minimum && n <= maximum
        )
        {
            ShowsValue = true,
        };
    }

    public static SettingConstraint Mapping(Func<string, SettingConstraint> children) =>
        new("must be a mapping (name: value)", value => value is JsonObject) { Children = children };

    /// <summary>
    /// Returns a constraint that also accepts the empty string and false, which Patroni reads as "not set".
    /// </summary>
    public SettingConstraint OrBlank() => this with { Accepts = value => IsBlank(value) || Accepts(value) };

    /// <summary>
    /// Returns a constraint that also accepts the empty string, false, zero, and empty lists and mappings.
    /// </summary>
    public SettingConstraint OrFalsy() =>
        this with
        {
            Accepts = value => !PythonTruth.IsTruthy(value) || Accepts(value),
        };

    public static bool IsLine(JsonNode? value) =>
        value is null
        || (ValueParsers.GetText(value) is { Length: <= MaxLineLength } text && !text.Any(char.IsControl));

    private static bool IsBlank(JsonNode value) =>
        value.GetValueKind() == JsonValueKind.False || ValueParsers.GetText(value) == "";

    private static bool IsTextOrList(JsonNode value) =>
        value is JsonValue || (value is JsonArray list && list.All(item => item is null or JsonValue));
}
