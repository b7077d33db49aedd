using HaAgent.Core.Settings;
using HaAgent.Tests.Given;

namespace HaAgent.Tests.Rest;

public class ConfigValidationTests
{
    private const string Banana = """{"postgresql":{"parameters":{"work_mem":"banana"}}}""";

    [Theory]
    [InlineData("PATCH", """{"ttl":99999999}""", "ttl = '99999999': must be")]
    [InlineData("PUT", """{"ttl":30,"postgresql":{"parameters":[]}}""", "postgresql.parameters = '(a list)'")]
    [InlineData("PATCH", Banana, "postgresql.parameters.work_mem = 'banana': must be a size.")]
    [InlineData("PATCH", """{"slots":{"cdc":{"plugin":null}}}""", "slots.cdc = '(a mapping)': must be")]
    [InlineData("PATCH", """{"loop_wait":"x"}""", "loop_wait = 'x': must be")]
    public async Task WritesNothing_WhenTheRequestTouchesAnInvalidSetting(string method, string body, string start)
    {
        await using var api = await StartAsync(new WorkMemCatalog());
        api.Store.HoldConfig("""{"loop_wait":"x","slots":{"cdc":{"type":"logical","database":"d","plugin":"p"}}}""");

        var answer = await api.SendBodyAsync(method, "/config", body);

        Assert.Equal((400, "text/plain"), (answer.Code, answer.Header("Content-Type")));
        Assert.StartsWith(start, answer.Body, StringComparison.Ordinal);
        Assert.Empty(api.Store.Writes);
    }

    [Theory]
    [InlineData("""{"pause":true}""")]
    [InlineData("""{"ttl":null}""")]
    [InlineData("""{"postgresql":{"use_slots":false}}""")]
    public async Task Writes_WhenOnlyOtherSettingsAreInvalid(string patch)
    {
        await using var api = await StartAsync(catalog: null);
        api.Store.HoldConfig("""{"ttl":1,"ttl":1e999,"x":"\ud800","postgresql":{"parameters":[]}}""");

        Assert.Equal(200, (await api.SendBodyAsync("PATCH", "/config", patch)).Code);
        Assert.Single(api.Store.Writes);
    }

    [Theory]
    [InlineData(true, Banana, 422)]
    [InlineData(true, """{"postgresql":{"parameters":{"work_mem":"1MB"}}}""", 200)]
    [InlineData(false, Banana, 503)]
    public async Task ChecksWithoutWriting(bool hasCatalog, string body, int code)
    {
        await using var api = await StartAsync(hasCatalog ? new WorkMemCatalog() : null);
        Assert.Equal(code, (await api.SendBodyAsync("POST", "/check-config", body)).Code);
        Assert.Empty(api.Store.Writes);
    }

    [Fact]
    public async Task ReportsTheModeInForce_WhenTheStoredOneIsInvalid()
    {
        const string Stored = """{"pause":"maybe"}""";
        var node = Nodes.Primary(RunningApi.Clock);
        var settings = CheckedConfig.Of(DynamicDocument.Parse(Stored)!).Annotate(node.Settings, hasLastGood: true);
        await using var api = await RunningApi.StartAsync(node with { Settings = settings with { Pause = true } });
        api.Store.HoldConfig(Stored);

        Assert.Contains("\"pause\": true", (await api.AskAsync("GET", "/cluster")).Body, StringComparison.Ordinal);
        Assert.Matches(@"\nhaagent_invalid_settings\{.*\} 1\n", (await api.AskAsync("GET", "/metrics")).Body);
    }

    private static Task<RunningApi> StartAsync(IParameterCatalog? catalog) =>
        RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock), catalog: catalog);
}
