using System.Globalization;

namespace HaAgent.Bench;

/// <summary>What all processors together have done since the machine was started, in ticks of /proc/stat.</summary>
internal sealed record MachineLoad(double Busy, double All)
{
    public static MachineLoad Now()
    {
        // cpu user nice system idle iowait irq softirq steal guest guest_nice; the last two are part of the first two
        var ticks = File.ReadLines("/proc/stat")
            .First()
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)[1..9]
            .Select(text => double.Parse(text, CultureInfo.InvariantCulture))
            .ToArray();
        return new(ticks.Sum() - ticks[3] - ticks[4], ticks.Sum());
    }

    /// <summary>The busy part of the time since then: 0 to 1.</summary>
    public double Since(MachineLoad before) => (Busy - before.Busy) / (All - before.All);
}
