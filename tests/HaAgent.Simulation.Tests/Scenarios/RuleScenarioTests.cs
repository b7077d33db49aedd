using HaAgent.Core.Reasons;
using HaAgent.Simulation.Running;

namespace HaAgent.Simulation.Tests.Scenarios;

/// <summary>
/// Runs the scripted scenarios for those HA decisions that simulations with random faults rarely reach.
/// </summary>
public class RuleScenarioTests
{
    private const string ScenarioDirectory = "Rules";

    public static TheoryData<string> ScenarioNames => ScenarioFiles.List(ScenarioDirectory);

    [Fact]
    public void CoversEveryDecisionThatRequiresAScenario()
    {
        var decisions = ScenarioFiles
            .GetDecisions(ScenarioDirectory)
            .Union(ScenarioFiles.GetDecisions("Regressions"))
            .ToHashSet();
        Assert.Empty(DecisionCatalog.ScenarioOnly.Except(decisions));
        Assert.Empty(decisions.Except(DecisionCatalog.All));
    }

    [Fact]
    public void ListsEveryReasonInDecisionCatalog() =>
        Assert.Empty(Enum.GetValues<ReasonId>().Except(DecisionCatalog.All.Select(kind => kind.Reason)));

    [Theory]
    [MemberData(nameof(ScenarioNames))]
    public void PassesScenario(string scenario) => ScenarioFiles.Run(ScenarioDirectory, scenario, seeds: 3);
}
