using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Deployment;

[Collection(nameof(NonParallel))]
public class NativeExecutableTests : ClusterTestBase
{
    /// <summary>Arguments for <c>env</c> that create an environment in which no .NET SDK can be found.</summary>
    private static readonly string[] NoSdkEnvArguments = ["-i", "PATH=/usr/bin:/bin", "HOME=/nonexistent"];

    /// <summary>More than half of the resident memory is the executable's file, which the kernel can reclaim.</summary>
    private const long MaxResidentBytes = 80 << 20;
    private const long MaxAnonymousBytes = 32 << 20;

    /// <summary>Generous, because cold caches on a busy machine increase even the CPU time.</summary>
    private static readonly TimeSpan MaxCpuTimePerCycle = TimeSpan.FromMilliseconds(50);

    public NativeExecutableTests() =>
        Assert.SkipUnless(AgentBinaries.AreNative, "This test needs the native programs. Run \"./build.sh e2e\".");

    [Fact]
    public Task ProgramsAreHardened() => ElfAssert.AreHardenedAsync(Path.GetDirectoryName(AgentBinaries.Ctl)!);

    [Fact]
    public async Task RunsWithoutDotNetSdk()
    {
        var agent = await CommandRunner.RunAsync(
            "env",
            [.. NoSdkEnvArguments, AgentBinaries.Agent, "--version"],
            ShortTimeout
        );
        Assert.Equal(0, agent.ExitCode);
        Assert.Matches(@"^haagent (?!0\.0\.0)\d+\.\d+\.\d+", agent.Out);

        var ctl = await CommandRunner.RunAsync(
            "env",
            [.. NoSdkEnvArguments, AgentBinaries.Ctl, "version"],
            ShortTimeout
        );
        Assert.Equal(0, ctl.ExitCode);
        Assert.Matches(@"^haagentctl version (?!0\.0\.0)\d+\.\d+\.\d+", ctl.Out);
    }

    /// <summary>Detects large regressions. <c>./build.sh bench footprint</c> measures the actual use.</summary>
    [Fact]
    public async Task IdleLeaderStaysWithinMemoryAndCpuLimits()
    {
        var leader = await StartAsync(new ClusterOptions { UseWitness = false });
        Assert.Equal(200, await leader.Rest.CheckHealthAsync("/primary"));
        var list = await Cluster.Ctl.RunAsync(["list", "-f", "json"]);
        Assert.True(list.ExitCode == 0, list.Err);
        Assert.Contains($"\"Member\": \"{leader.Name}\"", list.Out, StringComparison.Ordinal);

        // The startup ends with the first round of checks and a full garbage collection, after about 15 s.
        const int StartupCycles = 4;
        const int Cycles = 3;
        await WaitForHeartbeatsAsync(leader, StartupCycles);
        var before = leader.GetProcessorTime();
        await WaitForHeartbeatsAsync(leader, Cycles);
        var used = (leader.GetProcessorTime() - before) / Cycles;
        Assert.True(used < MaxCpuTimePerCycle, $"The agent used {used} of CPU time per cycle.");
        Assert.InRange(leader.Agent.ReadMemory("VmRSS"), 1, MaxResidentBytes);
        Assert.InRange(leader.Agent.ReadMemory("RssAnon"), 1, MaxAnonymousBytes);
        await AssertWritableAsync(leader.Name);
    }

    /// <summary>Waits for <paramref name="count"/> more "no action" log lines. The agent logs one per cycle.</summary>
    private static async Task WaitForHeartbeatsAsync(TestNode leader, int count)
    {
        var target = CountHeartbeats() + count;
        await Eventually.HoldsAsync($"{leader.Name} has completed {count} more cycles", LongTimeout, () =>
            CountHeartbeats() >= target
        );

        int CountHeartbeats() => leader.CountLogged(LogId.Heartbeat, "no action");
    }
}
