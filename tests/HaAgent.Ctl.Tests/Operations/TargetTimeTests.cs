using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Operations;
using HaAgent.Model.Formats;

namespace HaAgent.Ctl.Tests.Operations;

public class TargetTimeTests
{
    [Theory]
    [InlineData("2026-07-01 09:30 Europe/Berlin", "2026-07-01 09:30:00+02:00")]
    [InlineData("2026-01-01T09:30:00 Europe/Berlin", "2026-01-01 09:30:00+01:00")]
    [InlineData("2026-01-01 09:30:00 UTC", "2026-01-01 09:30:00+00:00")]
    [InlineData("2026-01-01 09:30:00.123456-05", "2026-01-01 09:30:00.123456-05:00")]
    [InlineData("2026-01-01 09:30", "2026-01-01 09:30:00+09:00")]
    public void ResolvesTheZone(string text, string expected) =>
        Assert.Equal(
            expected,
            IsoTime.FormatWithSpace(TargetTime.Parse(text, TimeZoneInfo.FindSystemTimeZoneById("Asia/Tokyo")))
        );

    [Theory]
    [InlineData("2026-10-25 02:30 Europe/Berlin", "repeat or skip")]
    [InlineData("2026-03-29 02:30 Europe/Berlin", "repeat or skip")]
    [InlineData("2026-03-01 02:30 Europe/Berln", "is unknown")]
    [InlineData("2026-03-01 02:30+01 Europe/Berlin", "either an offset")]
    [InlineData("2026-07-01 02:30 CET", "such as")]
    [InlineData("03/01/2026", "such as")]
    public void RefusesAnAmbiguousTime(string text, string expected) =>
        Assert.Contains(
            expected,
            Assert.Throws<CtlException>(() => TargetTime.Parse(text, TimeZoneInfo.Utc)).Message,
            StringComparison.Ordinal
        );
}
