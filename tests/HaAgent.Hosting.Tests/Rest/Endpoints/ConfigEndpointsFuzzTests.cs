using CsCheck;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Shared.Agents;

namespace HaAgent.Hosting.Tests.Rest.Endpoints;

public class ConfigEndpointsFuzzTests
{
    [Fact]
    public async Task NeverAddsAnInvalidSetting()
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        var codes = new HashSet<int>();
        var methods = Gen.OneOf<string>("PATCH", "PUT");
        var requests = Gen.Select(DynamicConfigGen.Document, methods, DynamicConfigGen.Document);

        Fuzz.Check(requests, input =>
        {
            var (stored, method, body) = input;
            api.Dcs.SetConfig(stored);

            var response = api.SendBodyAsync(method, "/config", body).GetAwaiter().GetResult();

            codes.Add(response.Code);
            var after = api.Dcs.Cluster.Config!.Json;
            Assert.True(response.Code == 200 || (response.Code == 400 && after == stored), response.StatusLine);
            Assert.Subset(FindInvalidSettings(stored), FindInvalidSettings(after));
        });

        Assert.Equal([200, 400], codes.Order());
    }

    private static HashSet<string> FindInvalidSettings(string json) =>
        [.. CheckedConfig.Validate(DynamicDocument.Parse(json)!).Invalid.Select(setting => setting.Message)];
}
