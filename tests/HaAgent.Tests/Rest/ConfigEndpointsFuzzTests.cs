using CsCheck;
using HaAgent.Core.Settings;
using HaAgent.Tests.Given;

namespace HaAgent.Tests.Rest;

public class ConfigEndpointsFuzzTests
{
    [Fact]
    public async Task NeverAddsAnInvalidSetting()
    {
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock));
        var codes = new HashSet<int>();
        var methods = Gen.OneOf<string>("PATCH", "PUT");
        var requests = Gen.Select(DynamicConfigGen.Document, methods, DynamicConfigGen.Document);

        Fuzz.Check(requests, input =>
        {
            var (stored, method, body) = input;
            api.Store.HoldConfig(stored);

            var answer = api.SendBodyAsync(method, "/config", body).GetAwaiter().GetResult();

            codes.Add(answer.Code);
            var after = api.Store.Cluster.Config!.Json;
            Assert.True(answer.Code == 200 || (answer.Code == 400 && after == stored), answer.StatusLine);
            Assert.Subset(method == "PUT" && answer.Code == 200 ? [] : InvalidIn(stored), InvalidIn(after));
        });

        Assert.Equal([200, 400], codes.Order());
    }

    private static HashSet<string> InvalidIn(string json) =>
        [.. CheckedConfig.Of(DynamicDocument.Parse(json)!).Invalid.Select(setting => setting.Message)];
}
