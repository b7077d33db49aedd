using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Runtime.Status;

namespace HaAgent.Runtime.Loop;

/// <summary>
/// Collects metrics about the HA loop's decisions, cycles and leader changes. No decision depends on these metrics.
/// </summary>
internal sealed class LoopMeter
{
    private readonly HandoverMeter _handover = new();

    public LoopStatistics Statistics { get; private set; } = LoopStatistics.None;

    public void RecordDecision(NodeView view, Decision decision)
    {
        _handover.Update(view, decision);
        var reason = decision.Reason.Id;
        Statistics = Statistics with
        {
            DecisionCounts = Statistics.DecisionCounts.SetItem(
                reason,
                Statistics.DecisionCounts.GetValueOrDefault(reason) + 1
            ),
            LastHandover = _handover.Last,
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
