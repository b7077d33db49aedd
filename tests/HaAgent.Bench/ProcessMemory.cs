using System.Globalization;

namespace HaAgent.Bench;

/// <summary>The memory usage of one or more processes, in mebibytes.</summary>
/// <param name="Resident">The resident set size (RSS). A shared page counts fully for each process.</param>
/// <param name="Proportional">The proportional set size (PSS). A page that N processes share counts as 1/N.</param>
/// <param name="Private">The pages that are not shared with another process.</param>
internal sealed record ProcessMemory(double Resident, double Proportional, double Private)
{
    private const double KibibytesPerMebibyte = 1024;

    public static ProcessMemory Of(IEnumerable<int> processes)
    {
        var each = processes.Select(Of).ToArray();
        return new ProcessMemory(
            each.Sum(one => one.Resident),
            each.Sum(one => one.Proportional),
            each.Sum(one => one.Private)
        );
    }

    private static ProcessMemory Of(int pid)
    {
        var mebibytes = File.ReadLines($"/proc/{pid}/smaps_rollup")
            .Skip(1) // the first line is the address range
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .ToDictionary(
                words => words[0],
                words => double.Parse(words[1], CultureInfo.InvariantCulture) / KibibytesPerMebibyte
            );
        return new ProcessMemory(
            mebibytes["Rss:"],
            mebibytes["Pss:"],
            mebibytes["Private_Clean:"] + mebibytes["Private_Dirty:"]
        );
    }
}
