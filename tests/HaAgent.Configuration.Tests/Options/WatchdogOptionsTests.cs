using System.Text.Json.Nodes;
using HaAgent.Configuration.Yaml;
using HaAgent.Hosting.Guarding;

namespace HaAgent.Configuration.Tests.Options;

public class WatchdogOptionsTests
{
    [Theory]
    [InlineData("name: a"), InlineData("watchdog:"), InlineData("watchdog: {}"), InlineData("watchdog: {mode: auto}")]
    public void UsesPatroniDefaults(string yaml) =>
        Assert.Equal(
            new WatchdogOptions(WatchdogMode.Automatic, "/dev/watchdog", TimeSpan.FromSeconds(5), IsPipe: false),
            Read(yaml)
        );

    [Theory]
    [
        InlineData("off", WatchdogMode.Off),
        InlineData("disabled", WatchdogMode.Off),
        InlineData("sometimes", WatchdogMode.Off)
    ]
    [
        InlineData("Automatic", WatchdogMode.Automatic),
        InlineData("required", WatchdogMode.Required),
        InlineData("require", WatchdogMode.Required)
    ]
    internal void ParsesEveryModeName(string mode, WatchdogMode expected) =>
        Assert.Equal(expected, Read($"watchdog: {{mode: {mode}}}").Mode);

    [Fact]
    public void UsesHalfOfTtl_WhenMarginIsNegative()
    {
        Assert.Equal(TimeSpan.FromSeconds(12), Read("watchdog: {safety_margin: 12}").SafetyMargin);
        Assert.Null(Read("watchdog: {safety_margin: -1}").SafetyMargin);
    }

    private static WatchdogOptions Read(string yaml) => WatchdogOptions.Read((JsonObject)Yaml11.Parse(yaml, "test")!);
}
