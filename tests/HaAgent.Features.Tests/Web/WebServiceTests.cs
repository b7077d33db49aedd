using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Yaml;
using HaAgent.Features.Web;
using HaAgent.Features.Web.Access;
using HaAgent.Model.Settings;
using HaAgent.Shared.Agents;
using HaAgent.Testing;
using Microsoft.Extensions.Logging;

namespace HaAgent.Features.Tests.Web;

[Quick]
public class WebServiceTests
{
    [Theory]
    [InlineData("true", "haagent.web")]
    [InlineData("{listen: 8080}", "haagent.web.listen")]
    [InlineData("{listen: 'host:0'}", "haagent.web.listen")]
    [InlineData("{listen: [a]}", "haagent.web.listen")]
    [InlineData("{listen: 'host:8008'}", "haagent.web.listen")]
    [InlineData("{listen: 'host:5432'}", "haagent.web.listen")]
    [InlineData("{allowed_hosts: [a, 'https://b']}", "haagent.web.allowed_hosts")]
    [InlineData("{listen: 'host:80', read_only: maybe}", "haagent.web.read_only")]
    public void RejectsInvalidSetting(string web, string setting)
    {
        var yaml = $"{{restapi: {{listen: '*:8008'}}, postgresql: {{listen: db}}, haagent: {{web: {web}}}}}";
        var root = (JsonObject)Yaml11.Parse(yaml, "test")!;

        Assert.Equal(setting, Assert.Throws<ConfigurationException>(() => WebOptions.Read(root)).Setting);
    }

    [Fact]
    public async Task WaitsForItsPort_AndReleasesItWhenTurnedOff()
    {
        await using var page = await TestWebPage.PrepareAsync();
        using (var other = new TcpListener(IPAddress.Loopback, page.Port))
        {
            other.Start();
            page.Apply(new WebOptions { Listen = ("127.0.0.1", page.Port) });
            await page.WaitForLogAsync(LogLevel.Error, "haagent.web.listen");
        }

        await page.WaitForLogAsync(LogLevel.Information, $"The web page is at http://127.0.0.1:{page.Port}/");
        page.Apply(new WebOptions());

        await Eventually.HoldsAsync(
            "the port is free",
            TestWebPage.Timeout,
            () => Ports.IsFree(page.Port),
            TestContext.Current.CancellationToken
        );
        Assert.Empty(page.Log.Exceptions);
    }

    [Fact]
    public async Task ShowsLastKnownRoles_WhenDcsIsUnavailable()
    {
        await using var page = await TestWebPage.StartAsync(SecuredApi.Password);
        await page.WaitForSnapshotAsync("the leader", cluster => (string?)cluster["why"]!["leader"] == "n1");

        page.Rest.Dcs.IsUnreachable = true;

        var snapshot = await page.WaitForSnapshotAsync("the outage", cluster => !(bool)cluster["is_dcs_available"]!);
        Assert.Null(snapshot["why"]!["leader"]);
        Assert.Equal("leader", (string?)snapshot["members"]![0]!["role"]);
        Assert.False((bool)(await page.GetJsonAsync("/api/actions/pause"))["result"]!["would_succeed"]!);
        Assert.Equal(503, (await page.PostAsync("pause", """{"leader": "n1"}""", SecuredApi.PasswordHeader)).Code);
    }

    [Fact]
    public async Task LimitsConnections()
    {
        await using var page = await TestWebPage.StartAsync();
        var clients = Enumerable.Range(0, WebService.MaxConnections + 1).Select(_ => new TcpClient()).ToList();
        try
        {
            clients.ForEach(client => client.Connect(IPAddress.Loopback, page.Port));

            await page.WaitForLogAsync(LogLevel.Warning, "The web page is at its limit");
        }
        finally
        {
            clients.ForEach(client => client.Dispose());
        }
    }
}
