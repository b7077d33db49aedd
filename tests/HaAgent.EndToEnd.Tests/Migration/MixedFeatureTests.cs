using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Patroni;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Migration;

public class NewestMixedFeatureTests() : MixedFeatureTests(PatroniRelease.Newest);

public class OldestMixedFeatureTests() : MixedFeatureTests(PatroniRelease.Oldest);

/// <summary>Tests the features that only HaAgent has, in a cluster whose other member runs Patroni.</summary>
public abstract class MixedFeatureTests(PatroniRelease release) : MixedClusterTestBase(release)
{
    [Fact]
    public async Task HandsOverToPatroni_AfterCrashAndAfterHang()
    {
        var settings = new JsonObject
        {
            ["synchronous_mode"] = true,
            ["haagent"] = new JsonObject { ["unwritable_timeout"] = 10 },
        };
        var primary = await StartAsync(settings, Product.HaAgent, Product.Patroni);
        var standby = Cluster.Nodes[1];
        await using var writer = await StartWriterAsync();

        await CrashWithLongRecoveryAsync(primary, standby);
        await Cluster.WaitForLeaderAsync(standby, StepTimeout);
        await Cluster.WaitUntilStreamingAsync(primary, StepTimeout);
        await WaitForSyncStandbysAsync(1);
        await SwitchOverAsync(Product.HaAgent, primary);
        await WaitForSyncStandbysAsync(1);

        await SuspendWhenReplicatedAsync(primary, standby);
        await Cluster.WaitForLeaderAsync(standby, StepTimeout);
        await Cluster.WaitUntilStreamingAsync(primary, StepTimeout);
        await writer.WaitForCommitAsync(StepTimeout);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task UsesFailoverProfile_OnlyWhileNoMemberRunsPatroni()
    {
        var primary = await StartAsync([], Product.Patroni, Product.HaAgent);
        var replica = Cluster.Nodes[1];
        await using var writer = await StartWriterAsync();
        await RunCtlAsync(
            Product.Patroni,
            ["edit-config", "--force", "-s", "haagent.failover_profile=fast"],
            "changed"
        );
        await RunCtlAsync(Product.HaAgent, ["list"], $"is not in force, because member {primary.Name}");
        await RunDoctorBesidePatroniAsync(patroni: primary);

        // The writer would fail if Patroni carried out the dry run.
        await RunCtlAsync(Product.HaAgent, ["why"], $"If {primary.Name} failed now, {replica.Name} would be promoted");
        await RunCtlAsync(Product.HaAgent, ["switchover", "--dry-run", "--force"], "The switchover would succeed");

        await ReplacePrimaryAgentAsync(primary, Product.HaAgent);
        await Cluster.WaitForTtlAsync(5, StepTimeout);

        // The short lease expires before Patroni has started, but the pause prevents a failover.
        await ReplacePrimaryAgentAsync(primary, Product.Patroni);
        await Eventually.HoldsAsync($"{replica.Name} uses the configured ttl", StepTimeout, async () =>
            (int?)(await replica.Rest.GetStatusAsync())?["haagent"]?["timing"]?["ttl"] == Ttl.TotalSeconds
        );

        await writer.WaitForCommitAsync(StepTimeout);
        Assert.Equal("", writer.FirstFailure);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    /// <summary>Crashes a primary that has 160 MB of WAL to redo, all of which the standby has received.</summary>
    private async Task CrashWithLongRecoveryAsync(TestNode primary, TestNode standby)
    {
        await WaitForSyncStandbysAsync(1);
        for (var i = 0; i < 16; i++)
        {
            await primary.QueryAsync("SELECT pg_logical_emit_message(true, 'load', repeat('x', 10 * 1024 * 1024))");
        }

        await SuspendWhenReplicatedAsync(primary, standby);
        primary.KillPostgres();
    }

    /// <summary>Suspends the primary at a moment when the standby has all of its WAL.</summary>
    /// <remarks>Patroni cannot be sent missing WAL, so the primary would otherwise restart in place.</remarks>
    private static async Task SuspendWhenReplicatedAsync(TestNode primary, TestNode standby)
    {
        await using var session = await primary.ConnectAsync();
        await using var block = new Npgsql.NpgsqlCommand("BEGIN; LOCK ledger, witness IN SHARE MODE", session);
        await block.ExecuteNonQueryAsync();
        var walWriter = primary
            .GetPostgresProcesses()
            .Single(p => p.Title.Contains("walwriter", StringComparison.Ordinal));
        await Eventually.HoldsAsync("the WAL writer is idle", ShortTimeout, () =>
            LinuxProcesses.Read(walWriter.Pid)?.State == 'S'
        );
        LinuxProcesses.Suspend(walWriter.Pid);
        await primary.QueryAsync("SELECT pg_logical_emit_message(true, 'flush', '')");
        await TestCluster.WaitUntilCaughtUpAsync(primary, [standby], StepTimeout);

        // A client that outlived the session with the lock would still commit.
        primary.SuspendPostgres();
    }

    private async Task RunDoctorBesidePatroniAsync(TestNode patroni)
    {
        var findings = DoctorResult.Parse(await Cluster.Ctl.RunAsync(["doctor", "-f", "json"])).Problems;

        Assert.Contains(
            $"unknown not_checked {patroni.Name}: the member runs Patroni, so only its status is checked",
            findings
        );
        Assert.DoesNotContain(findings, line => line.Contains("_unreachable", StringComparison.Ordinal));
    }
}
