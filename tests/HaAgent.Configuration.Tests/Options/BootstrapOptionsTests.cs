using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Yaml;

namespace HaAgent.Configuration.Tests.Options;

public class BootstrapOptionsTests
{
    [Theory]
    [InlineData("name: a", "{}")]
    [InlineData("bootstrap: {}", "{}")]
    [InlineData("bootstrap: {dcs: {ttl: 30}}", """{"ttl":30}""")]
    public void ReadsTheInitialConfiguration(string yaml, string expected) =>
        Assert.Equal(expected, BootstrapOptions.Read((JsonObject)Yaml11.Parse(yaml, "test")!).Dcs.ToJsonString());
}
