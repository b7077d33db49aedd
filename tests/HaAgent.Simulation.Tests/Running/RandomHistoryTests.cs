using System.Collections.Concurrent;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Faults;
using HaAgent.Simulation.Running;

namespace HaAgent.Simulation.Tests.Running;

/// <summary>
/// Runs random histories. A history is one simulated run of a cluster, with faults that a seed determines.
/// </summary>
public class RandomHistoryTests
{
    /// <summary>With fewer histories, a rare event can be missing by chance.</summary>
    private const int HistoriesForCoverage = 1000;

    /// <summary>The completed batches by their size, so that several tests can check the same one.</summary>
    private static readonly ConcurrentDictionary<int, (HistoryBatch Batch, NodeEventReplay Replay)> Batches = new();

    public static TheoryData<string> Backends => [.. Enum.GetNames<SimBackend>()];

    /// <summary>
    /// The seeds are fixed, so the result is the same on every machine. <c>./build.sh sim</c> runs more histories.
    /// </summary>
    [Fact]
    public void ViolatesNoInvariant() =>
        AssertNoViolation(Batches.GetOrAdd(SimulationLimits.HistoryCount, RunBatch).Batch);

    [Theory]
    [Quick]
    [MemberData(nameof(Backends))]
    public void ViolatesNoInvariant_InFirstHistoryOfBackend(string backend)
    {
        var batch = new HistoryBatch { Backend = Enum.Parse<SimBackend>(backend) };
        batch.Run(firstSeed: 1, count: 1, threads: 1, stopAtFirst: false);
        AssertNoViolation(batch);
    }

    [Fact]
    [Slow]
    public void MeetsCoverageRequirements()
    {
        var report = new StringWriter();
        var isCovered = CoverageRequirements.Check(Batches.GetOrAdd(HistoriesForCoverage, RunBatch).Batch, report);

        Assert.True(isCovered, report.ToString());
    }

    /// <summary>The events alone must be enough to reconstruct a node's state when debugging.</summary>
    [Fact]
    public void ReproducesNodeState_WhenEventsAreReplayed()
    {
        var replay = Batches.GetOrAdd(SimulationLimits.HistoryCount, RunBatch).Replay;

        Assert.Empty(replay.Results.OfType<Exception>());
        Assert.True(replay.Results.Count > 3 * replay.HistoryCount, $"{replay.Results.Count} agents");
    }

    [Fact]
    public void DrawsEveryBackendAndFeature_InTheExtendedTier()
    {
        var seeds = HistoryBatch.EnumerateSeeds(1, backend: null).Take(SimulationLimits.DefaultHistoryCount).ToList();
        var plans = seeds.ConvertAll(ClusterPlan.FromSeed);

        Assert.Equal(Enum.GetValues<SimBackend>(), plans.Select(plan => plan.Backend).Distinct().Order());
        Assert.Contains(plans, plan => plan is { CrossSite: "remote_only", SyncMode: not "off" });
        Assert.Contains(seeds, FaultPlan.HasRollbacks);
        Assert.Contains(seeds, FaultPlan.HasServiceFaults);
        Assert.Contains(seeds, FaultPlan.HasPermanentFaults);
        Assert.Contains(seeds, FaultPlan.HasCleanStops);
    }

    [Fact]
    public void CombinesEveryBackendWithEveryFeature_InTheFullTier()
    {
        foreach (var backend in Enum.GetValues<SimBackend>())
        {
            var seeds = HistoryBatch
                .EnumerateSeeds(1, backend)
                .TakeWhile(seed => seed <= HistoriesForCoverage)
                .ToList();
            var faultGroups = seeds.Select(seed =>
                (FaultPlan.HasRollbacks(seed), FaultPlan.HasServiceFaults(seed), FaultPlan.HasPermanentFaults(seed))
            );

            Assert.Equal(8, faultGroups.Distinct().Count());
            Assert.Empty(ClusterPlan.CrossSiteModes.Except(seeds.Select(seed => ClusterPlan.FromSeed(seed).CrossSite)));
        }
    }

    /// <summary>For each backend, a history with a liveness phase. The full tier adds one with rollbacks.</summary>
    public static TheoryData<ulong> RepeatedSeeds =>
        [
            .. Enum.GetValues<SimBackend>()
                .Select(backend => HistoryBatch.EnumerateSeeds(1, backend))
                .SelectMany(seeds =>
                    new[] { seeds.First(FaultPlan.HasPermanentFaults), seeds.First(FaultPlan.HasRollbacks) }.Take(
                        SimulationLimits.MaxSeeds
                    )
                )
                .Distinct(),
        ];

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

    private static void AssertNoViolation(HistoryBatch batch)
    {
        var report = new StringWriter();
        SimReportWriter.WriteSummary(batch, report);
        report.WriteLine($"Failed seeds: {string.Join(", ", batch.Failed.Select(failed => failed.Seed))}");
        foreach (var failed in batch.Failed.Take(2))
        {
            SimReportWriter.WriteFailure(failed, report);
        }

        Assert.True(batch.Failed.Count == 0, report.ToString());
        Assert.True(ExcuseLimits.Check(batch.Coverage, batch.CompletedCount, report), report.ToString());
        Assert.Distinct(batch.Hashes.Values); // Each seed must produce a different history.
    }

    private static (HistoryBatch, NodeEventReplay) RunBatch(int count)
    {
        var replay = new NodeEventReplay(Math.Clamp(count / 5, 2, 200));
        var batch = new HistoryBatch { Observer = replay.Observe };
        batch.Run(firstSeed: 1, count, Environment.ProcessorCount, stopAtFirst: false);
        if (Environment.GetEnvironmentVariable("HAAGENT_TEST_LOGS") is { } directory)
        {
            batch.WriteTraces(Path.Join(directory, "decision-traces.txt"));
        }

        return (batch, replay);
    }
}
