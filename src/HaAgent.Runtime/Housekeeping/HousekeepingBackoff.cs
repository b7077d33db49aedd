using HaAgent.Core.Node;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>Logs failed housekeeping tasks, and records when each task may run again.</summary>
internal sealed class HousekeepingBackoff(LoopServices loop)
{
    /// <summary>The backoff for a failed task, which would otherwise be due again immediately.</summary>
    public static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, Instant> _notBefore = new(StringComparer.Ordinal);
    private readonly RepeatFilter _failures = new(TimeSpan.FromMinutes(5), loop.Clock);

    public bool IsPostponed(HousekeepingTask task, Instant now) =>
        _notBefore.TryGetValue(task.Name, out var at) && now < at;

    /// <summary>Keeps the task from running before the given time. Nothing wakes the loop at that time.</summary>
    public void Postpone(HousekeepingTask task, Instant until) => _notBefore[task.Name] = until;

    public void HandleResult(HousekeepingTask task, WriteOutcome outcome)
    {
        if (outcome != WriteOutcome.Written)
        {
            HandleFailure(task, outcome.Describe());
        }
    }

    public void HandleResult(HousekeepingTask task, StepResult result)
    {
        if (result.IsInterrupted)
        {
            RetryAfter(task, RetryDelay);
        }
        else if (!result.Succeeded)
        {
            HandleFailure(task, result.Detail);
        }
    }

    public void HandleFailure(HousekeepingTask task, string detail) => HandleFailure(task, detail, RetryDelay);

    public void HandleFailure(HousekeepingTask task, string detail, TimeSpan delay)
    {
        HousekeepingLog.TaskFailed(
            loop.Logger,
            _failures.GetLevel(LogLevel.Warning, task.Name, detail),
            task.Name,
            detail
        );
        RetryAfter(task, delay);
    }

    /// <summary>Postpones the task, and wakes the loop after the delay.</summary>
    public void RetryAfter(HousekeepingTask task, TimeSpan delay)
    {
        _notBefore[task.Name] = Instant.Now(loop.Clock) + delay;
        loop.Background.Track(WakeAfterAsync(delay));
    }

    private async Task WakeAfterAsync(TimeSpan delay)
    {
        await Task.Delay(delay, loop.Clock);
        loop.Node.Wake();
    }
}
