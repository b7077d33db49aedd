using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Failover;

/// <summary>Tests a promotion that makes no progress on the only standby that has every acknowledged commit.</summary>
public class HungPromotionTests : ClusterTestBase
{
    [Theory]
    [InlineData("restore_command")]
    [InlineData("recovery_end_command")]
    public async Task PromotesWithoutCommand_WhenCommandHangs(string parameter)
    {
        using var directory = TempDirectory.Create("h");
        var hangFile = directory.GetFilePath("hang");
        var command = $"while test -e {ShellText.Quote(hangFile)}; do sleep 0.1; done; false";
        var oldLeader = await StartAsync(CreateOptions(new() { [parameter] = command }));
        var standby = (await WaitForSyncStandbysAsync(1))[0];
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        await File.WriteAllTextAsync(hangFile, "");
        await Cluster.KillHostAndRevokeLeaseAsync(oldLeader);

        await WaitForListedProblemAsync(standby, "the promotion is making no progress");
        Assert.Equal("1", await GetMetricAsync(standby, "haagent_has_problem"));
        Assert.Equal(503, await standby.Rest.CheckHealthAsync("/primary"));
        await AssertStallIsResolvedAsync(standby, writer, "F90");
        Assert.DoesNotContain(standby.GetPostgresProcesses(), process =>
            process.Title.Contains(hangFile, StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task PromotesAfterRestart_WhenStartupProcessIsStopped()
    {
        var oldLeader = await StartAsync(CreateOptions([]));
        var standby = (await WaitForSyncStandbysAsync(1))[0];
        await using var writer = Cluster.StartWriter(WriteInterval);
        using var suspended = SuspendedProcess.SuspendStartup(standby);
        await writer.WaitForRowsAsync(50, ShortTimeout); // The standby flushes these rows, but does not replay them.

        await Cluster.KillHostAndRevokeLeaseAsync(oldLeader);

        await AssertStallIsResolvedAsync(standby, writer, "K50");
    }

    [Fact]
    public async Task PromotesAfterRestart_WhenPostmasterIsStopped()
    {
        // A standby whose postmaster is already stopped may not win the lock, so pre_promote sends the signal.
        using var directory = TempDirectory.Create("h");
        var script = directory.GetFilePath("stop.sh");
        var hook = new JsonObject { ["pre_promote"] = $"/bin/sh {ShellText.Quote(script)}" };
        var oldLeader = await StartAsync(CreateOptions([]) with { LocalOverrides = new() { ["postgresql"] = hook } });
        var standby = (await WaitForSyncStandbysAsync(1))[0];
        await File.WriteAllTextAsync(script, $"kill -STOP {standby.FindPostmasterPid()}");
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        await Cluster.KillHostAndRevokeLeaseAsync(oldLeader);

        await AssertStallIsResolvedAsync(standby, writer, "K50");
    }

    private static ClusterOptions CreateOptions(JsonObject recoveryConf) =>
        new()
        {
            Nodes = 2,
            LoopWaitSeconds = 2,
            RetryTimeoutSeconds = 3,
            DcsOverrides = new()
            {
                ["synchronous_mode"] = true,
                ["haagent"] = new JsonObject { ["unwritable_timeout"] = 12 },
                ["postgresql"] = new JsonObject { ["recovery_conf"] = recoveryConf },
            },
        };

    private async Task AssertStallIsResolvedAsync(TestNode standby, WriterClient writer, string rule)
    {
        var leaderKey = await Eventually.FindAsync("the standby holds the lock", LongTimeout, () =>
            Cluster.ReadDcsKeyAsync("leader")
        );

        await Cluster.WaitForLeaderAsync(standby, LongTimeout);
        await writer.WaitForCommitAsync(ShortTimeout);
        Assert.Equal(leaderKey, await Cluster.ReadLeaderKeyAsync());
        standby.AssertDecided(rule);
        await AssertNoRowsLostAsync(writer, standby);
        await AssertNoSplitBrainAsync();
    }
}
