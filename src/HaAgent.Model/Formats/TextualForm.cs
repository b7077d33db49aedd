using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace HaAgent.Model.Formats;

/// <summary>
/// Formats values as Python's <c>str()</c> does. Patroni compares this text to detect changes, so <c>5</c> equals
/// <c>"5"</c>, and <c>true</c> equals <c>"True"</c>.
/// </summary>
public static class TextualForm
{
    public static bool AreEqual(JsonNode? a, JsonNode? b) => Format(a) == Format(b);

    /// <summary>
    /// Compares mappings recursively, in any key order. Values that are not mappings are compared by their text.
    /// </summary>
    public static bool AreDeepEqual(JsonObject a, JsonObject b) =>
        a.Count == b.Count
        && a.All(pair =>
            b.TryGetPropertyValue(pair.Key, out var other)
            && (
                pair.Value is JsonObject mapA && other is JsonObject mapB
                    ? AreDeepEqual(mapA, mapB)
                    : pair.Value is null == other is null && AreEqual(pair.Value, other)
            )
        );

    /// <summary>
    /// Formats a value. A top-level string is not quoted. Strings inside lists and mappings are quoted, so <c>[5]</c>
    /// differs from <c>["5"]</c>.
    /// </summary>
    public static string Format(JsonNode? node) =>
        node is JsonValue value && value.GetValueKind() == JsonValueKind.String
            ? value.GetValue<string>()
            : FormatNested(node);

    /// <summary>
    /// Formats a float as the shortest text that round-trips, always with a fraction or an exponent: <c>1.0</c>,
    /// <c>1e+20</c>.
    /// </summary>
    public static string FormatReal(double value)
    {
        if (double.IsNaN(value))
        {
            return "nan";
        }

        if (double.IsInfinity(value))
        {
            return value > 0 ? "inf" : "-inf";
        }

        // 17 significant digits always round-trip. Use the fewest digits that do.
        var shortest = value.ToString("E16", CultureInfo.InvariantCulture);
        for (var digits = 0; digits < 17; digits++)
        {
            var candidate = value.ToString(
                "E" + digits.ToString(CultureInfo.InvariantCulture),
                CultureInfo.InvariantCulture
            );
            if (double.Parse(candidate, CultureInfo.InvariantCulture).Equals(value))
            {
                shortest = candidate;
                break;
            }
        }

        return ToPythonNotation(shortest);
    }

    private static string ToPythonNotation(string scientific)
    {
        var e = scientific.IndexOf('E', StringComparison.Ordinal);
        var exponent = int.Parse(scientific.AsSpan(e + 1), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
        var negative = scientific[0] == '-';
        var digits = scientific[(negative ? 1 : 0)..e].Replace(".", "", StringComparison.Ordinal);
        var sign = negative ? "-" : "";
        if (exponent is < -4 or >= 16)
        {
            var fraction = digits.Length > 1 ? "." + digits[1..] : "";
            return FormattableString.Invariant(
                $"{sign}{digits[0]}{fraction}e{(exponent < 0 ? '-' : '+')}{Math.Abs(exponent):00}"
            );
        }

        if (exponent < 0)
        {
            return sign + "0." + new string('0', -exponent - 1) + digits;
        }

        return digits.Length <= exponent + 1
            ? sign + digits.PadRight(exponent + 1, '0') + ".0"
            : sign + digits[..(exponent + 1)] + "." + digits[(exponent + 1)..];
    }

    private static string FormatNested(JsonNode? node) =>
        node switch
        {
            null => "None",
            JsonArray array => "[" + string.Join(", ", array.Select(FormatNested)) + "]",
            JsonObject map => "{"
                + string.Join(", ", map.Select(pair => Quote(pair.Key) + ": " + FormatNested(pair.Value)))
                + "}",
            _ => FormatScalar(node),
        };

    private static string FormatScalar(JsonNode node) =>
        node.GetValueKind() switch
        {
            JsonValueKind.String => Quote(node.GetValue<string>()),
            JsonValueKind.True => "True",
            JsonValueKind.False => "False",
            JsonValueKind.Null => "None",
            _ => FormatNumber(node.ToJsonString()),
        };

    private static string FormatNumber(string json) =>
        json.AsSpan().IndexOfAny('.', 'e', 'E') >= 0
        && double.TryParse(json, NumberStyles.Float, CultureInfo.InvariantCulture, out var real)
            ? FormatReal(real)
            : json;

    private static string Quote(string text)
    {
        var quote =
            text.Contains('\'', StringComparison.Ordinal) && !text.Contains('"', StringComparison.Ordinal) ? '"' : '\'';
        var quoted = new StringBuilder().Append(quote);
        foreach (var c in text)
        {
            _ = c switch
            {
                '\\' => quoted.Append(@"\\"),
                '\n' => quoted.Append(@"\n"),
                '\r' => quoted.Append(@"\r"),
                '\t' => quoted.Append(@"\t"),
                _ when c == quote => quoted.Append('\\').Append(c),
                _ => quoted.Append(c),
            };
        }

        return quoted.Append(quote).ToString();
    }
}
