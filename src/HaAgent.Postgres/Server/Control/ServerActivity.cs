using HaAgent.Platform.Linux;
using HaAgent.Postgres.Server.Processes;

namespace HaAgent.Postgres.Server.Control;

/// <summary>Observes and resumes single server processes through <c>/proc</c>, without SQL or disk access.</summary>
internal static class ServerActivity
{
    /// <summary>Returns a hash of the counters of the startup process; 0 if there is no such process.</summary>
    /// <remarks>
    /// The counters of a running command are left out, because a command that retries for ever uses CPU time too. Each
    /// new command counts as progress through its PID.
    /// </remarks>
    public static long SampleRecovery(Postmaster postmaster, string clusterName) =>
        postmaster
            .GetChildren()
            .Where(child => BackendTitle.IsStartup(child.Title, clusterName))
            .Select(startup =>
                HashCode.Combine(
                    startup,
                    ProcScan.GetCpuTicks(startup.Pid),
                    ProcScan.GetBytesRead(startup.Pid),
                    ProcScan.FindChildren(startup.Pid).FirstOrDefault()
                )
            )
            .FirstOrDefault();

    /// <summary>Sends SIGCONT to a stopped walsender of this postmaster.</summary>
    /// <returns>The title of the walsender, or null if no signal was sent.</returns>
    public static string? ResumeWalSender(Postmaster postmaster, int pid)
    {
        using var process = PidFd.TryOpen(pid);
        if (process is null || !ProcScan.IsStopped(pid))
        {
            return null;
        }

        var sender = postmaster.GetChildren().Find(child => child.Pid == pid && HungWalSenders.IsWalSender(child));
        return sender.Pid == pid && process.Send(PidFd.SigCont) ? sender.Title : null;
    }
}
