using System.Collections.Concurrent;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Scenarios;

namespace HaAgent.Simulation.Tests.Scenarios;

/// <summary>Lists and runs the scenario files in a subdirectory of <c>Scenarios</c>.</summary>
internal static class ScenarioFiles
{
    private static readonly ConcurrentDictionary<
        (string Directory, string Scenario),
        Lazy<IReadOnlyCollection<DecisionKind>>
    > FirstRuns = new();

    public static TheoryData<string> List(string directory) =>
        [
            .. Directory
                .GetFiles(GetPath(directory), "*.txt")
                .Select(file => Path.GetFileNameWithoutExtension(file))
                .Order(StringComparer.Ordinal),
        ];

    /// <summary>
    /// Runs a scenario with several seeds, which vary the delays, the WAL positions and the Raft leader.
    /// </summary>
    public static void Run(string directory, string scenario, int seeds)
    {
        _ = GetOrRunFirstSeed(directory, scenario);
        for (var seed = 2; seed <= Math.Min(seeds, SimulationLimits.MaxSeeds); seed++)
        {
            RunOnce(directory, scenario, (ulong)seed);
        }
    }

    /// <summary>Returns the decisions made in all scenarios of a directory with seed 1.</summary>
    public static IEnumerable<DecisionKind> GetDecisions(string directory) =>
        List(directory).SelectMany(row => GetOrRunFirstSeed(directory, row.Data));

    /// <summary>
    /// Returns the decisions of the run with seed 1. The result is cached, because both the scenario's own test and the
    /// coverage test need that run.
    /// </summary>
    private static IReadOnlyCollection<DecisionKind> GetOrRunFirstSeed(string directory, string scenario) =>
        FirstRuns.GetOrAdd((directory, scenario), _ => new(() => RunOnce(directory, scenario, seed: 1UL))).Value;

    /// <summary>Runs a scenario with one seed, and fails the test if the scenario fails.</summary>
    /// <returns>The decisions that the agents made.</returns>
    private static IReadOnlyCollection<DecisionKind> RunOnce(string directory, string scenario, ulong seed)
    {
        var runner = CreateRunner(directory, scenario, seed);
        if (RunAndGetFailure(runner) is { } failure)
        {
            var lastLines = string.Join('\n', GetLog(directory, scenario, seed).TakeLast(60));
            Assert.Fail($"{scenario}, seed {seed}: {failure}\n{lastLines}");
        }

        return [.. runner.Decisions];
    }

    /// <summary>
    /// Runs a scenario with logging and returns the log. Normal runs omit the log, because formatting it takes longer
    /// than the simulation.
    /// </summary>
    public static IReadOnlyList<string> GetLog(string directory, string scenario, ulong seed)
    {
        var lines = new List<string>();
        var runner = CreateRunner(directory, scenario, seed);
        runner.Listener = lines.Add;
        return RunAndGetFailure(runner) is { } failure ? [.. lines, failure] : lines;
    }

    private static ScenarioRunner CreateRunner(string directory, string scenario, ulong seed) =>
        new(Scenario.Parse(File.ReadAllText(Path.Combine(GetPath(directory), $"{scenario}.txt"))), seed);

    /// <summary>Runs the scenario. Returns the failure message, or null if the scenario passed.</summary>
    private static string? RunAndGetFailure(ScenarioRunner runner)
    {
        try
        {
            runner.Run();
            return null;
        }
        catch (ScenarioException e)
        {
            return e.Message;
        }
    }

    private static string GetPath(string directory) => Path.Combine(AppContext.BaseDirectory, "Scenarios", directory);
}
