using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Patroni;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Migration;

/// <summary>Tests the return to Patroni after the primary's agent was killed without a pause.</summary>
public class KilledAgentRollbackTests() : MixedClusterTestBase(PatroniRelease.Newest)
{
    [Fact]
    public async Task GuardStopsPrimaryAndExplainsWhy_UnlessRemovedDuringPause()
    {
        var primary = await StartAsync(
            new JsonObject { ["synchronous_mode"] = true },
            Product.HaAgent,
            Product.Patroni
        );
        await WaitForSyncStandbysAsync(1);
        var postmaster = primary.FindPostmasterPid();
        await using var writer = await StartWriterAsync();

        // The documented procedure keeps the primary running, even if HaAgent returns after the old deadline.
        await primary.KillAgentAsync();
        var killedAt = TimeProvider.System.GetTimestamp();
        await SetPauseAsync(Product.HaAgent, isPaused: true);
        LinuxProcesses.KillAll(primary.FindGuards);
        File.Delete(Directory.GetFiles(primary.Configuration.RunDirectory, "deadline-*").Single());
        await TakeOverAndResumeAsync(primary, Product.Patroni);
        await Eventually.WaitUntilElapsedAsync(killedAt, Ttl);
        await ReplacePrimaryAgentAsync(primary, Product.HaAgent);
        Assert.Equal(postmaster, primary.FindPostmasterPid());
        Assert.Equal("", writer.FirstFailure);

        // Otherwise the guard stops the server once, and Patroni recovers from that.
        await primary.KillAgentAsync();
        Start(primary, Product.Patroni);
        await Eventually.HoldsAsync("the guard has exited", StepTimeout, () => primary.FindGuards().Count == 0);
        Assert.NotEqual(postmaster, primary.FindPostmasterPid());
        Assert.Matches(
            "lease guard: .* haagent exited or was killed .* such as Patroni.* \"haagentctl pause --wait\"",
            primary.ReadLogTail(int.MaxValue)
        );
        await Cluster.WaitForReplicasAsync(1, StepTimeout);
        await writer.WaitForCommitAsync(StepTimeout);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }
}
