using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Operations;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Settings;

public class IneffectiveSettingTests : ClusterTestBase
{
    [Theory]
    [InlineData("work_mem=9MB", "work_mem has no effect, because the member's own configuration")]
    [InlineData("temp_buffers=9MB", "temp_buffers has no effect, because ALTER SYSTEM")]
    public async Task EditConfigNamesHiddenParameter(string change, string warning)
    {
        var parameters = new JsonObject { ["parameters"] = new JsonObject { ["Work_Mem"] = "5MB" } };
        var node = await StartAsync(
            new ClusterOptions
            {
                Nodes = 1,
                UseWitness = false,
                LocalOverrides = new() { ["postgresql"] = parameters },
            }
        );
        await node.QueryAsync("ALTER SYSTEM SET temp_buffers = '20MB'");

        await Cluster.Ctl.ExpectAsync($"edit-config -p {change} --force", expected: warning);
    }

    [Fact]
    public async Task ReloadNamesEachChangeThatDoesNotCount()
    {
        var node = await StartAsync(new ClusterOptions { Nodes = 1, UseWitness = false });
        await node.QueryAsync("ALTER SYSTEM SET temp_buffers = '20MB'");
        string[] settings =
        [
            "postgresql.parameters.max_wal_senders",
            "postgresql.parameters.temp_buffers",
            "postgresql.max_connections",
            "postgresql.use_slots",
            "loop_wait",
        ];

        foreach (var setting in settings)
        {
            var value = setting.EndsWith("use_slots", StringComparison.Ordinal) ? "false" : "170";
            node.WriteConfiguration(node.Configuration.WithSetting(setting, JsonNode.Parse(value)!));
            await Cluster.Ctl.ExpectAsync("reload --force", expected: $"{node.Name}: {setting}");
        }
    }
}
