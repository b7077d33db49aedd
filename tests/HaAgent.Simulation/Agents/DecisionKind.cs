using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;

namespace HaAgent.Simulation.Agents;

/// <summary>The type of a decision together with its reason. Coverage statistics and scenarios use this pair.</summary>
/// <param name="DecisionType">The type of the decision or, if the decision starts a job, the type of the job.</param>
/// <param name="Reason">The reason for the decision.</param>
internal readonly record struct DecisionKind(Type DecisionType, ReasonId Reason)
{
    /// <summary>The prefix of the coverage counters for decisions.</summary>
    public const string CoveragePrefix = "decided ";

    public static DecisionKind From(Decision decision) =>
        new(decision is Decision.StartJob start ? start.Job.GetType() : decision.GetType(), decision.Reason.Id);

    /// <summary>Returns the form that scenarios and reports use, for example <c>Stop for RewindNeeded</c>.</summary>
    public override string ToString() => $"{DecisionType.Name} for {Reason}";
}
