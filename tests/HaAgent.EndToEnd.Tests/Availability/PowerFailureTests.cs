using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Availability;

/// <summary>Tests the recovery from the lock files that killed servers leave behind.</summary>
public class PowerFailureTests(ITestOutputHelper output) : WriteGapTestBase
{
    private const int Rounds = 20;
    private const int MaxDelaySeconds = 15;

    [Fact]
    public async Task RecoversWithAllRows_WhenAllMembersAreKilledRepeatedly()
    {
        var unshare = await CommandRunner.RunAsync("unshare", ["-pf", "--mount-proc", "true"], ShortTimeout);
        Assert.SkipUnless(unshare.ExitCode == 0, "This user cannot create a PID namespace.");
        var seed = Environment.GetEnvironmentVariable("HAAGENT_TEST_SEED") is { } text
            ? int.Parse(text, CultureInfo.InvariantCulture)
            : Random.Shared.Next();
        output.WriteLine($"HAAGENT_TEST_SEED={seed}");
        var random = new Random(seed);
        await StartAsync(
            new()
            {
                DcsOverrides = new() { ["synchronous_mode"] = true, ["synchronous_mode_strict"] = true },
            }
        );
        await WaitForSyncStandbysAsync(1);
        await using var writer = await StartWriterAsync();
        var gaps = new List<double>();

        for (var round = 1; round <= Rounds; round++)
        {
            // Scale the delay to the last recovery, so that it can end in any phase on a machine of any speed.
            var delay = TimeSpan.FromSeconds(random.NextDouble() * Math.Min(gaps.LastOrDefault(5), MaxDelaySeconds));
            await Task.Delay(delay, TestContext.Current.CancellationToken);
            var killedAt = TimeProvider.System.GetTimestamp();
            await RebootAllAsync(random);

            // Without this wait, the next round interrupts the start, the crash recovery or the election.
            if (random.Next(2) == 0 || round == Rounds)
            {
                await writer.WaitForCommitAsync(RecoveryTimeout);
                gaps.Add(TimeProvider.System.GetElapsedTime(killedAt).TotalSeconds);
                output.WriteLine($"round {round}: {gaps[^1]:0.0} s without writes");
                await Cluster.WaitForReplicasAsync(2, RecoveryTimeout);
            }
        }

        TestArtifacts.RecordMeasurement(
            $"{Rounds} power failures",
            $"at most {gaps.Max():0.0} s without writes",
            "writes resume"
        );
        await AssertLeaderHasAllRowsAsync(writer);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        Assert.All(Cluster.Nodes, node => Assert.Equal(0, CountLogLines(node, "FATAL:  lock file")));
    }

    [Theory]
    [InlineData("THREAD\n")]
    [InlineData("")]
    [InlineData("\0\0\0\0")]
    public async Task StartsPrimary_WhenLockFilesAreStale(string content)
    {
        using var sockets = TempDirectory.Create("sockets");
        ServiceUser.TakeOwnership(sockets.Path);
        var parameters = new JsonObject { ["unix_socket_directories"] = sockets.Path };
        var leader = await StartAsync(
            new()
            {
                Nodes = 1,
                LocalOverrides = new() { ["postgresql"] = new JsonObject { ["parameters"] = parameters } },
            }
        );
        content = content.Replace("THREAD", FindThread(leader), StringComparison.Ordinal);

        LinuxProcesses.Suspend(leader.Agent.Pid);
        leader.KillPostgres();
        await File.WriteAllTextAsync(Path.Join(leader.DataDirectory, "postmaster.pid"), content);
        await File.WriteAllTextAsync(Directory.GetFiles(sockets.Path, "*.lock").Single(), content);
        leader.Agent.Send(Signal.Continue);

        await WaitUntilWritesResumeAsync();
    }

    [Fact]
    public async Task RewindsFormerPrimary_WhenItsLockFileNamesThread()
    {
        var leader = await StartAsync(TwoNodes);
        await Cluster.KillHostAndRevokeLeaseAsync(leader);
        var successor = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: leader);
        var lockFile = Path.Join(leader.DataDirectory, "postmaster.pid");
        await File.WriteAllLinesAsync(lockFile, [FindThread(successor), .. File.ReadLines(lockFile).Skip(1)]);

        leader.Start();

        await Cluster.WaitUntilStreamingAsync(leader, LongTimeout);
        Assert.Equal(0, CountLogLines(leader, "FATAL:  lock file"));
    }

    /// <summary>Returns the ID of the agent's second thread, which runs for as long as the agent does.</summary>
    private static string FindThread(TestNode node) =>
        Path.GetFileName(Directory.GetDirectories($"/proc/{node.Agent.Pid}/task")[1]);

    private async Task RebootAllAsync(Random random)
    {
        foreach (var node in Cluster.Nodes)
        {
            Assert.True(node.IsRunning, $"The agent of {node.Name} has {node.ProcessStatus}.");
            node.Agent.Send(Signal.Kill);
        }

        await Task.WhenAll(Cluster.Nodes.Select(node => node.KillHostAsync()));
        foreach (var node in Cluster.Nodes)
        {
            // The shell is the init process. It varies the first PID, so that old PIDs belong to various new threads.
            var init = $"""echo {random.Next(1, 40)} >/proc/sys/kernel/ns_last_pid; "$@"; exit""";
            node.Start(wrapper: ["unshare", "--pid", "--kill-child", "--mount-proc", "sh", "-c", init, "init"]);
        }
    }
}
