using HaAgent.Core.Loop;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Tests.Decisions;

/// <summary>Assertions on the decision that the rules make for a view.</summary>
internal static class Rulings
{
    /// <summary>Asserts the type and the reason of the decision, and returns it.</summary>
    public static T MustDecide<T>(this Given given, ReasonId reason)
        where T : Decision
    {
        var decision = Decider.Decide((NodeView)given).Decision;
        Assert.Equal(reason, decision.Reason.Id);
        return Assert.IsType<T>(decision);
    }

    /// <summary>Asserts that a job of the given type is started for the given reason, and returns the job.</summary>
    public static T MustStart<T>(this Given given, ReasonId reason)
        where T : JobSpec => Assert.IsType<T>(given.MustDecide<Decision.StartJob>(reason).Job);

    /// <summary>Asserts the type of the decision, and returns it.</summary>
    public static T Decided<T>(this Given given)
        where T : Decision => Assert.IsType<T>(Decider.Decide((NodeView)given).Decision);
}
