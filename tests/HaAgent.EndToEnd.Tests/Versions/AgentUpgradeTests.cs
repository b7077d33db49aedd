using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Operations;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Versions;

/// <summary>Checks the promises of docs/reference/versions.md with the executables of an earlier build.</summary>
public class AgentUpgradeTests : OperationsTestBase
{
    private const string Slot = "archive";
    private const string LogicalSlot = "reports";

    private static ClusterOptions Options =>
        new()
        {
            // A managed agent starts slowly beside other test clusters, and the lease must outlast its restart.
            TtlSeconds = 30,
            LoopWaitSeconds = 2,
            WitnessCommitsLocally = true,
            DcsOverrides = new JsonObject
            {
                ["synchronous_mode"] = true,
                ["synchronous_mode_strict"] = true,
                ["failsafe_mode"] = true,
                ["postgresql"] = Json("""{"parameters":{"wal_level":"logical"}}"""),
                ["slots"] = new JsonObject { [Slot] = new JsonObject { ["type"] = "physical" } },
            },
        };

    [Fact]
    public async Task UpgradesUnderLoadAndReturnsToTheEarlierBuild()
    {
        var directory = AgentBinaries.FindEarlierBuild();
        Assert.SkipWhen(directory is null, "HAAGENT_TEST_EARLIER_BUILD is not set. ./build.sh e2e sets it.");
        var earlier = await DescribeAsync(Path.Join(directory, "haagent"), Path.Join(directory, "haagentctl"));
        var current = await DescribeAsync(AgentBinaries.Agent, AgentBinaries.Ctl);
        Assert.NotEqual(earlier.Version, current.Version);

        var leader = await StartClusterAsync(earlier);
        var stored = await DescribeStoredStateAsync(earlier);
        var standby = (await WaitForSyncStandbysAsync(1))[0];
        var drained = Cluster.Nodes.Single(node => node != leader && node != standby);
        await using var writer = Cluster.StartWriter(TimeSpan.FromMilliseconds(20));
        await RunCtlAsync(earlier, "drain", drained.Name, "--drain-time", "0", "--force");

        // Each version hands over to the other one, at the request of the other version's haagentctl.
        List<TimeSpan> upgradeGaps = [await ReplaceAgentAsync(standby, current, writer)];
        await SwitchOverAsync(current, standby, writer);
        await SwitchOverAsync(earlier, leader, writer);
        upgradeGaps.Add(await ReplaceAgentAsync(drained, current, writer));
        upgradeGaps.Add(await ReplaceAgentAsync(leader, current, writer));
        await AssertStateKeptAndUndrainAsync(current, drained, stored);
        await RunCtlAsync(current, "backup", "create", "--type", "incr", "--force");
        Assert.Contains(FindFiles("pg_control"), IsOldData);
        await RunCtlAsync(current, "restore", "--discard-old", "--force");
        Assert.DoesNotContain(FindFiles("pg_control"), IsOldData);

        // The current version writes all records again, so that the earlier one has to read them.
        await RunCtlAsync(current, "drain", drained.Name, "--drain-time", "0", "--force");
        await SwitchOverAsync(current, standby, writer);
        stored = await DescribeStoredStateAsync(current);
        (leader, standby) = (standby, leader);
        TimeSpan[] returnGaps =
        [
            await ReplaceAgentAsync(leader, earlier, writer),
            await ReplaceAgentAsync(standby, earlier, writer),
            await ReplaceAgentAsync(drained, earlier, writer),
        ];
        await SwitchOverAsync(earlier, standby, writer);
        await AssertStateKeptAndUndrainAsync(earlier, drained, stored);

        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
        TestArtifacts.RecordMeasurement($"write gap of the upgrade from {earlier.Version}", upgradeGaps.Max(), "none");
        TestArtifacts.RecordMeasurement($"write gap of the return to {earlier.Version}", returnGaps.Max(), "none");
    }

    private static async Task<Executables> DescribeAsync(string agent, string ctl)
    {
        var result = (await CommandRunner.RunAsync(agent, ["--version"], LongTimeout)).EnsureSuccess();
        return new(agent, ctl, Version: result.Out.Split(' ', StringSplitOptions.TrimEntries)[1]);
    }

    private static async Task WaitUntilRunningAsync(TestNode node, Executables build)
    {
        await Eventually.HoldsAsync($"{node.Name} reports version {build.Version}", LongTimeout, async () =>
            await node.Rest.GetStatusAsync() is { } status
            && (string?)status["haagent"]?["version"] == build.Version
            && (string?)status["state"] == "running"
        );
        var installed = new FileInfo(node.AgentProgram!).LinkTarget;
        Assert.Equal(installed, FindExecutable(node.Agent.Pid));
        await Eventually.HoldsAsync($"the only lease guard of {node.Name} is the installed one", LongTimeout, () =>
            node.FindGuards() is [var guard]
            && Path.GetDirectoryName(FindExecutable(guard.Pid)) == Path.GetDirectoryName(installed)
        );

        static string? FindExecutable(int pid) => new FileInfo($"/proc/{pid}/exe").LinkTarget;
    }

    private static async Task<HashSet<string>> ReadEventIdsAsync(TestNode node) =>
        [.. (await node.Rest.GetAsync("/events")).Json["events"]!.AsArray().Select(entry => $"{entry!["id"]}")];

    private static bool IsOldData(string path) => path.Contains(".haagent-work/", StringComparison.Ordinal);

    /// <summary>Starts a cluster that has a backup, a finished restore with its old data, and two slots.</summary>
    private async Task<TestNode> StartClusterAsync(Executables build)
    {
        var leader = await StartAsync(Options, new() { UseSynchronousMode = true }, node =>
            AgentInstaller.Install(node, build.Agent)
        );
        await Task.WhenAll(Cluster.Nodes.Select(node => WaitUntilRunningAsync(node, build)));
        await leader.QueryAsync("CREATE TABLE t AS SELECT 1 AS n");
        await RunCtlAsync(build, "backup", "create", "--force");
        await leader.QueryAsync("SELECT pg_create_restore_point('one')::text; INSERT INTO t VALUES (2)");
        await RunCtlAsync(build, "restore", "--to-name", "one", "--force");
        leader = await Fixture.WaitUntilHealthyAsync();

        var definition = $"slots.{LogicalSlot}={{type: logical, database: postgres, plugin: test_decoding}}";
        await RunCtlAsync(build, "edit-config", "--set", definition, "--force");
        await Eventually.HoldsAsync("each replica has a usable copy of the logical slot", LongTimeout * 2, async () =>
        {
            await leader.QueryAsync("CHECKPOINT");
            var replicas = Cluster.Nodes.Where(node => node != leader);
            var keys = await Task.WhenAll(replicas.Select(node => Cluster.ReadDcsKeyAsync($"members/{node.Name}")));
            return keys.All(key =>
                $"{JsonNode.Parse(key?.Value ?? "{}")!["haagent"]?["logical_slots"]}".Contains(
                    LogicalSlot,
                    StringComparison.Ordinal
                )
            );
        });
        await leader.QueryAsync("INSERT INTO t VALUES (3)");
        return await Fixture.WaitUntilHealthyAsync();
    }

    /// <summary>Returns each leader change and each backup, as a build shows it.</summary>
    private async Task<HashSet<string>> DescribeStoredStateAsync(Executables ctl)
    {
        var history = JsonNode.Parse(await RunCtlAsync(ctl, "history", "--format", "json"))!.AsArray();
        var backups = JsonNode.Parse(await RunCtlAsync(ctl, "backup", "list", "--format", "json"))!.AsArray();
        Assert.NotEmpty(history);
        Assert.NotEmpty(backups);
        return [.. history.Concat(backups).Select(entry => entry!.ToJsonString())];
    }

    /// <summary>Restarts an agent in place with another build, and returns the longest gap between commits.</summary>
    private async Task<TimeSpan> ReplaceAgentAsync(TestNode node, Executables build, WriterClient writer)
    {
        var events = await ReadEventIdsAsync(node);
        Assert.NotEmpty(events);
        var start = (await writer.WaitForCommitAsync(LongTimeout)).AcknowledgedAt;
        var before = (node.FindPostmasterPid(), await Cluster.ReadTenureStartAsync(), writer.FailureCount);

        AgentInstaller.Install(node, build.Agent);
        Assert.True(node.Agent.Send(Signal.User2));
        await WaitUntilRunningAsync(node, build);
        await Cluster.WaitForCyclesAsync(2, LongTimeout);
        await writer.WaitForCommitAsync(ShortTimeout);

        Assert.Equal(before, (node.FindPostmasterPid(), await Cluster.ReadTenureStartAsync(), writer.FailureCount));
        Assert.Superset(events, await ReadEventIdsAsync(node));
        foreach (var member in Cluster.Nodes)
        {
            Assert.Equal("0", await GetMetricAsync(member, "haagent_unreadable_records"));
        }

        return writer.GetLongestInterruption(start).Duration;
    }

    private async Task SwitchOverAsync(Executables ctl, TestNode candidate, WriterClient writer)
    {
        var previous = await Cluster.WaitForLeaderAsync(LongTimeout);
        var why = JsonNode.Parse(await RunCtlAsync(ctl, "why", "--format", "json"))!;
        Assert.Equal([candidate.Name], why["successors"]!.AsArray().Select(name => $"{name}"));

        await RunCtlAsync(ctl, "switchover", "--candidate", candidate.Name, "--force");

        await Cluster.WaitForLeaderAsync(candidate, LongTimeout);
        await Eventually.HoldsAsync("both replicas stream, including the drained one", LongTimeout, async () =>
            await candidate.QueryAsync("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'") == "2"
        );
        await Eventually.HoldsAsync($"{previous.Name} is the synchronous standby", LongTimeout, async () =>
            await previous.Rest.CheckHealthAsync("/sync") == 200
        );
        await writer.WaitForRowsAsync(20, LongTimeout);
    }

    private async Task AssertStateKeptAndUndrainAsync(Executables ctl, TestNode drained, HashSet<string> stored)
    {
        Assert.Superset(stored, await DescribeStoredStateAsync(ctl));
        var leader = await Cluster.WaitForLeaderAsync(LongTimeout);
        var changes =
            $"SELECT data FROM pg_logical_slot_peek_changes('{LogicalSlot}', NULL, NULL) WHERE data LIKE '%public.t:%'";
        Assert.Equal("table public.t: INSERT: n[integer]:3", await leader.QueryAsync(changes));
        foreach (var node in Cluster.Nodes)
        {
            var query = $"SELECT count(*) FROM pg_replication_slots WHERE slot_name = '{Slot}'";
            Assert.Equal("1", await node.QueryAsync(query));
        }

        Assert.Equal(200, await drained.Rest.CheckHealthAsync("/health"));
        Assert.Equal(503, await drained.Rest.CheckHealthAsync("/replica"));
        await RunCtlAsync(ctl, "undrain", drained.Name, "--force");
        await Eventually.HoldsAsync($"{drained.Name} serves reads again", LongTimeout, async () =>
            await drained.Rest.CheckHealthAsync("/replica") == 200
        );
        await AssertEverywhereAsync("SELECT string_agg(n::text, ',' ORDER BY n) FROM t", "1,3");
    }

    private async Task<string> RunCtlAsync(Executables build, params string[] arguments)
    {
        string[] commandLine = [build.Ctl, "-c", Cluster.Nodes[0].ConfigurationFile, .. arguments];
        return (await CommandRunner.RunAsync("setsid", commandLine, Fixture.Ctl.Timeout)).EnsureSuccess().Out;
    }

    private sealed record Executables(string Agent, string Ctl, string Version);
}
