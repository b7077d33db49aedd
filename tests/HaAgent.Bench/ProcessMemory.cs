using System.Globalization;

namespace HaAgent.Bench;

/// <summary>Memory of one or several processes, in mebibytes.</summary>
/// <param name="Resident">All pages that are mapped and in memory; what several processes share counts for each.</param>
/// <param name="Proportional">Likewise, but a page that N processes share counts for an Nth.</param>
/// <param name="Private">Pages that a process shares with nobody.</param>
internal sealed record ProcessMemory(double Resident, double Proportional, double Private)
{
    private const double KibibytesPerMebibyte = 1024;

    public static ProcessMemory Of(IEnumerable<int> processes)
    {
        var each = processes.Select(Of).ToArray();
        return new(each.Sum(one => one.Resident), each.Sum(one => one.Proportional), each.Sum(one => one.Private));
    }

    private static ProcessMemory Of(int pid)
    {
        var mebibytes = File.ReadLines($"/proc/{pid}/smaps_rollup")
            .Skip(1) // the first line names the range of addresses
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .ToDictionary(
                words => words[0],
                words => double.Parse(words[1], CultureInfo.InvariantCulture) / KibibytesPerMebibyte
            );
        return new(mebibytes["Rss:"], mebibytes["Pss:"], mebibytes["Private_Clean:"] + mebibytes["Private_Dirty:"]);
    }
}
