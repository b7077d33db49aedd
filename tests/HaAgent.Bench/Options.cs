using System.Globalization;

namespace HaAgent.Bench;

/// <summary>The command-line options of <c>./build.sh bench footprint</c>.</summary>
/// <param name="OursAlone">Whether to measure only HaAgent.</param>
/// <param name="Idle">How long to measure the idle clusters.</param>
/// <param name="Programs">
/// The directory with the executables to measure, or null for the most recently published ones.
/// </param>
internal sealed record Options(bool OursAlone, TimeSpan Idle, string? Programs)
{
    public const string Usage = """
        Usage: ./build.sh bench footprint [--ours] [--minutes N] [--bin DIR]
          --ours       Measure only HaAgent, without Patroni.
          --minutes N  Measure idle resource usage for N minutes (default 2).
          --bin DIR    Measure the haagent and haagentctl executables in DIR.
        """;

    /// <summary>Parses the arguments. Returns null if they are invalid.</summary>
    public static Options? Parse(ReadOnlySpan<string> words) =>
        words switch
        {
            [] => new Options(OursAlone: false, TimeSpan.FromMinutes(2), Programs: null),
            ["--ours", .. var rest] when Parse(rest) is { } others => others with { OursAlone = true },
            ["--minutes", var text, .. var rest]
                when int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var minutes)
                    && minutes > 0
                    && Parse(rest) is { } others => others with
            {
                Idle = TimeSpan.FromMinutes(minutes),
            },
            ["--bin", var folder, .. var rest] when Parse(rest) is { } others && HasPrograms(folder) => others with
            {
                Programs = Path.GetFullPath(folder),
            },
            _ => null,
        };

    private static bool HasPrograms(string folder) =>
        File.Exists(Path.Combine(folder, "haagent")) && File.Exists(Path.Combine(folder, "haagentctl"));
}
