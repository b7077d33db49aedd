using HaAgent.Core.Decisions;
using HaAgent.Diagnostics.Events;
using HaAgent.Runtime.Status;

namespace HaAgent.Runtime.Loop;

/// <summary>
/// Collects metrics about the HA loop's decisions, cycles and leader changes. No decision depends on these metrics.
/// </summary>
internal sealed class LoopMeter(IEventSink? events)
{
    public LoopStatistics Statistics { get; private set; } = LoopStatistics.None;

    public void RecordDecision(Decision decision)
    {
        var reason = decision.Reason.Id;
        Statistics = Statistics with
        {
            DecisionCounts = Statistics.DecisionCounts.SetItem(
                reason,
                Statistics.DecisionCounts.GetValueOrDefault(reason) + 1
            ),
            LastHandover = events?.LastPromotion ?? [],
        };
    }

    public void RecordDcsWarning() =>
        Statistics = Statistics with { DcsMarginWarnings = Statistics.DcsMarginWarnings + 1 };

    public void RecordSchedulingWarning() =>
        Statistics = Statistics with { SchedulingMarginWarnings = Statistics.SchedulingMarginWarnings + 1 };

    /// <summary>Records the end of a cycle.</summary>
    /// <param name="duration">How long the loop was awake.</param>
    public void RecordCycle(TimeSpan duration) =>
        Statistics = Statistics with { CycleDurations = Statistics.CycleDurations.With(duration) };
}
