using System.Globalization;
using System.Runtime.InteropServices;
using HaAgent.Platform.Linux;

namespace HaAgent.Guard;

/// <summary>
/// Configures the lease guard process so that it keeps running under CPU and memory pressure, as far as its privileges
/// allow.
/// </summary>
internal static unsafe class GuardSetup
{
    /// <summary>The highest <c>oom_score_adj</c> that causes no warning. The systemd unit sets this value.</summary>
    private const int MaxOomScoreAdjustment = -900;

    /// <summary>
    /// Leaves the agent's process session (<c>setsid</c>) and ignores termination signals. The guard then survives
    /// signals meant for the agent, and the SIGXFSZ that is raised when the log file reaches systemd's
    /// <c>LimitFSIZE</c>.
    /// </summary>
    public static void Detach()
    {
        _ = Libc.setsid();
        _ = Libc.signal(Libc.SIGHUP, Libc.SIG_IGN);
        _ = Libc.signal(Libc.SIGINT, Libc.SIG_IGN);
        _ = Libc.signal(Libc.SIGTERM, Libc.SIG_IGN);
        _ = Libc.signal(Libc.SIGXFSZ, Libc.SIG_IGN);
    }

    /// <summary>Locks the guard's memory, requests real-time priority and opts out of the OOM killer.</summary>
    /// <returns>
    /// One warning for each protection that is missing. Each warning names the systemd setting that fixes the problem.
    /// </returns>
    public static List<string> EnableProtections()
    {
        var warnings = new List<string>();
        if (Libc.mlockall(Libc.MCL_CURRENT | Libc.MCL_FUTURE | Libc.MCL_ONFAULT) != 0)
        {
            warnings.Add(DescribeFailure("could not lock memory", "LimitMEMLOCK=infinity"));
        }

        var priority = 1;
        if (Libc.sched_setscheduler(0, Libc.SCHED_FIFO, &priority) != 0)
        {
            warnings.Add(DescribeFailure("could not set real-time priority", "LimitRTPRIO=1"));
        }

        try
        {
            File.WriteAllText("/proc/self/oom_score_adj", "-1000");
        }
        catch (Exception e) when (e is UnauthorizedAccessException or IOException)
        {
            var score = File.ReadAllText("/proc/self/oom_score_adj").Trim();
            if (
                !int.TryParse(score, CultureInfo.InvariantCulture, out var adjustment)
                || adjustment > MaxOomScoreAdjustment
            )
            {
                warnings.Add(
                    $"the OOM killer may kill the guard (oom_score_adj {score}). Set OOMScoreAdjust=-900 in the systemd unit; a container must also permit it"
                );
            }
        }

        return warnings;
    }

    private static string DescribeFailure(string problem, string setting) =>
        $"{problem} ({Marshal.GetLastPInvokeErrorMessage()}). Set {setting} in the systemd unit; a container must also permit it";
}
