using System.Globalization;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

[Collection(nameof(Undisturbed))]
public class The_published_files : ClusterTest
{
    /// <summary>An environment in which no SDK can be found.</summary>
    private static readonly string[] NoSdk = ["-i", "PATH=/usr/bin:/bin", "HOME=/nonexistent"];

    private const int MostMebibytes = 80;

    /// <summary>Three times the goal, because cold caches on a busy machine increase even the CPU time.</summary>
    private static readonly TimeSpan MostPerCycle = TimeSpan.FromMilliseconds(50);

    public The_published_files() =>
        Assert.SkipUnless(AgentBinaries.AreNative, "This test needs the native programs. Run \"./build.sh e2e\".");

    [Fact]
    public async Task Run_where_no_SDK_is()
    {
        var agent = await Command.RunAsync("env", [.. NoSdk, AgentBinaries.Agent, "--version"], Soon);
        Assert.Equal(0, agent.ExitCode);
        Assert.Matches(@"^haagent (?!0\.0\.0)\d+\.\d+\.\d+", agent.Out);

        var ctl = await Command.RunAsync("env", [.. NoSdk, AgentBinaries.Ctl, "version"], Soon);
        Assert.Equal(0, ctl.ExitCode);
        Assert.Matches(@"^haagentctl version (?!0\.0\.0)\d+\.\d+\.\d+", ctl.Out);
    }

    [Fact]
    public async Task Make_a_cluster_and_stay_small()
    {
        var leader = await StartAsync(new ClusterOptions { Witness = false });
        Assert.Equal(200, await leader.Rest.CheckAsync("/primary"));
        var list = await Cluster.Ctl.RunAsync(["list", "-f", "json"]);
        Assert.True(list.ExitCode == 0, list.Err);
        Assert.Contains($"\"Member\": \"{leader.Name}\"", list.Out, StringComparison.Ordinal);
        Measured.Note("run time of haagentctl list", list.Took, "goal 0.15 s");

        const int Cycles = 3;
        await HeartbeatAsync(leader, 1);
        var before = leader.ProcessorTime();
        await HeartbeatAsync(leader, Cycles);
        var used = (leader.ProcessorTime() - before) / Cycles;
        Measured.Note("CPU time per cycle of an idle leader's agent", used, "0.017 s, or 0.1 s per minute");
        Assert.True(used < MostPerCycle, $"The agent used {used} of CPU time per cycle.");
        var resident = ResidentMebibytes(leader.Agent.Pid);
        Measured.Note("resident memory of the leader's agent", $"{resident:0} MB", $"{MostMebibytes} MB");
        Assert.InRange(resident, 1, MostMebibytes);
        await AssertWritableAsync(leader.Name);
    }

    /// <summary>Waits for <paramref name="count"/> more "no action" log lines. The agent logs one per cycle.</summary>
    private static async Task HeartbeatAsync(AgentProcess leader, int count)
    {
        var goal = Heartbeats() + count;
        await Eventually.HoldsAsync($"{leader.Name} has completed {count} more cycles", Patience, () =>
            Heartbeats() >= goal
        );

        int Heartbeats() =>
            File.ReadLines(leader.LogFile).Count(line => line.Contains("no action. I am (", StringComparison.Ordinal));
    }

    private static double ResidentMebibytes(int pid)
    {
        var line = File.ReadLines($"/proc/{pid}/status").First(l => l.StartsWith("VmRSS:", StringComparison.Ordinal));
        return double.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1], CultureInfo.InvariantCulture)
            / 1024;
    }
}
