using HaAgent.Model.Findings;
using HaAgent.Model.Values;

namespace HaAgent.Features.Health.Scheduling;

/// <summary>Decides when one check is due, and keeps its last findings. Thread-safe.</summary>
internal sealed class ScheduledCheck(NodeCheck check, TimeProvider clock)
{
    private const string Unconfirmed = "could not be checked again";

    /// <summary>
    /// How soon a new fault is checked again, so that a second run confirms it before it is reported.
    /// </summary>
    private static readonly TimeSpan ConfirmationInterval = TimeSpan.FromSeconds(5);

    /// <summary>How much older than its schedule allows a result may be: one round of checks, and one run.</summary>
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(25);

    private readonly Lock _lock = new();
    private readonly BlockingProbe<CheckResult> _probe = new(clock, check.MayBlock);
    private Task _run = Task.CompletedTask;
    private (Instant At, string Situation)? _lastStart;
    private volatile Finding[]? _findings;
    private volatile TimedReadings? _readings;

    private volatile bool _hasNewFault;

    public CheckSchedule Schedule => check.Schedule;

    public bool FindsStartFaults => check.FindsStartFaults;

    public bool HasResult => _findings is not null;

    public IEnumerable<Finding> GetFindings(CheckContext context) =>
        check.AppliesTo(context) ? _findings ?? [ReportGap(context, "its first run has not finished")] : [];

    /// <summary>Returns what the last run has observed, with its present age; nothing if the next is overdue.</summary>
    public MemberReadings GetReadings(CheckContext context)
    {
        if (!check.AppliesTo(context) || _readings is not { } last)
        {
            return MemberReadings.None;
        }

        var age = Instant.Now(clock) - last.At;
        return age > Schedule.AtRest + MaxDelay ? MemberReadings.None : last.Readings.AgedBy(age);
    }

    /// <summary>Starts the check if it is due. Returns the run that is in progress, which never throws.</summary>
    /// <param name="situation">A text that changes whenever the last findings may have become outdated.</param>
    /// <param name="isRead">Whether a person is waiting for the findings.</param>
    public Task RunIfDueAsync(CheckContext context, string situation, bool isRead = false)
    {
        lock (_lock)
        {
            var isDue =
                _lastStart is not { } last || IsDue(Instant.Now(clock) - last.At, last.Situation != situation, isRead);
            return isDue || !check.AppliesTo(context) ? StartUnlessRunning(context, situation) : _run;
        }
    }

    /// <summary>Waits for a run that starts after this call.</summary>
    public async Task RunAgainAsync(CheckContext context, string situation)
    {
        await _run;
        await StartUnlessRunning(context, situation);
    }

    private bool IsDue(TimeSpan age, bool hasChanged, bool isRead)
    {
        var hasFault = _findings?.Any(finding => finding.IsFault || finding.Severity == Severity.Unknown) == true;
        return age >= (isRead ? Schedule.WhenRead : Schedule.AtRest)
            || (hasChanged && age >= Schedule.AfterChange)
            || (hasFault && age >= (_hasNewFault ? ConfirmationInterval : Schedule.AfterFault));
    }

    private Task StartUnlessRunning(CheckContext context, string situation)
    {
        lock (_lock)
        {
            if (!check.AppliesTo(context))
            {
                // The last findings will be outdated when the check applies again, as after two switchovers.
                _lastStart = null;
                _findings = null;
                _readings = null;
            }
            else if (_run.IsCompleted)
            {
                _lastStart = (Instant.Now(clock), situation);
                _run = RunAsync(context);
            }

            return _run;
        }
    }

    private async Task RunAsync(CheckContext context)
    {
        var startedAt = Instant.Now(clock);
        var known = _findings ?? [];
        var earlier = known
            .Where(finding => finding.Kind != FindingCatalog.NotChecked)
            .Select(finding => MarkUnconfirmed(finding, context));
        var (result, error) = await _probe.RunAsync(async () =>
        {
            // A lazy sequence may block or throw, too.
            var lazy = await check.RunAsync(context with { Earlier = earlier });
            return lazy with { Findings = [.. lazy.Findings] };
        });
        var findings = result?.Findings.ToArray();
        _readings = result is null ? null : new(result.Readings, startedAt);
        _hasNewFault = findings?.Any(finding => finding.IsFault && !known.Any(old => old.Key == finding.Key)) == true;
        _findings = findings ?? [ReportGap(context, "the check has failed or hangs").WithDetail(error), .. earlier];
    }

    private static Finding MarkUnconfirmed(Finding finding, CheckContext context)
    {
        // The member may have been demoted since, and an advised query may name a process that has ended.
        finding = finding.Question == Question.Writes ? finding.ForRole(context.IsLeader) : finding;
        finding = context.Commands.IsQuery(finding.Command) ? finding with { Command = null } : finding;
        if (finding.Evidence?.EndsWith(Unconfirmed, StringComparison.Ordinal) == true)
        {
            return finding;
        }

        return finding with
        {
            Evidence = finding.Evidence is null ? Unconfirmed : $"{finding.Evidence}; {Unconfirmed}",
        };
    }

    private Finding ReportGap(CheckContext context, string evidence) =>
        FindingCatalog.NotChecked.Unknown(
            $"{check.Subject} could not be checked",
            evidence,
            "If this lasts, look for errors in the log.",
            command: null
        ) with
        {
            // A replica accepts no writes now, so its checks matter only for a failover.
            Question = check.Question == Question.Writes && !context.IsLeader ? Question.Failover : check.Question,
        };

    private sealed record TimedReadings(MemberReadings Readings, Instant At);
}
