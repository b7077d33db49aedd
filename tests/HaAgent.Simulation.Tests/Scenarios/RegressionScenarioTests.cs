using HaAgent.Core.State.Lease;

namespace HaAgent.Simulation.Tests.Scenarios;

/// <summary>Runs the regression scenarios, which reproduce known failures of high-availability tools.</summary>
public class RegressionScenarioTests
{
    private const string ScenarioDirectory = "Regressions";

    public static TheoryData<string> ScenarioNames => ScenarioFiles.List(ScenarioDirectory);

    /// <summary>Every twentieth scenario.</summary>
    public static TheoryData<string> SampleNames => [.. ScenarioNames.Chunk(20).Select(rows => rows[0].Data)];

    [Theory]
    [Quick]
    [MemberData(nameof(SampleNames))]
    public void PassesSampledScenario(string scenario) => ScenarioFiles.Run(ScenarioDirectory, scenario, seeds: 1);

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
