using System.ComponentModel;
using System.Diagnostics;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Server.Processes;

namespace HaAgent.Postgres.Wal.Archiving;

/// <summary>Observes and interrupts the command for which the server's startup process waits.</summary>
internal sealed class RestoreCommandProbe(ServerStorage context)
{
    private Dictionary<int, ProcessSample> _samples = [];
    private int _shell;
    private Instant _workedAt;

    /// <summary>Returns how long the processes of the command have done no work; zero if no command runs.</summary>
    /// <param name="interval">The time between two calls.</param>
    public TimeSpan SampleIdleTime(TimeSpan interval)
    {
        var shell = FindShell();
        var samples = shell == 0 ? [] : ListTree(shell).Distinct().ToDictionary(pid => pid, ProcessSample.Read);
        var hasWorked = samples.Any(sample =>
            _samples.TryGetValue(sample.Key, out var before) && sample.Value.HasWorkedSince(before, interval)
        );
        var previousShell = _shell;
        _shell = shell;
        _samples = samples;
        if (shell == 0 || shell != previousShell || hasWorked)
        {
            _workedAt = context.Now;
            return TimeSpan.Zero;
        }

        return context.Now - _workedAt;
    }

    /// <summary>Makes the sampled command exit as it does for a file that the archive lacks.</summary>
    public void Interrupt()
    {
        // A command that has replaced its shell with exec has no trap.
        using var shell = PidFd.TryOpen(_shell);
        var hasTrap =
            FindShell() == _shell && ProcScan.GetTitle(_shell).Contains(HistoryFilter.Trap, StringComparison.Ordinal);
        if (hasTrap && shell?.Send(PidFd.SigUsr1) == true)
        {
            // A shell runs its trap only after the current program has exited.
            ProcFs.ListChildren(_shell).ForEach(KillTree);
        }
    }

    private static void KillTree(int pid)
    {
        try
        {
            using var process = Process.GetProcessById(pid);
            process.Kill(entireProcessTree: true);
        }
        catch (Exception e)
            when (e is ArgumentException or InvalidOperationException or Win32Exception or AggregateException)
        {
            // The process has exited, or it belongs to another user and the server must wait for it.
        }
    }

    private static IEnumerable<int> ListTree(int pid) => ProcFs.ListChildren(pid).SelectMany(ListTree).Prepend(pid);

    /// <summary>Returns the PID of the startup process's child, or 0 if there is none.</summary>
    private int FindShell()
    {
        if (context.Postmaster.Process is not ServerProcess.Running server)
        {
            return 0;
        }

        var startup = ProcFs
            .ListChildren(server.Pid)
            .Find(pid => BackendTitle.IsStartup(ProcScan.GetTitle(pid), context.Options.Scope));
        return startup == 0 ? 0 : ProcFs.ListChildren(startup).FirstOrDefault();
    }
}
