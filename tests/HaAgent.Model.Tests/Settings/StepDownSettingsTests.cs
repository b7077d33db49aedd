using System.Text.Json.Nodes;
using HaAgent.Model.Settings;

namespace HaAgent.Model.Tests.Settings;

public class StepDownSettingsTests
{
    [Theory]
    [InlineData("{}", true, 30, 300)]
    [InlineData("""{"unwritable_timeout":"1min","min_failover_interval":0}""", true, 60, 0)]
    [InlineData("""{"unwritable_timeout":"off","min_failover_interval":"1h"}""", false, 30, 3600)]
    [InlineData("""{"unwritable_timeout":false}""", false, 30, 300)]
    public void ReadsSection(string section, bool isEnabled, int timeout, int interval)
    {
        var settings = StepDownSettings.Read(new JsonObject { ["haagent"] = JsonNode.Parse(section) });

        Assert.Equal(isEnabled, settings.IsEnabled);
        Assert.Equal(timeout, settings.GetTimeout(ttl: TimeSpan.FromSeconds(30)).TotalSeconds);
        Assert.Equal(interval, settings.MinInterval.TotalSeconds);
    }
}
