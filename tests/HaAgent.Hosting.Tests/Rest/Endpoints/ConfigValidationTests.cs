using HaAgent.Hosting.Rest.Http;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Shared.Agents;

namespace HaAgent.Hosting.Tests.Rest.Endpoints;

public class ConfigValidationTests
{
    private const string InvalidWorkMem = """{"postgresql":{"parameters":{"work_mem":"banana"}}}""";

    [Theory]
    [InlineData("PATCH", """{"ttl":99999999}""", "ttl = '99999999': must be")]
    [InlineData("PUT", """{"ttl":30,"postgresql":{"parameters":[]}}""", "postgresql.parameters = '(a list)'")]
    [InlineData("PATCH", InvalidWorkMem, "postgresql.parameters.work_mem = 'banana': must be a size.")]
    [InlineData("PATCH", """{"slots":{"cdc":{"plugin":null}}}""", "slots.cdc = '(a mapping)': must be")]
    [InlineData("PATCH", """{"loop_wait":"y"}""", "loop_wait = 'y': must be")]
    public async Task WritesNothing_WhenTheRequestTouchesAnInvalidSetting(string method, string body, string start)
    {
        await using var api = await StartAsync(new WorkMemCatalog());
        api.Dcs.SetConfig("""{"loop_wait":"x","slots":{"cdc":{"type":"logical","database":"d","plugin":"p"}}}""");

        var response = await api.SendBodyAsync(method, "/config", body);

        Assert.Equal((400, HttpReply.PlainText), (response.Code, response.Header("Content-Type")));
        Assert.StartsWith(start, response.Body, StringComparison.Ordinal);
        Assert.Empty(api.Dcs.Writes);
    }

    [Theory]
    [InlineData("""{"pause":true}""")]
    [InlineData("""{"ttl":null}""")]
    [InlineData("""{"postgresql":{"use_slots":false}}""")]
    public async Task Writes_WhenOnlyOtherSettingsAreInvalid(string patch)
    {
        await using var api = await StartAsync(catalog: null);
        api.Dcs.SetConfig("""{"ttl":1,"ttl":1e999,"x":"\ud800","postgresql":{"parameters":[]}}""");

        Assert.Equal(200, (await api.SendBodyAsync("PATCH", "/config", patch)).Code);
        Assert.Single(api.Dcs.Writes);
    }

    [Theory]
    [InlineData(true, InvalidWorkMem, 422)]
    [InlineData(true, """{"postgresql":{"parameters":{"work_mem":"1MB"}}}""", 200)]
    [InlineData(false, InvalidWorkMem, 503)]
    public async Task CheckConfigValidatesWithoutWriting(bool hasCatalog, string body, int code)
    {
        await using var api = await StartAsync(hasCatalog ? new WorkMemCatalog() : null);
        Assert.Equal(code, (await api.SendBodyAsync("POST", "/check-config", body)).Code);
        Assert.Empty(api.Dcs.Writes);
    }

    [Fact]
    public async Task ReportsEffectivePauseState_WhenStoredValueIsInvalid()
    {
        const string Stored = """{"pause":"maybe"}""";
        var node = NodeStatusBuilder.Primary(TestApiServer.Clock);
        var settings = CheckedConfig.Validate(DynamicDocument.Parse(Stored)!).ApplyTo(node.Settings, hasLastGood: true);
        await using var api = await TestApiServer.StartAsync(node with { Settings = settings with { Pause = true } });
        api.Dcs.SetConfig(Stored);

        Assert.Contains("\"pause\": true", (await api.SendAsync("GET", "/cluster")).Body, StringComparison.Ordinal);
        Assert.Matches(@"\nhaagent_invalid_settings\{.*\} 1\n", (await api.SendAsync("GET", "/metrics")).Body);
    }

    private static Task<TestApiServer> StartAsync(IParameterCatalog? catalog) =>
        TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock), catalog: catalog);
}
