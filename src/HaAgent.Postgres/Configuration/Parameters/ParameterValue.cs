using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Postgres.Configuration.Parameters;

/// <summary>Parses and formats parameter values and their units.</summary>
internal static class ParameterValue
{
    /// <summary>Formats a scalar or a list of scalars for <c>postgresql.conf</c>.</summary>
    public static string ToConfigText(JsonNode value) =>
        value.GetValueKind() switch
        {
            JsonValueKind.Array => string.Join(", ", value.AsArray().Select(ValueParsers.GetText)),
            JsonValueKind.True => "on",
            JsonValueKind.False => "off",
            _ => ValueParsers.GetText(value) ?? "",
        };

    /// <summary>
    /// Returns the value in the parameter's base unit, or null if the value is not a number or has an incompatible
    /// unit.
    /// </summary>
    public static double? ParseNumber(string value, ParameterRow row)
    {
        if (row.Type == "integer")
        {
            return ValueParsers.ParseInteger(value, row.Unit);
        }

        return
            double.TryParse(value.Trim(), NumberStyles.Float, CultureInfo.InvariantCulture, out var plain)
            && double.IsFinite(plain)
            ? plain
            : ValueParsers.ParseReal(value, row.Unit);
    }

    /// <summary>
    /// Formats a value of <c>pg_settings</c> with the largest unit that represents it exactly. For example,
    /// <c>16384</c> with the unit <c>8kB</c> becomes <c>128MB</c>.
    /// </summary>
    public static string FormatForDisplay(string setting, string? unit) =>
        unit is not null && double.TryParse(setting, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            ? Units.Format(number, unit) ?? setting
            : setting;

    /// <summary>
    /// Normalizes a value from a configuration file: <c>20480kB</c> becomes <c>20MB</c>, and <c>true</c> becomes
    /// <c>on</c>.
    /// </summary>
    public static string FormatForDisplay(string value, ParameterRow row) =>
        row.Type switch
        {
            "bool" => ValueParsers.ParseBool(value) switch
            {
                true => "on",
                false => "off",
                null => value,
            },
            "integer" or "real" when ParseNumber(value, row) is { } number => FormatForDisplay(
                number.ToString("R", CultureInfo.InvariantCulture),
                row.Unit
            ),
            _ => value,
        };
}
