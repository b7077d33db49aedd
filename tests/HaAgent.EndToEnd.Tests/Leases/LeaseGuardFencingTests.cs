using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Leases;

/// <summary>
/// Tests the lease guard, a separate process that stops the primary before the lease expires if the agent is suspended
/// or killed.
/// </summary>
public class LeaseGuardFencingTests : ClusterTestBase
{
    private static readonly TimeProvider Clock = TimeProvider.System;

    [Fact]
    [Extended]
    public async Task StopsPrimaryBeforeLeaseExpires_WhenAgentIsSuspended()
    {
        var oldLeader = await StartAsync(new ClusterOptions());
        await using var directWriter = WriterClient.Start([oldLeader.ConnectionString], WriteInterval);
        await directWriter.WaitForCommitAsync(ShortTimeout);
        var key = await Cluster.ReadLeaderKeyAsync();

        Send(oldLeader.Agent.Pid, Signal.Stop);
        await WaitUntilPostgresHasExitedAsync(oldLeader);
        var remainingTtl = await Cluster.Dcs.GetRemainingTtlAsync(key);
        Assert.Equal(key, await Cluster.ReadDcsKeyAsync("leader")); // the lease has not expired yet
        var successor = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: oldLeader);
        await AssertWritableAsync(successor.Name);
        TestArtifacts.RecordMeasurement(
            "remaining TTL when the guard had stopped the server of a suspended agent",
            remainingTtl,
            "the leader key still exists; etcd rounds down to seconds"
        );

        Send(oldLeader.Agent.Pid, Signal.Continue);
        await Cluster.WaitUntilStreamingAsync(oldLeader, LongTimeout);
        oldLeader.AssertLogged(LogId.GuardFired);
        await AssertWritableAsync(successor.Name);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task StopsPrimaryAndExits_WhenAgentIsKilled()
    {
        var oldLeader = await StartAsync(new ClusterOptions());
        var guard = GetGuardPid(oldLeader);
        var key = await Cluster.ReadLeaderKeyAsync();

        await oldLeader.KillAgentAsync();
        await WaitUntilPostgresHasExitedAsync(oldLeader);
        Assert.Equal(key, await Cluster.ReadDcsKeyAsync("leader"));
        var successor = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: oldLeader);
        await Eventually.HoldsAsync("the guard has exited", ShortTimeout, () => !LinuxProcesses.IsAlive(guard));
        Assert.Contains("the lease was not renewed in time", oldLeader.ReadLogTail(500), StringComparison.Ordinal);

        oldLeader.Start();
        await Cluster.WaitUntilStreamingAsync(oldLeader, LongTimeout);
        await AssertWritableAsync(successor.Name);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task DoesNotFire_WhenAgentResumesOrRestartsInTime()
    {
        var leader = await StartAsync(new ClusterOptions());
        var postmaster = leader.FindPostmasterPid();
        var guard = GetGuardPid(leader);
        var key = await Cluster.ReadLeaderKeyAsync();
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        Send(leader.Agent.Pid, Signal.Stop);
        await Eventually.HoldsAsync("half of the lease has passed", LongTimeout, async () =>
            await Cluster.Dcs.GetRemainingTtlAsync(key) < TimeSpan.FromSeconds(10)
        );
        Send(leader.Agent.Pid, Signal.Continue);
        await Cluster.Dcs.WaitForRenewalAsync(key, ShortTimeout);

        // The DCS shows a renewal before the agent has passed the new deadline to the guard, so wait for the next one.
        await Cluster.Dcs.WaitForRenewalAsync(key, ShortTimeout);
        await leader.KillAgentAsync();
        leader.Start();
        await Eventually.HoldsAsync("the restarted agent reports that it is the leader", ShortTimeout, async () =>
            await leader.Rest.CheckHealthAsync("/primary") == 200
        );
        await Eventually.HoldsAsync("the killed agent's lease has expired", LongTimeout, async () =>
            await Cluster.Dcs.GetRemainingTtlAsync(key) < TimeSpan.Zero
        );
        Assert.Equal(postmaster, leader.FindPostmasterPid());
        Assert.Equal(guard, GetGuardPid(leader));
        Assert.Equal("", writer.FirstFailure);
        await AssertWritableAsync(leader.Name);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    [Theory]
    [InlineData(Signal.Kill)]
    [InlineData(Signal.Stop)]
    public async Task IsReplacedWithoutInterruptingWrites_WhenGuardDiesOrHangs(Signal signal)
    {
        var leader = await StartAsync(new ClusterOptions());
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);
        var firstGuard = GetGuardPid(leader);
        var started = Clock.GetTimestamp();

        Send(firstGuard, signal);
        await Eventually.HoldsAsync("a new guard is running", ShortTimeout, () =>
            FindGuardPids(leader).Any(pid => pid != firstGuard && leader.HasLogged(LogId.GuardStarted, $"pid {pid},"))
        );
        TestArtifacts.RecordMeasurement(
            $"time to replace the guard after the signal {signal}",
            Clock.GetElapsedTime(started),
            "1 s, plus 5 s if it hangs"
        );
        await Eventually.HoldsAsync("the first guard has exited", ShortTimeout, () =>
            !LinuxProcesses.IsAlive(firstGuard)
        );

        // The new guard must work too: if the agent is suspended now, the guard must fence PostgreSQL.
        Assert.Equal("", writer.FirstFailure);
        Send(leader.Agent.Pid, Signal.Stop);
        await WaitUntilPostgresHasExitedAsync(leader);
        Send(leader.Agent.Pid, Signal.Continue);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task StaysArmedUntilLeaseIsConfirmed_WhenRunDirectoryChanges()
    {
        var options = new ClusterOptions
        {
            TtlSeconds = 30,
            LoopWaitSeconds = 10,
            RetryTimeoutSeconds = 10,
        };
        var leader = await StartAsync(options);
        var key = await Cluster.ReadLeaderKeyAsync();
        await leader.KillAgentAsync();
        await Eventually.HoldsAsync("the killed agent's lease is about to expire", LongTimeout, async () =>
            await Cluster.Dcs.GetRemainingTtlAsync(key) < TimeSpan.FromSeconds(9)
        );
        var measuredAt = Clock.GetTimestamp();
        var remainingTtl = await Cluster.Dcs.GetRemainingTtlAsync(key) + TimeSpan.FromSeconds(1); // etcd rounds down
        await Cluster.Dcs.KillAllAsync();

        // The new agent does not find the old deadline in its new run directory, so it would let the primary run for
        // another ten seconds. The old guard must still fence the primary in time.
        var newRunDirectory = Directory.CreateDirectory(Path.Combine(leader.RootDirectory, "another run")).FullName;
        ServiceUser.TakeOwnership(newRunDirectory);
        leader.WriteConfiguration(
            leader.Configuration with
            {
                LocalOverrides = new JsonObject { ["haagent"] = new JsonObject { ["run_dir"] = newRunDirectory } },
            }
        );
        leader.Start();
        await leader.WaitForLogAsync(ShortTimeout, LogId.ServerAdopted, "previous agent: False");
        await WaitUntilPostgresHasExitedAsync(leader);
        Assert.True(
            Clock.GetElapsedTime(measuredAt) < remainingTtl,
            $"The server was writable for {Clock.GetElapsedTime(measuredAt)}, but its lease had only {remainingTtl} left."
        );

        Cluster.Dcs.StartAll();
        await Cluster.Dcs.WaitUntilHealthyAsync();
        await Cluster.WaitForLeaderAsync(LongTimeout);
        await Eventually.HoldsAsync("only the guard of the new agent is left", LongTimeout, () =>
            FindGuardPids(leader).Count == 0 && FindGuardPids(leader, newRunDirectory).Count == 1
        );
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task DoesNotFire_WhenClusterIsPaused()
    {
        var leader = await StartAsync(new ClusterOptions { LoopWaitSeconds = 1 });
        var paused = await Cluster.Ctl.RunAsync(["pause", "--wait"]);
        Assert.Equal(0, paused.ExitCode);
        var postmaster = leader.FindPostmasterPid();
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        await leader.KillAgentAsync();
        await Eventually.HoldsAsync("the killed agent's leader key has expired", LongTimeout, async () =>
            await Cluster.ReadDcsKeyAsync("leader") is null
        );
        await writer.WaitForCommitAsync(ShortTimeout);
        Assert.Equal(postmaster, leader.FindPostmasterPid());
        Assert.Equal("", writer.FirstFailure);
        Assert.Empty(FindGuardPids(leader));
    }

    [Fact]
    public async Task DoesNotFireAfterSwitchover_AndExitsWithItsAgent()
    {
        var oldLeader = await StartAsync(new ClusterOptions());
        var candidate = Cluster.Nodes.First(n => n != oldLeader);
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        var switchover = await Cluster.Ctl.RunAsync([
            "switchover",
            "--leader",
            oldLeader.Name,
            "--candidate",
            candidate.Name,
            "--force",
        ]);
        Assert.Equal(0, switchover.ExitCode);
        await Cluster.WaitUntilStreamingAsync(oldLeader, LongTimeout);

        // After five cycles the old deadline has passed. A guard that was still armed would have stopped the replica.
        var postmaster = oldLeader.FindPostmasterPid();
        await Cluster.WaitForCyclesAsync(5, LongTimeout);
        Assert.Equal(postmaster, oldLeader.FindPostmasterPid());
        Assert.DoesNotContain("was not renewed in time", oldLeader.ReadLogTail(500), StringComparison.Ordinal);
        Assert.Equal(0, await oldLeader.StopAsync(LongTimeout));
        Assert.Empty(FindGuardPids(oldLeader));
    }

    private static void Send(int pid, Signal signal) =>
        Assert.True(LinuxProcesses.Send(pid, signal), $"Process {pid} does not exist.");

    private static Task WaitUntilPostgresHasExitedAsync(TestNode node) =>
        Eventually.HoldsAsync($"no process of PostgreSQL is left on {node.Name}", LongTimeout, () =>
            node.GetPostgresProcesses().Count == 0
        );

    private static int GetGuardPid(TestNode node) => Assert.Single(FindGuardPids(node));

    /// <summary>
    /// Finds the guards by their command line, <c>haagent guard FILE</c>, where FILE is in the run directory.
    /// </summary>
    private static IReadOnlyList<int> FindGuardPids(TestNode node, string? runDirectory = null) =>
        [
            .. LinuxProcesses
                .FindByWorkingDirectory(node.RootDirectory)
                .Where(p =>
                    p.Title.Contains(
                        $" guard {runDirectory ?? node.Configuration.RunDirectory}/",
                        StringComparison.Ordinal
                    )
                )
                .Select(p => p.Pid),
        ];
}
