using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.GuardFigures;

/// <summary>Suspends an agent while its lease guard and PostgreSQL keep running.</summary>
internal static class Freezing
{
    /// <summary>Sends SIGSTOP to the agent and waits until all of its threads have stopped.</summary>
    public static async Task StopAsync(AgentProcess node)
    {
        LinuxProcesses.Send(node.Agent.Pid, Signal.Stop);
        await Eventually.HoldsAsync($"the agent of {node.Name} is suspended", Squad.Patience, () =>
            Directory.EnumerateDirectories($"/proc/{node.Agent.Pid}/task").All(StandsStill)
        );
    }

    /// <summary>Reads the state field of proc(5), which follows the name in parentheses.</summary>
    private static bool StandsStill(string task)
    {
        var stat = File.ReadAllText(Path.Combine(task, "stat"));
        return stat[stat.LastIndexOf(')') + 2] == 'T';
    }
}
