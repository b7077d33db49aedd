using HaAgent.Core.State.Lease;

namespace HaAgent.Simulation.Tests.Scenarios;

/// <summary>Runs the regression scenarios, which reproduce known failures of high-availability tools.</summary>
public class RegressionScenarioTests
{
    private const string ScenarioDirectory = "Regressions";

    public static TheoryData<string> ScenarioNames => ScenarioFiles.List(ScenarioDirectory);

    [Fact]
    public void LogsNodeEventsAndDecisions()
    {
        var lines = ScenarioFiles.GetLog(ScenarioDirectory, "01-agent-stalled", seed: 1);
        Assert.Contains(lines, line => line.Contains($"~ {nameof(LeaseRequestCompleted)}: ", StringComparison.Ordinal));
        Assert.Contains(lines, line => line.Contains("(rule ", StringComparison.Ordinal));
    }

    [Theory]
    [MemberData(nameof(ScenarioNames))]
    public void PassesScenario(string scenario) => ScenarioFiles.Run(ScenarioDirectory, scenario, seeds: 5);
}
