using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>Keeps one process of a running PostgreSQL server suspended until this object is disposed.</summary>
internal sealed class StoppedProcess : IDisposable
{
    private readonly int _pid;
    private bool _stopped = true;

    private StoppedProcess(int pid) => _pid = pid;

    /// <summary>Keeps a replica from receiving WAL.</summary>
    public static StoppedProcess ReceiverOf(AgentProcess replica) => Of(replica, "walreceiver");

    /// <summary>
    /// Blocks a base backup of the server at its initial checkpoint. On a fast disk, the backup would otherwise finish
    /// before a test could observe it.
    /// </summary>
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
