using System.Globalization;
using System.Text.RegularExpressions;

namespace HaAgent.Hosting.Logging;

/// <summary>Formats the timestamp of a log line in local time.</summary>
internal static partial class LogTime
{
    /// <param name="format">A strftime format; null gives <c>2026-01-31 12:00:00,123</c>.</param>
    public static string Render(DateTimeOffset timestamp, string? format)
    {
        var local = timestamp.ToLocalTime();
        return format is null
            ? local.ToString("yyyy-MM-dd HH:mm:ss,fff", CultureInfo.InvariantCulture)
            : Strftime(local, format);
    }

    private static string Strftime(DateTimeOffset timestamp, string format) =>
        Directive().Replace(format, match => FormatDirective(timestamp, match.Value[1]));

    private static string FormatDirective(DateTimeOffset timestamp, char directive)
    {
        var pattern = directive switch
        {
            'Y' => "yyyy",
            'y' => "yy",
            'm' => "MM",
            'd' => "dd",
            'H' => "HH",
            'I' => "hh",
            'M' => "mm",
            'S' => "ss",
            'f' => "ffffff",
            'p' => "tt",
            'a' => "ddd",
            'A' => "dddd",
            'b' => "MMM",
            'B' => "MMMM",
            'F' => "yyyy-MM-dd",
            'D' or 'x' => "MM/dd/yy",
            'R' => "HH:mm",
            'T' or 'X' => "HH:mm:ss",

            _ => null,
        };
        return directive switch
        {
            '%' => "%",
            'z' => timestamp.ToString("zzz", CultureInfo.InvariantCulture).Replace(":", "", StringComparison.Ordinal),
            'Z' => TimeZoneInfo.Local.StandardName,
            'j' => timestamp.DayOfYear.ToString("D3", CultureInfo.InvariantCulture),
            's' => timestamp.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture),
            _ when pattern is not null => timestamp.ToString(pattern, CultureInfo.InvariantCulture),
            _ => "%" + directive,
        };
    }

    [GeneratedRegex("%.", RegexOptions.Singleline)]
    private static partial Regex Directive();
}
