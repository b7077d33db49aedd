using HaAgent.Model.Findings;
using HaAgent.Model.Values;

namespace HaAgent.Checks;

/// <summary>Decides when one check is due, and keeps its last findings. Thread-safe.</summary>
internal sealed class ScheduledCheck(NodeCheck check, TimeProvider clock)
{
    private static readonly TimeSpan ContinuousInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan IntervalAfterChange = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan IntervalAfterFault = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan RareInterval = TimeSpan.FromMinutes(10);

    private readonly Lock _lock = new();
    private readonly BlockingProbe<Finding[]> _probe = new(clock);
    private Task _run = Task.CompletedTask;
    private (Instant At, string Situation)? _lastStart;
    private volatile Finding[]? _findings;

    /// <summary>Whether the last run has found a fault that a second run must confirm before it is reported.</summary>
    private volatile bool _hasNewFault;

    public CheckSchedule Schedule => check.Schedule;

    public bool HasResult => _findings is not null;

    public IEnumerable<Finding> GetFindings(CheckContext context) =>
        _findings ?? [ReportGap(context, "the agent has just started")];

    /// <summary>Starts the check if it is due. Returns the run that is in progress, which never throws.</summary>
    /// <param name="situation">A text that changes whenever the last findings may have become outdated.</param>
    public Task RunIfDueAsync(CheckContext context, string situation)
    {
        lock (_lock)
        {
            var isDue =
                _lastStart is not { } last || Instant.Now(clock) >= last.At + GetInterval(last.Situation != situation);
            return isDue ? StartUnlessRunning(context, situation) : _run;
        }
    }

    /// <summary>Waits for a run that starts after this call.</summary>
    public async Task RunAgainAsync(CheckContext context, string situation)
    {
        await _run;
        await StartUnlessRunning(context, situation);
    }

    private TimeSpan GetInterval(bool hasChanged) =>
        check.Schedule switch
        {
            CheckSchedule.Continuous => hasChanged ? TimeSpan.Zero : ContinuousInterval,
            _ when hasChanged || _hasNewFault => IntervalAfterChange,
            _ when _findings?.Any(finding => finding.IsFault || finding.Severity == Severity.Unknown) == true =>
                IntervalAfterFault,
            _ => RareInterval,
        };

    private Task StartUnlessRunning(CheckContext context, string situation)
    {
        lock (_lock)
        {
            if (_run.IsCompleted)
            {
                _lastStart = (Instant.Now(clock), situation);
                _run = RunAsync(context);
            }

            return _run;
        }
    }

    private async Task RunAsync(CheckContext context)
    {
        var (findings, error) = await _probe.RunAsync(async () => [.. await check.RunAsync(context)]);
        var known = (_findings ?? []).Select(finding => finding.Key).ToList();
        _hasNewFault = findings?.Any(finding => finding.IsFault && !known.Contains(finding.Key)) == true;
        _findings = findings ?? [ReportGap(context, "the check has failed or hangs") with { Detail = error }];
    }

    private Finding ReportGap(CheckContext context, string evidence) =>
        FindingCatalog.NotChecked.Unknown(
            $"{check.Subject} could not be checked",
            evidence,
            "Run the checks again.",
            context.Commands.Doctor()
        ) with
        {
            Question = check.Question == Question.Writes && !context.IsLeader ? Question.Failover : check.Question,
        };
}
