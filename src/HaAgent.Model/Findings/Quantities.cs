using static System.FormattableString;

namespace HaAgent.Model.Findings;

/// <summary>Formats the measured values of findings, in PostgreSQL's units.</summary>
public static class Quantities
{
    public static string FormatBytes(long bytes) =>
        bytes switch
        {
            >= 10L << 30 => Invariant($"{bytes >> 30} GB"),
            >= 10L << 20 => Invariant($"{bytes >> 20} MB"),
            >= 10L << 10 => Invariant($"{bytes >> 10} kB"),
            _ => Invariant($"{bytes} bytes"),
        };

    public static string FormatSeconds(double seconds) =>
        seconds switch
        {
            >= 7200 => Invariant($"{seconds / 3600:0} h"),
            >= 300 => Invariant($"{seconds / 60:0} min"),
            >= 1 => Invariant($"{seconds:0.#} s"),
            _ => Invariant($"{Math.Ceiling(seconds * 1000):0} ms"),
        };
}
