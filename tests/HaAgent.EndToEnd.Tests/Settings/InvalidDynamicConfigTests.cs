using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Settings;

public class InvalidDynamicConfigTests : ClusterTestBase
{
    private const string InitialParametersJson = """
        {"postgresql": {"parameters": {"archive_mode": "on", "archive_command": "true", "work_mem": "7MB"}}}
        """;

    private const string ShowParametersSql = """
        SELECT concat_ws(' ', current_setting('archive_command'), current_setting('work_mem'),
            current_setting('lock_timeout'), (SELECT count(*) FROM pg_settings WHERE pending_restart))
        """;

    private const StringComparison Ordinal = StringComparison.Ordinal;

    [Fact]
    public async Task KeepsLastGoodValues_WhenInvalidOnesAreWritten()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                LoopWaitSeconds = 1,
                DcsOverrides = Parse(InitialParametersJson),
            }
        );
        await Cluster.WaitForReplicasAsync(1, LongTimeout);
        var leaderKey = await Cluster.ReadLeaderKeyAsync();
        var validConfig = (await Cluster.ReadDcsKeyAsync("config"))!.Value;

        await AssertRefusedAsync(leader, "ttl", "99999999", """{"ttl": 99999999}""");
        await AssertRefusedAsync(
            leader,
            "postgresql.parameters.work_mem",
            "banana",
            """{"postgresql":{"parameters":{"work_mem":"x"}}}"""
        );
        Assert.Equal(validConfig, (await Cluster.ReadDcsKeyAsync("config"))!.Value);

        await WriteConfigToDcsAsync(
            validConfig,
            """{"ttl": 99999999, "postgresql": {"parameters": ["work_mem=1MB"]}}"""
        );
        await AssertReportedAsync("ttl", "postgresql.parameters");
        await AssertParametersAsync("true 7MB 0 0");
        Assert.Equal(leaderKey, await Cluster.ReadLeaderKeyAsync());
        await RestartAgentsAsync();
        await AssertReportedAsync("ttl", "postgresql.parameters");
        await AssertParametersAsync("true 7MB 0 0");

        // The valid settings of a partly invalid document are still applied. Only the server's parameter catalog can
        // detect that this work_mem is invalid.
        await WriteConfigToDcsAsync(
            validConfig,
            """{"postgresql": {"parameters": {"work_mem": "banana", "lock_timeout": "9s"}}}"""
        );
        await AssertReportedAsync("postgresql.parameters.work_mem");
        await AssertParametersAsync("true 7MB 9s 0");
        await RestartAgentsAsync();
        await AssertReportedAsync("postgresql.parameters.work_mem");
        await AssertParametersAsync("true 7MB 9s 0");

        (await Cluster.Ctl.RunAsync(["edit-config", "--force", "-p", "work_mem=8MB"])).EnsureSuccess();
        await AssertReportedAsync();
        await AssertParametersAsync("true 8MB 9s 0");
        await AssertWritableAsync(leader.Name);
        await AssertNoSplitBrainAsync();
    }

    private static JsonObject Parse(string json) => JsonNode.Parse(json)!.AsObject();

    private static void Merge(JsonObject target, JsonObject patch)
    {
        foreach (var (name, value) in patch)
        {
            if (value is JsonObject inner && target[name] is JsonObject outer)
            {
                Merge(outer, inner);
            }
            else
            {
                target[name] = value?.DeepClone();
            }
        }
    }

    private async Task WriteConfigToDcsAsync(string json, string patch)
    {
        var document = Parse(json);
        Merge(document, Parse(patch));
        await Cluster.Dcs.WriteAsync($"/service/{Cluster.Scope}/config", document.ToJsonString());
    }

    private async Task AssertRefusedAsync(TestNode node, string key, string value, string patch)
    {
        var edit = await Cluster.Ctl.RunAsync(["edit-config", "--force", "-s", $"{key}={value}"]);
        Assert.Equal(1, edit.ExitCode);
        Assert.Contains($"{key} = '{value}': must be", edit.Err, Ordinal);

        var response = await node.Rest.PatchConfigAsync(Parse(patch));
        Assert.Equal(400, response.StatusCode);
        Assert.StartsWith(key, response.Body, Ordinal);
    }

    private async Task AssertReportedAsync(params string[] keys)
    {
        foreach (var node in Cluster.Nodes)
        {
            await Eventually.HoldsAsync($"{node.Name} counts {keys.Length} invalid settings", LongTimeout, async () =>
                await node.Rest.CheckHealthAsync("/health") == 200
                && await GetMetricAsync(node, "haagent_invalid_settings") == $"{keys.Length}"
            );
        }

        await Cluster.WaitForCyclesAsync(2, LongTimeout);
        foreach (var node in Cluster.Nodes)
        {
            Assert.True(node.IsRunning, node.ProcessStatus);
            Assert.All(keys, key => node.AssertLogged(LogId.InvalidSetting, $": {key} = "));
        }

        await Eventually.HoldsAsync("list names the invalid settings", LongTimeout, async () =>
        {
            var lines = (await Cluster.Ctl.RunAsync(["list"])).EnsureSuccess().Out.Split(" Invalid setting: ")[1..];
            return lines.Select(line => line.Split(' ')[0]).SequenceEqual(keys);
        });
    }

    private async Task AssertParametersAsync(string expected)
    {
        foreach (var node in Cluster.Nodes)
        {
            await Eventually.HoldsAsync($"{node.Name} has {expected}", ShortTimeout, async () =>
                await node.QueryAsync(ShowParametersSql) == expected
            );
        }
    }

    private async Task RestartAgentsAsync()
    {
        foreach (var node in Cluster.Nodes)
        {
            await node.KillAgentAsync();
            node.Start();
        }
    }
}
