using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Running;

namespace HaAgent.Simulation.Tests.Running;

/// <summary>
/// Runs random histories. A history is one simulated run of a cluster, with faults that a seed determines.
/// </summary>
public class RandomHistoryTests
{
    /// <summary>
    /// Coverage is checked only from this many histories on. With fewer, a rare event can be missing by chance.
    /// </summary>
    private const int MinHistoriesForCoverage = 300;

    /// <summary>
    /// The seeds are fixed, so the result is the same on every machine. <c>./build.sh sim</c> runs more histories.
    /// </summary>
    [Fact]
    public void ViolatesNoInvariantAndMeetsCoverage()
    {
        var batch = new HistoryBatch();
        batch.Run(firstSeed: 1, SimulationLimits.HistoryCount, Environment.ProcessorCount, stopAtFirst: false);
        var report = new StringWriter();
        SimReportWriter.WriteSummary(batch, report);
        foreach (var failed in batch.Failed.Take(2))
        {
            SimReportWriter.WriteFailure(failed, report);
        }

        var isCovered =
            SimulationLimits.HistoryCount < MinHistoriesForCoverage || CoverageRequirements.Check(batch, report);
        TestContext.Current.SendDiagnosticMessage(report.ToString());
        Assert.True(batch.Failed.Count == 0 && isCovered, report.ToString());
        Assert.Distinct(batch.Hashes.Values); // Each seed must produce a different history.
    }

    public static TheoryData<ulong> RepeatedSeeds =>
        [ClusterPlan.FirstConsulSeed, .. new ulong[] { 8, 7 }.Take(SimulationLimits.MaxSeeds)];

    [Theory]
    [MemberData(nameof(RepeatedSeeds))]
    public void ProducesIdenticalLog_WhenSeedIsRepeated(ulong seed)
    {
        static string RunAndGetLog(ulong seed)
        {
            var (_, history) = HistoryResult.Run(seed, prepared => prepared.World.Log.KeepsText = true);
            return history.World.Log.Text;
        }

        var first = RunAndGetLog(seed);
        Assert.NotEmpty(first);
        Assert.Equal(first, RunAndGetLog(seed));
    }
}
