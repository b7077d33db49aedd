using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>One process of a server that runs is stopped until this is disposed.</summary>
internal sealed class StoppedProcess : IDisposable
{
    private readonly int _pid;
    private bool _stopped = true;

    private StoppedProcess(int pid) => _pid = pid;

    /// <summary>The replica receives no WAL.</summary>
    public static StoppedProcess ReceiverOf(AgentProcess replica) => Of(replica, "walreceiver");

    /// <summary>A base backup of that server waits at its beginning. On a fast disk it would be over before a test has seen it.</summary>
    public static StoppedProcess CheckpointerOf(AgentProcess source) => Of(source, "checkpointer");

    private static StoppedProcess Of(AgentProcess node, string title)
    {
        var process = node.PostgresProcesses().Single(p => p.Title.Contains(title, StringComparison.Ordinal));
        LinuxProcesses.Send(process.Pid, Signal.Stop);
        return new StoppedProcess(process.Pid);
    }

    public void Dispose()
    {
        if (_stopped)
        {
            _stopped = false;
            LinuxProcesses.Send(_pid, Signal.Continue);
        }
    }
}
