using System.Globalization;

namespace HaAgent.Bench;

/// <summary>The words after <c>./build.sh bench footprint</c>.</summary>
/// <param name="OursAlone">Patroni is left out.</param>
/// <param name="Idle">How long the clusters are left alone.</param>
/// <param name="Programs">The folder with the programs to measure; null: what was published last.</param>
internal sealed record Options(bool OursAlone, TimeSpan Idle, string? Programs)
{
    public const string Usage =
        "Usage: ./build.sh bench footprint [--ours] [--minutes N] [--bin DIR, with haagent and haagentctl in it]";

    /// <summary>Null when they make no sense.</summary>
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
