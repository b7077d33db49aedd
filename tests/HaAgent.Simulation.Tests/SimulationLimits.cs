using System.Globalization;

namespace HaAgent.Simulation.Tests;

/// <summary>How many simulations the tests run. The defaults are those of the extended test tier.</summary>
internal static class SimulationLimits
{
    public const int DefaultHistoryCount = 50;

    /// <summary>The number of histories, that is, simulated cluster runs with random faults.</summary>
    public static int HistoryCount { get; } = ReadVariable("HAAGENT_SIM_HISTORIES", DefaultHistoryCount);

    /// <summary>
    /// The maximum number of seeds for each scenario. It also limits how many histories are run twice to check that
    /// they are deterministic.
    /// </summary>
    public static int MaxSeeds { get; } = ReadVariable("HAAGENT_SIM_SEEDS", 1);

    /// <summary>The number of runs for each step of an operation and each fault. There are 40 combinations.</summary>
    public static int RunsPerStep { get; } = ReadVariable("HAAGENT_SIM_OPERATION_RUNS", 2);

    private static int ReadVariable(string variable, int defaultValue) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out var number)
            ? number
            : defaultValue;
}
