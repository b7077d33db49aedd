using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

/// <summary>Hostile values are written straight to etcd, as <c>etcdctl put</c> does.</summary>
public class UnreadableRecordTests : ClusterTest
{
    private const string Surrogate = """{"state":"\ud800"}""";
    private const string LastSecond = "9999-12-31T23:59:59+00:00";

    private static readonly ClusterOptions Options = new()
    {
        Nodes = 2,
        LoopWaitSeconds = 2,
        MoreDcs = new JsonObject { ["synchronous_mode"] = true, ["failsafe_mode"] = true },
    };

    [Fact]
    public async Task KeepsAgentsAndLeader_AndReportsOrRepairsEachRecord()
    {
        var leader = await StartAsync(Options);
        var replica = Cluster.Nodes.Single(node => node != leader);
        await WaitUntilSynchronousAsync(replica);
        var leaderKey = await Cluster.LeaderKeyAsync();
        await using var writer = Cluster.StartWriter(Pace);

        await WriteRecordsWithoutOwnerAsync(leader);
        await AssertOwnersRepairAsync(leader, replica);
        await AssertReportedAsync();
        await AssertScheduleCanBeFlushedAsync();

        await WaitUntilSynchronousAsync(replica);
        Assert.All(Cluster.Nodes, node => Assert.True(node.IsRunning, Cluster.Report()));
        Assert.Equal(leaderKey, await Cluster.LeaderKeyAsync());
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }

    private async Task WriteRecordsWithoutOwnerAsync(AgentProcess leader)
    {
        await WriteAsync("failover", $$"""{"leader":"{{leader.Name}}","scheduled_at":"{{LastSecond}}"}""");
        await WriteAsync("members/ghost", Surrogate);
        await WriteAsync("members/\u001b[2J\nforged", "{}");

        // Write two names that are not valid UTF-8, and that a lenient decoder would treat as the same name.
        foreach (var lastByte in (string[])["376", "377"])
        {
            var put =
                $"etcdctl --endpoints {Cluster.Store.Hosts} put "
                + $"\"$(printf '/service/{Cluster.Scope}/members/\\{lastByte}')\" {{}}";
            using var shell = System.Diagnostics.Process.Start("sh", ["-c", put + " >/dev/null"]);
            await shell.WaitForExitAsync(TestContext.Current.CancellationToken);
            Assert.Equal(0, shell.ExitCode);
        }
    }

    private async Task AssertOwnersRepairAsync(AgentProcess leader, AgentProcess replica)
    {
        Dictionary<string, string> records = new()
        {
            [$"members/{leader.Name}"] = """{"conn_url":"postgres://evil%0Ahost:5432/postgres","role":"primary"}""",
            [$"members/{replica.Name}"] = Surrogate,
            ["initialize"] = new string('9', 30),
            ["sync"] = $$"""{"leader":"{{leader.Name}}","sync_standby":"{{replica.Name}}","quorum":2147483647}""",
            ["status"] = """{"optime":1e999}""",
            ["history"] = """[[4294967295,1,"reason"]]""",
            ["failsafe"] = """{"\udc00":"http://x"}""",
            ["haagent/timelines"] = """{"highest":4294967295}""",
            ["haagent/recreated_slots"] = new string('[', 10_000),
        };
        foreach (var (key, value) in records)
        {
            await WriteAsync(key, value);
        }

        foreach (var (key, value) in records)
        {
            await Eventually.HoldsAsync($"{key} is rewritten", Patience, async () =>
                (await Cluster.ReadStoreAsync(key))?.Value != value
            );
        }
    }

    private async Task AssertReportedAsync()
    {
        var list = (await Cluster.Ctl.RunAsync(["list"])).OrThrow().Out;
        Assert.Contains("Unreadable DCS record members/ghost: state holds an unpaired surrogate", list);
        Assert.Contains("Unreadable DCS record failover: scheduled_at", list);
        Assert.DoesNotContain('\u001b', list);
        foreach (var node in Cluster.Nodes)
        {
            await Eventually.HoldsAsync($"{node.Name} counts the five records without an owner", Soon, async () =>
                await MetricAsync(node, "haagent_unreadable_records") == "5"
            );
            var log = await File.ReadAllLinesAsync(node.LogFile, TestContext.Current.CancellationToken);
            Assert.Single(log, line => line.Contains("DCS record members/ghost is unreadable"));
            Assert.DoesNotContain(log, line => line.StartsWith("forged", StringComparison.Ordinal));
            Assert.Equal(200, (await node.Rest.GetAsync("/cluster")).Code);
        }
    }

    private async Task AssertScheduleCanBeFlushedAsync()
    {
        (await Cluster.Ctl.RunAsync(["flush", Cluster.Scope, "switchover"])).OrThrow();
        var refused = await Cluster.Ctl.RunAsync(["switchover", "--scheduled", LastSecond, "--force"]);

        Assert.Equal(1, refused.ExitCode);
        Assert.Equal("{}", (await Cluster.ReadStoreAsync("failover"))?.Value);
    }

    private Task WaitUntilSynchronousAsync(AgentProcess replica) =>
        Eventually.HoldsAsync($"/sync names {replica.Name}", Patience, async () =>
            (await Cluster.ReadStoreAsync("sync"))?.Value.Contains($"\"sync_standby\":\"{replica.Name}\"") == true
        );

    private Task WriteAsync(string key, string value) =>
        Cluster.Store.WriteAsync($"/service/{Cluster.Scope}/{key}", value);
}
