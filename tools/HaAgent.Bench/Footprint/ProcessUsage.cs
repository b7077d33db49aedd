using System.ComponentModel;
using System.Globalization;
using System.Runtime.InteropServices;
using HaAgent.Platform.Linux;

namespace HaAgent.Bench.Footprint;

/// <summary>The CPU time and the wake-ups of a process since it started.</summary>
/// <param name="CpuTime">
/// The user and system time of the process, including its child processes that have exited.
/// </param>
/// <param name="WakeUpsByThread">The number of voluntary context switches, by thread id.</param>
internal sealed record ProcessUsage(TimeSpan CpuTime, IReadOnlyDictionary<int, long> WakeUpsByThread)
{
    private const int TicksPerSecond = 100; // USER_HZ, the same on every Linux that .NET supports

    public int Threads => WakeUpsByThread.Count;

    public static ProcessUsage Read(int pid) => new(ReadOwnCpuTime(pid) + ReadChildrenCpuTime(pid), ReadWakeUps(pid));

    /// <summary>Returns the wake-ups since an earlier reading. Threads that have exited are not counted.</summary>
    public long CountWakeUpsSince(ProcessUsage before) =>
        WakeUpsByThread.Sum(thread => thread.Value - before.WakeUpsByThread.GetValueOrDefault(thread.Key));

    /// <summary>
    /// Reads the CPU-time clock of the process. <c>/proc</c> reports the same time in steps of 10 ms, which is too
    /// coarse for an idle agent.
    /// </summary>
    private static TimeSpan ReadOwnCpuTime(int pid)
    {
        if (Libc.clock_getcpuclockid(pid, out var clock) is not 0 and var error)
        {
            throw new Win32Exception(error, $"Cannot read the CPU-time clock of process {pid}");
        }

        return Libc.clock_gettime(clock, out var time) == 0
            ? TimeSpan.FromSeconds(time.Seconds) + TimeSpan.FromTicks(time.Nanoseconds / TimeSpan.NanosecondsPerTick)
            : throw new Win32Exception(
                Marshal.GetLastPInvokeError(),
                $"Cannot read the CPU-time clock of process {pid}"
            );
    }

    private static TimeSpan ReadChildrenCpuTime(int pid)
    {
        // These are the field numbers from proc(5). Field 3 is the first one after the process name.
        const int FirstField = 3;
        const int ChildrenUserTimeField = 16;
        const int ChildrenSystemTimeField = 17;
        var stat = File.ReadAllText($"/proc/{pid}/stat");
        var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        var userTicks = ParseNumber(fields[ChildrenUserTimeField - FirstField]);
        var systemTicks = ParseNumber(fields[ChildrenSystemTimeField - FirstField]);
        return TimeSpan.FromSeconds((double)(userTicks + systemTicks) / TicksPerSecond);
    }

    private static Dictionary<int, long> ReadWakeUps(int pid)
    {
        const string FieldName = "voluntary_ctxt_switches:";
        var wakeUps = new Dictionary<int, long>();
        foreach (var thread in Directory.EnumerateDirectories($"/proc/{pid}/task"))
        {
            var line = File.ReadLines(Path.Combine(thread, "status"))
                .First(line => line.StartsWith(FieldName, StringComparison.Ordinal));
            wakeUps.Add((int)ParseNumber(Path.GetFileName(thread)), ParseNumber(line[FieldName.Length..]));
        }

        return wakeUps;
    }

    private static long ParseNumber(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
