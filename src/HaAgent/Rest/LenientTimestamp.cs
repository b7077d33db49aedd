using System.Globalization;
using System.Text.RegularExpressions;
using HaAgent.Core.Settings;

namespace HaAgent.Rest;

/// <summary>The result of parsing the time of a scheduled restart or switchover.</summary>
internal enum TimestampReading
{
    Unparsable,
    WithoutZone,

    /// <summary>Outside of <see cref="ScheduleRange"/>.</summary>
    OutOfRange,
    Understood,
}

/// <summary>
/// Parses timestamps as operators type them: ISO 8601 with <c>T</c> or a space and with short offsets, and RFC 2822.
/// </summary>
internal static partial class LenientTimestamp
{
    private const int MaxOffsetMinutes = 14 * 60;

    public static TimestampReading TryParse(string text, out DateTimeOffset at)
    {
        at = default;
        var iso = Iso().Match(text.Trim());
        if (!iso.Success)
        {
            return TryParseRfc2822(text, out at) ? Bounded(at) : TimestampReading.Unparsable;
        }

        if (
            !DateTime.TryParse(
                $"{iso.Groups["date"].Value}T{Time(iso)}",
                CultureInfo.InvariantCulture,
                DateTimeStyles.None,
                out var local
            )
        )
        {
            return TimestampReading.Unparsable;
        }

        if (!iso.Groups["zone"].Success)
        {
            return TimestampReading.WithoutZone;
        }

        if (Offset(iso.Groups["zone"].Value) is not { } offset)
        {
            return TimestampReading.Unparsable;
        }

        // In the first and the last year, the offset can move the time out of the range of the type.
        if (local.Year is 1 or 9999)
        {
            return TimestampReading.OutOfRange;
        }

        at = new DateTimeOffset(DateTime.SpecifyKind(local, DateTimeKind.Unspecified), offset);
        return Bounded(at);
    }

    private static TimestampReading Bounded(DateTimeOffset at) =>
        ScheduleRange.Contains(at) ? TimestampReading.Understood : TimestampReading.OutOfRange;

    private static string Time(Match iso)
    {
        var seconds = iso.Groups["second"].Success ? iso.Groups["second"].Value : "00";
        var fraction = iso.Groups["fraction"].Success ? "." + iso.Groups["fraction"].Value : "";
        return $"{iso.Groups["hour"].Value}:{iso.Groups["minute"].Value}:{seconds}{fraction}";
    }

    private static TimeSpan? Offset(string zone)
    {
        if (zone is "Z" or "z" or "UTC" or "GMT")
        {
            return TimeSpan.Zero;
        }

        var digits = zone[1..].Replace(":", "", StringComparison.Ordinal).PadRight(4, '0');
        var minutes =
            (int.Parse(digits[..2], CultureInfo.InvariantCulture) * 60)
            + int.Parse(digits[2..], CultureInfo.InvariantCulture);
        var signedMinutes = zone[0] == '-' ? -minutes : minutes;
        return minutes > MaxOffsetMinutes ? null : TimeSpan.FromMinutes(signedMinutes);
    }

    private static bool TryParseRfc2822(string text, out DateTimeOffset at) =>
        DateTimeOffset.TryParseExact(
            Rfc2822Offset().Replace(text.Trim(), "$1:$2").Replace("GMT", "+00:00", StringComparison.Ordinal),
            ["ddd, d MMM yyyy HH:mm:ss zzz", "d MMM yyyy HH:mm:ss zzz"],
            CultureInfo.InvariantCulture,
            DateTimeStyles.AllowWhiteSpaces,
            out at
        );

    [GeneratedRegex(
        @"^(?<date>\d{4}-\d{2}-\d{2})[T ](?<hour>\d{2}):(?<minute>\d{2})(:(?<second>\d{2})([.,](?<fraction>\d{1,7})\d*)?)?"
            + @"\s*(?<zone>Z|z|UTC|GMT|[+-][0-9]{2}(:?[0-9]{2})?)?$",
        RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture
    )]
    private static partial Regex Iso();

    [GeneratedRegex(@"([+-]\d{2})(\d{2})$", RegexOptions.CultureInvariant)]
    private static partial Regex Rfc2822Offset();
}
