using System.Text.Json;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Dcs.Records;

/// <summary>What a field of a record must hold if it is present and not null.</summary>
/// <param name="Expected">Completes the sentence "NAME is not ...".</param>
internal sealed record FieldRule(string Name, string Expected, Func<JsonElement, bool> Accepts)
{
    /// <summary>A member name, a state or a similar word. It may be empty.</summary>
    public static FieldRule ShortText(string name) =>
        Text(name, $"printable text of at most {PrintableText.MaxNameLength} characters", PrintableText.IsName);

    /// <summary>A scalar whose text passes a test.</summary>
    public static FieldRule Text(string name, string expected, Func<string, bool> accepts) =>
        new(name, expected, field =>
            field.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array)
            && (TolerantJson.Text(field) is not { } text || accepts(text))
        );

    public static FieldRule Lsn(string name) => Integer(name, long.MaxValue);

    public static FieldRule TimelineId(string name) => Integer(name, Timeline.Limit);

    public static FieldRule Integer(string name, long maximum) =>
        new(name, FormattableString.Invariant($"a number from 0 to {maximum}"), field =>
            TolerantJson.Integer(field) is { } value && value >= 0 && value <= maximum
        );

    /// <summary>The first rule that the record breaks, as a phrase; null if it breaks none.</summary>
    public static string? Check(JsonElement record, params ReadOnlySpan<FieldRule> rules)
    {
        foreach (var rule in rules)
        {
            if (record.Field(rule.Name) is { } field && !rule.Accepts(field))
            {
                return $"{rule.Name} is not {rule.Expected}";
            }
        }

        return null;
    }
}
