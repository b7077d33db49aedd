using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Postgres.Parameters;

/// <summary>Parses and formats parameter values and their units.</summary>
internal static class ParameterValue
{
    private static readonly (string Unit, double Factor)[] ByteUnits =
    [
        ("TB", 1099511627776),
        ("GB", 1073741824),
        ("MB", 1048576),
        ("kB", 1024),
        ("B", 1),
    ];

    private static readonly (string Unit, double Factor)[] TimeUnits =
    [
        ("d", 86400),
        ("h", 3600),
        ("min", 60),
        ("s", 1),
        ("ms", 0.001),
        ("us", 0.000001),
    ];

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
            : ParseWithUnit(value.Trim(), row.Unit);
    }

    /// <summary>
    /// Formats a value of <c>pg_settings</c> with the largest unit that represents it exactly. For example,
    /// <c>16384</c> with the unit <c>8kB</c> becomes <c>128MB</c>.
    /// </summary>
    public static string FormatForDisplay(string setting, string? unit)
    {
        if (
            unit is null
            || !double.TryParse(setting, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            || number <= 0
        )
        {
            return setting;
        }

        foreach (var unitTable in (ReadOnlySpan<(string Unit, double Factor)[]>)[ByteUnits, TimeUnits])
        {
            if (GetUnitFactor(unit, unitTable) is not { } factor)
            {
                continue;
            }

            foreach (var (name, size) in unitTable)
            {
                var countInUnit = number * factor / size;
                if (countInUnit >= 1 && Math.Abs(countInUnit - Math.Round(countInUnit)) < 1e-9)
                {
                    return string.Create(CultureInfo.InvariantCulture, $"{Math.Round(countInUnit):0}{name}");
                }
            }
        }

        return setting;
    }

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

    private static double? ParseWithUnit(string value, string? unit)
    {
        var digits = value.TrimEnd([.. "BkMGTusmindh"]);
        var suffix = value[digits.Length..];
        if (unit is null || !double.TryParse(digits, NumberStyles.Float, CultureInfo.InvariantCulture, out var number))
        {
            return null;
        }

        foreach (var unitTable in (ReadOnlySpan<(string Unit, double Factor)[]>)[ByteUnits, TimeUnits])
        {
            if (GetUnitFactor(unit, unitTable) is { } baseFactor && GetUnitFactor(suffix, unitTable) is { } factor)
            {
                return number * factor / baseFactor;
            }
        }

        return null;
    }

    private static double? GetUnitFactor(string unit, (string Unit, double Factor)[] unitTable)
    {
        var multiplierText = new string([.. unit.TakeWhile(char.IsAsciiDigit)]);
        foreach (var (name, factor) in unitTable)
        {
            if (name == unit[multiplierText.Length..])
            {
                return factor
                    * (multiplierText.Length == 0 ? 1 : double.Parse(multiplierText, CultureInfo.InvariantCulture));
            }
        }

        return null;
    }
}
