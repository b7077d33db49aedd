using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.GuardSoak;

/// <summary>Suspends an agent while its lease guard and PostgreSQL keep running.</summary>
internal static class AgentSuspension
{
    /// <summary>Sends SIGSTOP to the agent and waits until all of its threads have stopped.</summary>
    public static async Task SuspendAsync(TestNode node)
    {
        LinuxProcesses.Send(node.Agent.Pid, Signal.Stop);
        await Eventually.HoldsAsync($"the agent of {node.Name} is suspended", MonitoredCluster.WaitTimeout, () =>
            Directory.EnumerateDirectories($"/proc/{node.Agent.Pid}/task").All(IsThreadStopped)
        );
    }

    /// <summary>
    /// Returns whether the thread is stopped. In <c>stat</c>, the state follows the name in parentheses; see proc(5).
    /// </summary>
    private static bool IsThreadStopped(string taskDirectory)
    {
        var stat = File.ReadAllText(Path.Combine(taskDirectory, "stat"));
        return stat[stat.LastIndexOf(')') + 2] == 'T';
    }
}
