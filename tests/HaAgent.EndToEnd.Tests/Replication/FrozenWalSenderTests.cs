using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Replication;

/// <summary>Tests that commits resume without a restart when a synchronous standby's WAL sender hangs.</summary>
public class FrozenWalSenderTests : ClusterTestBase
{
    private static readonly ClusterOptions Options = new()
    {
        DcsOverrides = new() { ["synchronous_mode"] = true, ["synchronous_mode_strict"] = true },
    };

    [Fact]
    public async Task ResumesCommits_WhenOnlyWalSenderIsStopped()
    {
        var leader = await StartAsync(Options with { Nodes = 2 });
        var standby = (await WaitForSyncStandbysAsync(1))[0];
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);
        var sender = await leader.GetWalSenderPidAsync(standby);

        LinuxProcesses.Suspend(sender);

        await writer.WaitForCommitAsync(LongTimeout);
        Assert.Equal(sender, await leader.GetWalSenderPidAsync(standby));
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
    }

    [Fact]
    public async Task ResumesCommits_WhenFrozenWalSenderKeepsItsPriority()
    {
        Assert.SkipUnless(FrozenProcess.IsSupported, "The test needs root and the cgroup v1 freezer.");
        var leader = await StartAsync(Options);
        var standby = (await WaitForSyncStandbysAsync(1))[0];
        var other = Cluster.Nodes.Single(node => node != leader && node != standby);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);
        var sender = await leader.GetWalSenderPidAsync(standby);

        using (new FrozenProcess(sender))
        {
            await writer.WaitForCommitAsync(LongTimeout);
            await WaitForListedProblemAsync(
                leader,
                $"the WAL sender with PID {sender} is frozen, so {standby.Name} receives no WAL [wal_sender_frozen]"
            );

            // PostgreSQL breaks a tie of priorities by the order of its WAL sender slots, so commits may also have
            // resumed by chance.
            Assert.Equal($"ANY 1 ({other.Name})", await leader.QueryAsync("SHOW synchronous_standby_names"));
            Assert.Equal([other], await WaitForSyncStandbysAsync(1));
        }

        await writer.WaitForCommitAsync(ShortTimeout);
        Assert.Equal(sender, await leader.GetWalSenderPidAsync(standby));
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
    }
}
