using System.Globalization;

namespace HaAgent.Simulation.Tests;

/// <summary>How many simulations the tests run. The defaults are those of the quick test tier.</summary>
internal static class SimulationLimits
{
    public static int HistoryCount { get; } = ReadVariable("HAAGENT_SIM_HISTORIES", 100);

    /// <summary>The maximum number of seeds for each scenario, and of histories that are run twice.</summary>
    public static int MaxSeeds { get; } = ReadVariable("HAAGENT_SIM_SEEDS", 1);

    private static int ReadVariable(string variable, int defaultValue) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out var number)
            ? number
            : defaultValue;
}
