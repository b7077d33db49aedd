using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Yaml;

namespace HaAgent.Configuration.Tests.Options;

public class BootstrapOptionsTests
{
    [Fact]
    public void ReportsWhetherNodeMayBootstrap()
    {
        Assert.Equal((false, "{}"), Read("name: a"));
        Assert.Equal((true, "{}"), Read("bootstrap: {}"));
        Assert.Equal((true, """{"ttl":30}"""), Read("bootstrap: {dcs: {ttl: 30}}"));

        static (bool, string) Read(string yaml)
        {
            var options = BootstrapOptions.Read((JsonObject)Yaml11.Parse(yaml, "test")!);
            return (options.IsPresent, options.Dcs.ToJsonString());
        }
    }
}
