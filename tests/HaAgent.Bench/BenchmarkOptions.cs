using System.Globalization;

namespace HaAgent.Bench;

/// <summary>The command-line options of <c>./build.sh bench footprint</c>.</summary>
/// <param name="SkipPatroni">Whether to measure only HaAgent.</param>
/// <param name="IdleTime">How long to measure the idle clusters.</param>
/// <param name="BinDirectory">
/// The directory with the executables to measure, or null for the most recently published ones.
/// </param>
internal sealed record BenchmarkOptions(bool SkipPatroni, TimeSpan IdleTime, string? BinDirectory)
{
    public const string Usage = """
        Usage: ./build.sh bench footprint [--ours] [--minutes N] [--bin DIR]
          --ours       Measure only HaAgent, without Patroni.
          --minutes N  Measure idle resource usage for N minutes (default 2).
          --bin DIR    Measure the haagent and haagentctl executables in DIR.
        """;

    /// <summary>Parses the arguments. Returns null if they are invalid.</summary>
    public static BenchmarkOptions? Parse(ReadOnlySpan<string> arguments) =>
        arguments switch
        {
            [] => new BenchmarkOptions(SkipPatroni: false, TimeSpan.FromMinutes(2), BinDirectory: null),
            ["--ours", .. var rest] when Parse(rest) is { } others => others with { SkipPatroni = true },
            ["--minutes", var text, .. var rest]
                when int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var minutes)
                    && minutes > 0
                    && Parse(rest) is { } others => others with
            {
                IdleTime = TimeSpan.FromMinutes(minutes),
            },
            ["--bin", var directory, .. var rest] when Parse(rest) is { } others && HasExecutables(directory) =>
                others with
                {
                    BinDirectory = Path.GetFullPath(directory),
                },
            _ => null,
        };

    private static bool HasExecutables(string directory) =>
        File.Exists(Path.Combine(directory, "haagent")) && File.Exists(Path.Combine(directory, "haagentctl"));
}
