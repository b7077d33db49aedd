using HaAgent.Hosting.Events;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Shared.Agents;
using HaAgent.Testing;

namespace HaAgent.Hosting.Tests.Rest.Endpoints;

public class RestPipelineTests
{
    [Theory]
    [InlineData("GET", "//primary", 200)]
    [InlineData("GET", "//", 200)]
    [InlineData("GET", "/primary/", 200)]
    [InlineData("GET", "/foo/primary", 200)]
    [InlineData("GET", "/leader/x", 200)]
    [InlineData("GET", "/healthz", 200)]
    [InlineData("GET", "/read-only/", 200)]
    [InlineData("GET", "/read-only-sync/", 503)]
    [InlineData("GET", "/Primary", 503)]
    [InlineData("GET", "/%70rimary", 503)]
    [InlineData("GET", "primary", 200)]
    [InlineData("OPTIONS", "*", 503)]
    [InlineData("GET", "http://10.0.0.1:8008/primary?x=y#z", 200)]
    [InlineData("GET", "/primary;v=1?lag=", 200)]
    [InlineData("GET", "/primary#anything", 200)]
    [InlineData("GET", "/foo", 503)]
    [InlineData("GET", "/switchover", 503)]
    [InlineData("GET", "/restart", 503)]
    [InlineData("HEAD", "/liveness", 503)]
    [InlineData("OPTIONS", "/patroni", 503)]
    [InlineData("HEAD", "/metrics", 503)]
    [InlineData("HEAD", "/config", 503)]
    [InlineData("GET", "/config/anything", 200)]
    [InlineData("GET", "//config", 200)]
    [InlineData("GET", "/patroni/x", 200)]
    [InlineData("GET", "/history", 200)]
    [InlineData("GET", "/failsafe", 502)]
    [InlineData("GET", "/openapi.json", 200)]
    [InlineData("GET", "/Patroni", 503)]
    [InlineData("POST", "/Reload", 501)]
    [InlineData("POST", "/primary/../reload", 501)]
    [InlineData("PUT", "/primary", 501)]
    [InlineData("POST", "/", 501)]
    [InlineData("BREW", "/coffee", 501)]
    [InlineData("PATCH", "/switchover", 501)]
    [InlineData("DELETE", "/config", 501)]
    public async Task RoutesLikePatroni(string method, string target, int expected)
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        Assert.Equal(expected, (await api.SendAsync(method, target)).Code);
    }

    [Theory]
    [InlineData("BREW", "/coffee")]
    [InlineData("POST", "/citus")]
    [InlineData("POST", "/mpp")]
    public async Task Returns501WithMessageThatCliExpects(string method, string target)
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        var response = await api.SendAsync(method, target);
        Assert.Equal(501, response.Code);
        Assert.Contains($"Unsupported method ('{method}')", response.Body, StringComparison.Ordinal);
        Assert.Contains("Server does not support this operation", response.Body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("POST", "/sigterm", 202, "shutdown scheduled")]
    [InlineData("POST", "/reload", 202, "reload scheduled")]
    [InlineData("DELETE", "/switchover", 404, "no switchover is scheduled")]
    public async Task RespondsToActionsWithPlainMessage(string method, string target, int code, string text)
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        var response = await api.SendAsync(method, target);
        Assert.Equal(
            (code, text, HttpReply.PlainText),
            (response.Code, response.Body, response.Header("Content-Type"))
        );
    }

    [Fact]
    public async Task ServesTheRoutesOfTheEventJournal()
    {
        using var directory = TempDirectory.Create("events");
        using var log = new CapturedLog();
        var site = new EventSite(NodeStatusBuilder.Self, "demo", directory.Path, directory.GetFilePath("events"));
        using var recorder = new EventRecorder(new(null, 1 << 20, []), site, null!, TestApiServer.Clock, log);
        await using var api = await TestApiServer.StartAsync(endpoints: _ => [new EventEndpoints(recorder)]);

        Assert.Equal(200, (await api.SendBodyAsync("POST", "/events/notes", """{"subject":"pause"}""")).Code);
        Assert.Contains("pause", (await api.SendAsync("GET", "/events/notes")).Body, StringComparison.Ordinal);
        Assert.Equal(200, (await api.SendAsync("GET", "/events?limit=1")).Code);
        Assert.Equal(400, (await api.SendAsync("GET", "/events?limit=x")).Code);
    }

    [Fact]
    public async Task UsesFirstDecodedValueOfEachQueryParameter()
    {
        var node = NodeStatusBuilder.Replica(TestApiServer.Clock).WithDatacenterTag("\"dc 1/ä\"");
        await using var api = await TestApiServer.StartAsync(node);
        Assert.Equal(200, (await api.SendAsync("GET", "/replica?tag_dc=dc+1%2F%C3%A4&tag_dc=other&tag_empty=")).Code);
        Assert.Equal(503, (await api.SendAsync("GET", "/replica?tag_dc=other&tag_dc=dc+1%2F%C3%A4")).Code);
    }
}
