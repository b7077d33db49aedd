using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>Keeps one process of a running PostgreSQL server suspended until this object is disposed.</summary>
internal sealed class SuspendedProcess : IDisposable
{
    private readonly int _pid;
    private bool _isSuspended = true;

    private SuspendedProcess(int pid) => _pid = pid;

    /// <summary>Suspends the WAL receiver, so that the replica receives no WAL.</summary>
    public static SuspendedProcess SuspendWalReceiver(TestNode replica) => Suspend(replica, "walreceiver");

    /// <summary>
    /// Suspends the checkpointer, which blocks a base backup at its initial checkpoint. On a fast disk, the backup
    /// would otherwise finish before a test could observe it.
    /// </summary>
    public static SuspendedProcess SuspendCheckpointer(TestNode source) => Suspend(source, "checkpointer");

    /// <summary>Suspends the only WAL sender, so that no further WAL leaves the host.</summary>
    public static SuspendedProcess SuspendWalSender(TestNode primary) => Suspend(primary, "walsender");

    /// <summary>Suspends the startup process, which blocks WAL replay and a promotion.</summary>
    public static SuspendedProcess SuspendStartup(TestNode replica) => Suspend(replica, ": startup");

    private static SuspendedProcess Suspend(TestNode node, string title)
    {
        var process = node.GetPostgresProcesses().Single(p => p.Title.Contains(title, StringComparison.Ordinal));
        LinuxProcesses.Suspend(process.Pid);
        return new SuspendedProcess(process.Pid);
    }

    public void Dispose()
    {
        if (_isSuspended)
        {
            _isSuspended = false;
            LinuxProcesses.Send(_pid, Signal.Continue);
        }
    }
}
