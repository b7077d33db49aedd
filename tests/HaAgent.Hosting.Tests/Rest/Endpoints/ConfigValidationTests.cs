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
    [InlineData("PATCH", """{"ttl":30}""", """{"synchronous_mode_strict":true}""", 400)]
    [InlineData("PUT", """{"synchronous_mode":true}""", """{"synchronous_mode_strict":"on"}""", 400)]
    [InlineData("PATCH", """{"ttl":30}""", """{"synchronous_mode":"quorum","synchronous_mode_strict":true}""", 200)]
    [InlineData("PATCH", """{"synchronous_mode":true}""", """{"synchronous_mode_strict":true}""", 200)]
    [InlineData(
        "PATCH",
        """{"synchronous_mode":true,"synchronous_mode_strict":true}""",
        """{"synchronous_mode":false}""",
        200
    )]
    [InlineData("PATCH", """{"synchronous_mode_strict":true}""", """{"pause":true}""", 200)]
    [InlineData("PUT", """{"synchronous_mode_strict":true}""", """{"synchronous_mode_strict":true,"ttl":40}""", 200)]
    [InlineData("PATCH", """{"ttl":30}""", """{"synchronous_mod":true}""", 400)]
    [InlineData("PUT", """{"ttl":30}""", """{"postgresql":{"parameters":{"synchronous_mode":"on"}}}""", 400)]
    [InlineData("PATCH", """{"synchronous_mod":true}""", """{"pause":true}""", 200)]
    [InlineData("PATCH", """{"synchronous_mod":true,"ttl":30}""", """{"synchronous_mod":null}""", 200)]
    [InlineData("PATCH", """{"synchronous_mod":true,"synchronous_mode":true}""", """{"synchronous_mode":false}""", 200)]
    [InlineData("PATCH", """{"ttl":30}""", """{"slots":{"failsafe":{"type":"physical"}}}""", 200)]
    public async Task RefusesOnlyAChangeThatIntroducesAFault(string method, string stored, string body, int code)
    {
        await using var api = await StartAsync(catalog: null);
        api.Dcs.SetConfig(stored);

        Assert.Equal(code, (await api.SendBodyAsync(method, "/config", body)).Code);
        Assert.Equal(code == 200, api.Dcs.Writes.Count > 0);
    }

    [Theory]
    [InlineData(0, 1_000_000, 400)]
    [InlineData(500_000, 500_000, 400)]
    [InlineData(1_200_000, 5_000, 400)]
    [InlineData(0, 700_000, 200)]
    [InlineData(786_420, 100, 200)]
    [InlineData(1_200_000, 100, 200)]
    public async Task RefusesGrowthBeyondTheLimit_ExceptForASmallChange(int storedBytes, int addedBytes, int code)
    {
        await using var api = await StartAsync(catalog: null);
        api.Dcs.SetConfig($$"""{"x":"{{new string('x', storedBytes)}}"}""");

        var response = await api.SendBodyAsync("PATCH", "/config", $$"""{"y":"{{new string('y', addedBytes)}}"}""");

        Assert.Equal(code, response.Code);
        Assert.Equal(code == 200, api.Dcs.Writes.Count > 0);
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
