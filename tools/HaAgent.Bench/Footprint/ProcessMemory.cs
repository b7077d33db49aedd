using System.Globalization;

namespace HaAgent.Bench.Footprint;

/// <summary>The memory usage of one or more processes, in mebibytes.</summary>
/// <param name="Resident">The resident set size (RSS). A shared page counts fully for each process.</param>
/// <param name="Proportional">The proportional set size (PSS). A page that N processes share counts as 1/N.</param>
/// <param name="Private">The pages that are not shared with another process.</param>
internal sealed record ProcessMemory(double Resident, double Proportional, double Private)
{
    private const double KibibytesPerMebibyte = 1024;

    public static ProcessMemory Read(IEnumerable<int> processes)
    {
        var usages = processes.Select(Read).ToArray();
        return new ProcessMemory(
            usages.Sum(usage => usage.Resident),
            usages.Sum(usage => usage.Proportional),
            usages.Sum(usage => usage.Private)
        );
    }

    private static ProcessMemory Read(int pid)
    {
        var mebibytes = File.ReadLines($"/proc/{pid}/smaps_rollup")
            .Skip(1) // the first line is the address range
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .ToDictionary(
                fields => fields[0],
                fields => double.Parse(fields[1], CultureInfo.InvariantCulture) / KibibytesPerMebibyte
            );
        return new ProcessMemory(
            mebibytes["Rss:"],
            mebibytes["Pss:"],
            mebibytes["Private_Clean:"] + mebibytes["Private_Dirty:"]
        );
    }
}
