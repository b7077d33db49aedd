using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Checks that every wait declares how it ends.</summary>
public class WaitsTests
{
    /// <summary>The reasons for which each rule waits in the examples, by rule ID.</summary>
    /// <remarks>The rule reference shows these. It omits the random views, which change with every example.</remarks>
    internal static ILookup<string, ReasonId> ReasonsByRule { get; } =
        FindWaits(RuleTests.Examples.Select(example => example.View));

    private static ILookup<string, ReasonId> FindWaits(IEnumerable<NodeView> views) =>
        views
            .Select(Decider.Decide)
            .Where(result => result.Decision is Decision.Wait)
            .Select(result => (result.RuleId, result.Decision.Reason.Id))
            .Distinct()
            .ToLookup(wait => wait.RuleId, wait => wait.Id);

    [Fact]
    public void EveryRuleThatWaitsDeclaresTheEnd() =>
        Assert.Empty(
            from rule in ReasonsByRule.Concat(FindWaits(RandomViews.All))
            from reason in rule
            where Waits.FindEnd(reason) is null
            select $"{rule.Key} {reason}"
        );

    [Fact]
    public void EveryOperatorWaitIsInTheDocumentedList() =>
        Assert.Empty(
            Enum.GetValues<ReasonId>().Select(Waits.FindEnd).OfType<WaitEnd.Operator>().Except(Waits.ForOperator)
        );

    [Fact]
    public void MemberPublishesTheCommand_WhenItWaitsForAnOperator()
    {
        var waits =
            from example in RuleTests.Examples
            let end = Waits.FindEnd(example.Reason) as WaitEnd.Operator
            where end is not null && example.ExpectedType == typeof(Decision.Wait)
            // A pause is not a problem while the cluster has a leader that can serve.
            where
                end != Waits.Pause
                || example.View.IsLeaderless()
                || example.Reason is ReasonId.WriteFaultInPause or ReasonId.ReplacedByEarlyTakeover
            select (
                Example: example,
                Command: end.GetCommand(new(example.View.Scope, new("MEMBER"))).Split("MEMBER")[0]
            );

        Assert.NotEmpty(waits);
        Assert.All(waits, wait =>
            Assert.Contains(
                wait.Command,
                NodeProblem.Describe(AfterLongWait(wait.Example.View)),
                StringComparison.Ordinal
            )
        );
    }

    private static NodeView AfterLongWait(NodeView view)
    {
        var start = view.At - view.Settings.Ttl;
        var loss = view.State.Dcs.Loss is { } known ? known with { At = start } : null;
        return view with { State = view.State.With(new() { RegisteredSince = start, Loss = loss }) };
    }
}
