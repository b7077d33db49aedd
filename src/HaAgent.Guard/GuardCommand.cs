using HaAgent.Guard.Deadlines;
using HaAgent.Guard.Enforcement;
using HaAgent.Guard.Processes;
using HaAgent.Platform.Linux;

namespace HaAgent.Guard;

/// <summary>
/// The entry point of the lease guard process, <c>haagent guard FILE</c>. The guard terminates PostgreSQL if the agent
/// does not renew its leader lease in time. Only the agent starts this process.
/// </summary>
public static class GuardCommand
{
    /// <summary>Runs the guard until it is no longer needed.</summary>
    /// <param name="recordPath">
    /// The path of the deadline record, the file in which the agent records how long PostgreSQL may accept writes.
    /// </param>
    /// <returns>
    /// The exit code: 0 if there is nothing left to guard or another guard has taken over; 1 if the guard could not
    /// start.
    /// </returns>
    public static int Run(string recordPath)
    {
        GuardSetup.Detach();
        var log = new GuardLogWriter();
        try
        {
            using var record = DeadlineRecord.OpenForGuard(recordPath);
            using var server = new ServerProcesses([record.GetDataDirectory().ToArray()], () =>
                record.State == DeadlineState.Fired
            );
            using var timer = new BoottimeTimer();
            using var wakeUps = new WakeUpListener(recordPath);
            var loop = new GuardLoop(record, server, timer, wakeUps, log);
            loop.WarmUp();

            // Kubernetes has no settings for these limits, so their absence in a Pod is no cause for a warning.
            var isInPod = Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") is not null;
            GuardSetup.EnableProtections().ForEach(isInPod ? log.BufferInfo : log.BufferWarning);

            record.RegisterGuard(Environment.ProcessId);
            log.BufferStarted(Environment.ProcessId, record.GetDataDirectory());
            loop.Run();
            return 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            log.BufferWarning(e.Message);
            log.Flush(GuardLogWriter.WriteTimeoutMs);
            return 1;
        }
    }
}
