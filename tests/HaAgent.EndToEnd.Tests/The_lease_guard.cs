using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>If the agent is suspended or killed, the lease guard stops the primary before its lease expires.</summary>
public class The_lease_guard : ClusterTest
{
    private static readonly TimeProvider Clock = TimeProvider.System;

    [Fact]
    [Quick]
    public async Task Ends_the_primary_of_a_frozen_agent_before_its_lease_ends()
    {
        var old = await StartAsync(new ClusterOptions());
        await using var own = WriterClient.Start([old.ConnectionString], Pace);
        await own.NextAcknowledgementAsync(Soon);
        var key = await Cluster.LeaderKeyAsync();

        Send(old.Agent.Pid, Signal.Stop);
        await ServerHasEndedAsync(old);
        var left = await Cluster.Store.LeaseLeftAsync(key);
        Assert.Equal(key, await Cluster.ReadStoreAsync("leader")); // the lease has not expired yet
        var successor = await Cluster.WaitForLeaderAsync(Patience, otherThan: old);
        await AssertWritableAsync(successor.Name);
        Measured.Note(
            "remaining TTL when the guard had stopped the server of a suspended agent",
            left,
            "the leader key still exists; etcd rounds down to seconds"
        );

        Send(old.Agent.Pid, Signal.Continue);
        await Cluster.WaitUntilStreamingAsync(old, Patience);
        Assert.Contains("lease guard has ended PostgreSQL", old.LastLog(500), StringComparison.Ordinal);
        await AssertWritableAsync(successor.Name);
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    [Quick]
    public async Task Ends_the_primary_of_a_dead_agent_and_itself()
    {
        var old = await StartAsync(new ClusterOptions());
        var guard = Guard(old);
        var key = await Cluster.LeaderKeyAsync();

        await old.KillAgentAsync();
        await ServerHasEndedAsync(old);
        Assert.Equal(key, await Cluster.ReadStoreAsync("leader"));
        var successor = await Cluster.WaitForLeaderAsync(Patience, otherThan: old);
        await Eventually.HoldsAsync("the guard has exited", Soon, () => !LinuxProcesses.IsAlive(guard));
        Assert.Contains("the lease was not renewed in time", old.LastLog(500), StringComparison.Ordinal);

        old.Start();
        await Cluster.WaitUntilStreamingAsync(old, Patience);
        await AssertWritableAsync(successor.Name);
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    public async Task Does_nothing_when_the_agent_comes_back_in_time_frozen_or_restarted()
    {
        var leader = await StartAsync(new ClusterOptions());
        var postmaster = leader.PostmasterPid();
        var guard = Guard(leader);
        var key = await Cluster.LeaderKeyAsync();
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);

        Send(leader.Agent.Pid, Signal.Stop);
        await Eventually.HoldsAsync("half of the lease has passed", Patience, async () =>
            await Cluster.Store.LeaseLeftAsync(key) < TimeSpan.FromSeconds(10)
        );
        Send(leader.Agent.Pid, Signal.Continue);
        await Cluster.Store.WaitForRenewalAsync(key, Soon);

        await leader.KillAgentAsync();
        leader.Start();
        await Eventually.HoldsAsync("the restarted agent reports that it is the leader", Soon, async () =>
            await leader.Rest.CheckAsync("/primary") == 200
        );
        await Eventually.HoldsAsync("the killed agent's lease has expired", Patience, async () =>
            await Cluster.Store.LeaseLeftAsync(key) < TimeSpan.Zero
        );
        Assert.Equal(postmaster, leader.PostmasterPid());
        Assert.Equal(guard, Guard(leader));
        Assert.Equal("", writer.Disturbance);
        await AssertWritableAsync(leader.Name);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }

    [Theory]
    [InlineData(Signal.Kill)]
    [InlineData(Signal.Stop)]
    public async Task Is_replaced_when_it_dies_or_hangs_and_nobody_notices(Signal signal)
    {
        var leader = await StartAsync(new ClusterOptions());
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);
        var first = Guard(leader);
        var began = Clock.GetTimestamp();

        Send(first, signal);
        await Eventually.HoldsAsync("a new guard is running", Soon, () =>
            Guards(leader)
                .Any(pid =>
                    pid != first
                    && leader.LastLog(100).Contains($"Lease guard started (pid {pid},", StringComparison.Ordinal)
                )
        );
        Measured.Note(
            $"time to replace the guard after the signal {signal}",
            Clock.GetElapsedTime(began),
            "1 s, plus 5 s if it hangs"
        );
        await Eventually.HoldsAsync("the first guard has exited", Soon, () => !LinuxProcesses.IsAlive(first));

        // The new guard must work too: it fences PostgreSQL if the agent is suspended now.
        Assert.Equal("", writer.Disturbance);
        Send(leader.Agent.Pid, Signal.Stop);
        await ServerHasEndedAsync(leader);
        Send(leader.Agent.Pid, Signal.Continue);
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    public async Task That_was_left_in_another_run_directory_counts_until_a_lease_is_confirmed()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                TtlSeconds = 30,
                LoopWaitSeconds = 10,
                RetryTimeoutSeconds = 10,
            }
        );
        var key = await Cluster.LeaderKeyAsync();
        await leader.KillAgentAsync();
        await Eventually.HoldsAsync("the killed agent's lease is about to expire", Patience, async () =>
            await Cluster.Store.LeaseLeftAsync(key) < TimeSpan.FromSeconds(9)
        );
        var since = Clock.GetTimestamp();
        var left = await Cluster.Store.LeaseLeftAsync(key) + TimeSpan.FromSeconds(1); // etcd rounds down
        await Cluster.Store.KillAllAsync();

        // The new agent finds no deadline in the new run directory, so it would let the primary run for another ten
        // seconds. The old guard must still fence it in time.
        var elsewhere = Directory.CreateDirectory(Path.Combine(leader.Folder, "another run")).FullName;
        ServiceUser.Own(elsewhere);
        leader.WriteConfiguration(
            leader.Configuration with
            {
                MoreLocal = new JsonObject { ["haagent"] = new JsonObject { ["run_dir"] = elsewhere } },
            }
        );
        leader.Start();
        await Eventually.HoldsAsync("the agent has found its primary", Soon, () =>
            leader.LastLog(500).Contains("deadline left by a predecessor: False", StringComparison.Ordinal)
        );
        await ServerHasEndedAsync(leader);
        Assert.True(
            Clock.GetElapsedTime(since) < left,
            $"The server was writable for {Clock.GetElapsedTime(since)}, but its lease had only {left} left."
        );

        Cluster.Store.StartAll();
        await Cluster.Store.WaitUntilHealthyAsync();
        await Cluster.WaitForLeaderAsync(Patience);
        await Eventually.HoldsAsync("only the guard of the new agent is left", Patience, () =>
            Guards(leader).Count == 0 && Guards(leader, elsewhere).Count == 1
        );
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    public async Task Lets_the_operator_decide_under_pause()
    {
        var leader = await StartAsync(new ClusterOptions { LoopWaitSeconds = 1 });
        var paused = await Cluster.Ctl.RunAsync(["pause", "--wait"]);
        Assert.Equal(0, paused.ExitCode);
        var postmaster = leader.PostmasterPid();
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);

        await leader.KillAgentAsync();
        await Eventually.HoldsAsync("the killed agent's leader key has expired", Patience, async () =>
            await Cluster.ReadStoreAsync("leader") is null
        );
        await writer.NextAcknowledgementAsync(Soon);
        Assert.Equal(postmaster, leader.PostmasterPid());
        Assert.Equal("", writer.Disturbance);
        Assert.Empty(Guards(leader));
    }

    [Fact]
    public async Task Leaves_a_switchover_alone_and_goes_with_its_agent()
    {
        var old = await StartAsync(new ClusterOptions());
        var candidate = Cluster.Nodes.First(n => n != old);
        await Cluster.WaitForReplicasAsync(2, Patience);
        var done = await Cluster.Ctl.RunAsync([
            "switchover",
            "--leader",
            old.Name,
            "--candidate",
            candidate.Name,
            "--force",
        ]);
        Assert.Equal(0, done.ExitCode);
        await Cluster.WaitUntilStreamingAsync(old, Patience);

        // After five cycles the old deadline has passed. A guard that was still armed would have stopped the replica.
        var postmaster = old.PostmasterPid();
        await Cluster.WaitForCyclesAsync(5, Patience);
        Assert.Equal(postmaster, old.PostmasterPid());
        Assert.DoesNotContain("was not renewed in time", old.LastLog(500), StringComparison.Ordinal);
        Assert.Equal(0, await old.StopAsync(Patience));
        Assert.Empty(Guards(old));
    }

    private static void Send(int pid, Signal signal) =>
        Assert.True(LinuxProcesses.Send(pid, signal), $"Process {pid} does not exist.");

    private static Task ServerHasEndedAsync(AgentProcess node) =>
        Eventually.HoldsAsync($"no process of PostgreSQL is left on {node.Name}", Patience, () =>
            node.PostgresProcesses().Count == 0
        );

    private static int Guard(AgentProcess node) => Assert.Single(Guards(node));

    /// <summary>
    /// Finds the guards by their command line, <c>haagent guard FILE</c>, where FILE is in the run directory.
    /// </summary>
    private static IReadOnlyList<int> Guards(AgentProcess node, string? runFolder = null) =>
        [
            .. LinuxProcesses
                .WorkingBelow(node.Folder)
                .Where(p =>
                    p.Title.Contains($" guard {runFolder ?? node.Configuration.RunFolder}/", StringComparison.Ordinal)
                )
                .Select(p => p.Pid),
        ];
}
