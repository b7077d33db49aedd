using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Effects;

/// <summary>Logs the result of a job.</summary>
internal static class JobResultLog
{
    public static void Write(ILogger logger, JobSpec spec, JobResult result, TimeSpan duration)
    {
        if (IsFailure(result))
        {
            EffectsLog.JobFailed(logger, spec.Label, duration.TotalSeconds, Describe(result));
        }
        else
        {
            EffectsLog.JobEnded(logger, spec.Label, duration.TotalSeconds, Describe(result));
        }
    }

    public static string Describe(JobResult result) =>
        result switch
        {
            JobResult.Done => "done",
            JobResult.Canceled => "canceled",
            JobResult.Failed failed => failed.Detail,
            JobResult.Aborted aborted => aborted.Detail,
            JobResult.Started { Outcome: StartOutcome.Running } => "PostgreSQL is ready",
            JobResult.Started { Outcome: StartOutcome.StillStarting } => "PostgreSQL is still starting",
            JobResult.Started { Outcome: StartOutcome.DeadlinePassed } started => $"not started: {started.Detail}",
            JobResult.Started started => started.Detail,
            JobResult.ShutDown { StreamingStandbys.IsEmpty: true } down =>
                $"shut down cleanly at {down.Facts.FinalPosition}; no standby was streaming",
            JobResult.ShutDown down =>
                $"shut down cleanly at {down.Facts.FinalPosition}; streaming standbys: {string.Join(", ", down.StreamingStandbys)}",
            JobResult.DivergenceChecked { Facts.Error.Length: > 0 } compared => compared.Facts.Error,
            JobResult.DivergenceChecked compared =>
                $"this node is at {compared.Facts.Local.Lsn} on timeline {compared.Facts.Local.Timeline}, "
                    + $"and the leader is on timeline {compared.Facts.LeaderTimeline}",
            JobResult.Rewound { Outcome: RewindOutcome.Done } => "done",
            JobResult.Rewound { Outcome: RewindOutcome.NotNeeded } => "no rewind was required",
            JobResult.Rewound { Outcome: RewindOutcome.NotStarted } rewound => $"will be retried: {rewound.Detail}",
            JobResult.Rewound rewound => rewound.Detail,
        };

    private static bool IsFailure(JobResult result) =>
        result switch
        {
            JobResult.Failed or JobResult.Aborted => true,
            JobResult.DivergenceChecked compared => compared.Facts.Error.Length > 0,
            JobResult.Started started => started.Outcome is StartOutcome.Failed or StartOutcome.DeadlinePassed,
            JobResult.Rewound rewound => rewound.Outcome is not (RewindOutcome.Done or RewindOutcome.NotNeeded),
            _ => false,
        };
}
