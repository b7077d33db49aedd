using HaAgent.Core;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Server;

namespace HaAgent.Shared.Nodes;

/// <summary>Assertions on the decision that the rules make for a view.</summary>
internal static class DecisionAssertions
{
    /// <summary>Asserts the type and the reason of the decision, and returns the decision.</summary>
    public static T AssertDecision<T>(this Given given, ReasonId reason)
        where T : Decision
    {
        var decision = Decider.Decide((NodeView)given).Decision;
        Assert.Equal(reason, decision.Reason.Id);
        return Assert.IsType<T>(decision);
    }

    /// <summary>Asserts that a job of the given type is started for the given reason, and returns the job.</summary>
    public static T AssertStartsJob<T>(this Given given, ReasonId reason)
        where T : JobSpec => Assert.IsType<T>(given.AssertDecision<Decision.StartJob>(reason).Job);

    /// <summary>Asserts the type of the decision, and returns the decision.</summary>
    public static T AssertDecisionType<T>(this Given given)
        where T : Decision => Assert.IsType<T>(Decider.Decide((NodeView)given).Decision);
}
