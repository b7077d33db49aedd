using System.Text.Json.Nodes;
using HaAgent.Dcs.Consul.Options;
using HaAgent.Dcs.Consul.Services;

namespace HaAgent.Dcs.Tests.Consul;

public sealed class ConsulOptionsTests
{
    [Theory]
    [InlineData("""{"token": "t"}""", "http://127.0.0.1:8500/")]
    [InlineData("""{"host": "consul"}""", "http://consul:8500/")]
    [InlineData("""{"host": "[::1]:1", "scheme": "https"}""", "https://[::1]:1/")]
    [InlineData("""{"host": "consul:1", "port": 2}""", "http://consul:2/")]
    [InlineData("""{"url": "https://a", "host": "b", "port": 2, "scheme": "http"}""", "https://a:8500/")]
    [InlineData("""{"url": "http://a:80/v1/"}""", "http://a/")]
    public void ReadsAddress(string section, string expected) =>
        Assert.Equal(expected, Read(section).Address.ToString());

    [Fact]
    public void TextOmitsToken()
    {
        var options = Read("""{"token": "hunter2"}""");

        Assert.Equal("hunter2", options.Token?.Secret);
        Assert.DoesNotContain("hunter2", $"{options} {options.Token}", StringComparison.Ordinal);
    }

    [Fact]
    public void ReloadKeepsAddressAndDatacenter()
    {
        var reloaded = Read(
            """{"host": "b", "dc": "b", "token": "b", "consistency": "stale", "register_service": 1}"""
        );

        var options = Read("""{"host": "a", "dc": "a", "token": "a"}""").WithReloaded(reloaded);

        Assert.Equal(("a", "a"), (options.Address.Host, options.Datacenter));
        Assert.Equal(("b", ConsulConsistency.Stale), (options.Token?.Secret, options.Consistency));
        Assert.NotNull(options.Service);
    }

    [Theory]
    [InlineData("My_Cluster.1 a-b", "my-cluster-1-a-b")]
    [InlineData("a/ü", "au0047u0252")]
    public void ServiceNameIsValidInDns(string scope, string name) =>
        Assert.Equal(name, ServiceDefinition.GetName(scope));

    private static ConsulOptions Read(string section) =>
        ConsulOptions.Read(JsonNode.Parse(section)!.AsObject(), "demo", @namespace: null, "a");
}
