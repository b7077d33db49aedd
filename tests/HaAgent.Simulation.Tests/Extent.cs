using System.Globalization;

namespace HaAgent.Simulation.Tests;

/// <summary>How much is played: by <c>./build.sh check</c> a little, which the environment says, and otherwise all.</summary>
internal static class Extent
{
    public static int Histories { get; } = Of("HAAGENT_SIM_HISTORIES", 1000);

    /// <summary>Of each tale, and of the histories that are played twice, at most.</summary>
    public static int Seeds { get; } = Of("HAAGENT_SIM_SEEDS", int.MaxValue);

    private static int Of(string variable, int otherwise) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out var number) ? number : otherwise;
}
