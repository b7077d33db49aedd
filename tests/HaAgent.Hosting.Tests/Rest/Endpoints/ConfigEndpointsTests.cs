using HaAgent.Model.Cluster;
using HaAgent.Shared.Agents;

namespace HaAgent.Hosting.Tests.Rest.Endpoints;

public class ConfigEndpointsTests
{
    private const string Stored =
        "{\"ttl\":30,\"loop_wait\":10,\"postgresql\":{\"use_slots\":true,\"parameters\":{\"a\":1,\"b\":2}},\"ümlaut\":1.50}";

    [Fact]
    public async Task GetReturnsStoredDocument()
    {
        await using var api = await StartAsync();
        Assert.Equal(
            "{\"ttl\": 30, \"loop_wait\": 10, \"postgresql\": {\"use_slots\": true, \"parameters\": {\"a\": 1, \"b\": 2}}, \"\\u00fcmlaut\": 1.50}",
            (await api.SendAsync("GET", "/config")).Body
        );
        api.Dcs.Cluster = api.Dcs.Cluster with { Config = null };
        Assert.Equal(502, (await api.SendAsync("GET", "/config")).Code);
        api.PublishedStatus.Publish(NodeStatusBuilder.Primary(TestApiServer.Clock) with { Cluster = null });
        api.Dcs.IsUnreachable = true;
        Assert.Equal(503, (await api.SendAsync("GET", "/config")).Code);
    }

    [Fact]
    public async Task PatchMergesAndWritesWithCompareAndSet()
    {
        await using var api = await StartAsync();
        var version = api.Dcs.Cluster.Config!.Version;
        var response = await api.SendBodyAsync(
            "PATCH",
            "/config",
            "{\"loop_wait\": null, \"postgresql\": {\"parameters\": {\"a\": null, \"c\": [1]}}, \"pause\": true, \"new\": {\"x\": null}}"
        );
        Assert.Equal(200, response.Code);
        Assert.Equal(
            "{\"ttl\": 30, \"postgresql\": {\"use_slots\": true, \"parameters\": {\"b\": 2, \"c\": [1]}}, \"\\u00fcmlaut\": 1.50, \"pause\": true, \"new\": {\"x\": null}}",
            response.Body
        );
        var write = Assert.Single(api.Dcs.Writes);
        Assert.Equal(
            (
                DcsRecord.Config,
                "{\"ttl\":30,\"postgresql\":{\"use_slots\":true,\"parameters\":{\"b\":2,\"c\":[1]}},\"\\u00fcmlaut\":1.50,\"pause\":true,\"new\":{\"x\":null}}",
                version
            ),
            (write.Record, write.Value, write.Expected)
        );
    }

    /// <summary>
    /// The members would treat an empty document as data loss in the DCS, and would restore the old settings.
    /// </summary>
    [Fact]
    public async Task PatchKeepsDocumentNonEmpty_WhenLastSettingIsRemoved()
    {
        await using var api = await StartAsync();
        api.Dcs.Cluster = api.Dcs.Cluster with { Config = new("{\"standby_cluster\":{\"host\":\"h\"}}", new(7)) };
        Assert.Equal(
            "{\"pause\": false}",
            (await api.SendBodyAsync("PATCH", "/config", "{\"standby_cluster\": null}")).Body
        );
        Assert.Equal("{\"pause\":false}", Assert.Single(api.Dcs.Writes).Value);
    }

    [Theory]
    [InlineData("{\"ttl\": \"30\"}")]
    [InlineData("{\"absent\": null}")]
    [InlineData("{\"postgresql\": {\"use_slots\": \"True\"}}")]
    public async Task PatchWritesNothing_WhenNothingChanges(string patch)
    {
        await using var api = await StartAsync();
        Assert.Equal(200, (await api.SendBodyAsync("PATCH", "/config", patch)).Code);
        Assert.Empty(api.Dcs.Writes);
    }

    [Fact]
    public async Task ReturnsError_WhenWriteConflictsOrDcsIsUnavailable()
    {
        await using var api = await StartAsync();
        api.Dcs.HasWriteConflict = true;
        Assert.Equal(409, (await api.SendBodyAsync("PATCH", "/config", "{\"ttl\": 40}")).Code);
        Assert.Equal(502, (await api.SendBodyAsync("PUT", "/config", "{\"ttl\": 40}")).Code);
        api.Dcs.TimesOutWrites = true;
        Assert.Equal(503, (await api.SendBodyAsync("PATCH", "/config", "{\"ttl\": 40}")).Code);
        api.Dcs.IsUnreachable = true;
        var unavailable = await api.SendBodyAsync("PATCH", "/config", "{\"ttl\": 40}");
        Assert.Equal((503, "The DCS did not respond within 10 seconds"), (unavailable.Code, unavailable.Body));
    }

    [Fact]
    public async Task PutReplacesDocumentUnconditionally()
    {
        await using var api = await StartAsync();
        var response = await api.SendBodyAsync("PUT", "/config", "{\"ttl\":20}");
        Assert.Equal((200, "{\"ttl\": 20}"), (response.Code, response.Body));
        Assert.Equal((DcsRecord.Config, "{\"ttl\":20}", null), Assert.Single(api.Dcs.Writes));
        await api.SendBodyAsync("PUT", "/config", "{ \"ttl\" : 20 }");
        Assert.Single(api.Dcs.Writes);
    }

    [Theory]
    [InlineData("PATCH", "/config")]
    [InlineData("PUT", "/config")]
    [InlineData("POST", "/switchover")]
    [InlineData("POST", "/failover")]
    public async Task RejectsBody_WhenMissingEmptyMalformedOrTooLarge(string method, string target)
    {
        await using var api = await StartAsync();
        Assert.Equal(411, (await api.SendAsync(method, target)).Code);
        foreach (var body in (string[])["", "{", "[]", "5", "\"a\"", "{}", "{\"a\":1,\"a\":2}", "{\"a\":\"\u00ff"])
        {
            Assert.Equal(400, (await api.SendBodyAsync(method, target, body)).Code);
        }

        Assert.Equal(
            400,
            (await api.SendRawAsync($"{method} {target} HTTP/1.0\r\nContent-Length: 3\r\n\r\n\u00ff\u00fe\u00fd")).Code
        );
        Assert.Equal(
            413,
            (await api.SendRawAsync($"{method} {target} HTTP/1.0\r\nContent-Length: 99999999\r\n\r\n{{")).Code
        );
        Assert.Empty(api.Dcs.Writes);
    }

    [Fact]
    public async Task Sends100Continue_WhenClientExpectsIt()
    {
        await using var api = await StartAsync();
        using var socket = await api.ConnectAsync();
        var head = "PUT /config HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 10\r\nConnection: close\r\n\r\n"u8;
        await socket.SendAsync(head.ToArray());
        var buffer = new byte[25];
        await socket.ReceiveAsync(buffer, TestContext.Current.CancellationToken);
        Assert.Equal("HTTP/1.1 100 Continue\r\n\r\n", System.Text.Encoding.ASCII.GetString(buffer));
        await socket.SendAsync("{\"ttl\":22}"u8.ToArray());
        Assert.Equal("{\"ttl\": 22}", (await TestApiServer.ReadToEndAsync(socket)).Body);
    }

    private static async Task<TestApiServer> StartAsync()
    {
        var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        api.Dcs.SetConfig(Stored);
        return api;
    }
}
