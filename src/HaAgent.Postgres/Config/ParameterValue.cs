using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Core.Settings;

namespace HaAgent.Postgres.Config;

/// <summary>Values of parameters with their units.</summary>
internal static class ParameterValue
{
    private static readonly (string Unit, double Factor)[] Bytes =
    [
        ("TB", 1099511627776),
        ("GB", 1073741824),
        ("MB", 1048576),
        ("kB", 1024),
        ("B", 1),
    ];

    private static readonly (string Unit, double Factor)[] Seconds =
    [
        ("d", 86400),
        ("h", 3600),
        ("min", 60),
        ("s", 1),
        ("ms", 0.001),
        ("us", 0.000001),
    ];

    /// <summary>A scalar or a list of scalars as it is written to <c>postgresql.conf</c>.</summary>
    public static string Text(JsonNode value) =>
        value.GetValueKind() switch
        {
            JsonValueKind.Array => string.Join(", ", value.AsArray().Select(ValueParsers.Text)),
            JsonValueKind.True => "on",
            JsonValueKind.False => "off",
            _ => ValueParsers.Text(value) ?? "",
        };

    /// <summary>In the parameter's base unit; null when it is no number, or has a unit that does not fit.</summary>
    public static double? Number(string value, ParameterRow row)
    {
        if (row.Type == "integer")
        {
            return ValueParsers.Integer(value, row.Unit);
        }

        return
            double.TryParse(value.Trim(), NumberStyles.Float, CultureInfo.InvariantCulture, out var plain)
            && double.IsFinite(plain)
            ? plain
            : WithUnit(value.Trim(), row.Unit);
    }

    /// <summary>
    /// The form for people: the largest unit that writes the number exactly. <c>16384</c> of <c>8kB</c> is
    /// <c>128MB</c>.
    /// </summary>
    public static string ForPeople(string setting, string? unit)
    {
        if (
            unit is null
            || !double.TryParse(setting, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            || number <= 0
        )
        {
            return setting;
        }

        foreach (var family in (ReadOnlySpan<(string Unit, double Factor)[]>)[Bytes, Seconds])
        {
            if (BaseFactor(unit, family) is not { } factor)
            {
                continue;
            }

            foreach (var (name, size) in family)
            {
                var units = number * factor / size;
                if (units >= 1 && Math.Abs(units - Math.Round(units)) < 1e-9)
                {
                    return string.Create(CultureInfo.InvariantCulture, $"{Math.Round(units):0}{name}");
                }
            }
        }

        return setting;
    }

    /// <summary>Likewise, of a value as somebody wrote it: <c>20480kB</c> is <c>20MB</c>, and <c>true</c> is <c>on</c>.</summary>
    public static string ForPeople(string value, ParameterRow row) =>
        row.Type switch
        {
            "bool" => ValueParsers.Bool(value) switch
            {
                true => "on",
                false => "off",
                null => value,
            },
            "integer" or "real" when Number(value, row) is { } number => ForPeople(
                number.ToString("R", CultureInfo.InvariantCulture),
                row.Unit
            ),
            _ => value,
        };

    private static double? WithUnit(string value, string? unit)
    {
        var digits = value.TrimEnd([.. "BkMGTusmindh"]);
        var suffix = value[digits.Length..];
        if (unit is null || !double.TryParse(digits, NumberStyles.Float, CultureInfo.InvariantCulture, out var number))
        {
            return null;
        }

        foreach (var family in (ReadOnlySpan<(string Unit, double Factor)[]>)[Bytes, Seconds])
        {
            if (BaseFactor(unit, family) is { } baseFactor && BaseFactor(suffix, family) is { } factor)
            {
                return number * factor / baseFactor;
            }
        }

        return null;
    }

    private static double? BaseFactor(string unit, (string Unit, double Factor)[] family)
    {
        var multiple = new string([.. unit.TakeWhile(char.IsAsciiDigit)]);
        foreach (var (name, factor) in family)
        {
            if (name == unit[multiple.Length..])
            {
                return factor * (multiple.Length == 0 ? 1 : double.Parse(multiple, CultureInfo.InvariantCulture));
            }
        }

        return null;
    }
}
