using System.ComponentModel;
using System.Globalization;
using System.Runtime.InteropServices;

namespace HaAgent.Bench;

/// <summary>What a process has used since its start.</summary>
/// <param name="Processor">User and system time of all its threads, and of the commands that it ran to their end.</param>
/// <param name="Waits">By thread: how often it has gone to sleep, and so was woken (voluntary context switches).</param>
internal sealed partial record ProcessUse(TimeSpan Processor, IReadOnlyDictionary<int, long> Waits)
{
    private const int TicksPerSecond = 100; // USER_HZ: the same on every Linux that .NET runs on

    public int Threads => Waits.Count;

    public static ProcessUse Of(int pid) => new(OwnTime(pid) + TimeOfCommands(pid), WaitsOf(pid));

    /// <summary>Wake-ups since then, but for those of threads that have ended.</summary>
    public long WaitsSince(ProcessUse before) =>
        Waits.Sum(thread => thread.Value - before.Waits.GetValueOrDefault(thread.Key));

    /// <summary>By the processor clock of the process: /proc has the same sum in steps of 10 ms, a quarter of what is measured here.</summary>
    private static TimeSpan OwnTime(int pid)
    {
        if (clock_getcpuclockid(pid, out var clock) is not 0 and var error)
        {
            throw new Win32Exception(error, $"The processor clock of process {pid}");
        }

        return clock_gettime(clock, out var time) == 0
            ? TimeSpan.FromSeconds(time.Seconds) + TimeSpan.FromTicks(time.Nanoseconds / TimeSpan.NanosecondsPerTick)
            : throw new Win32Exception(Marshal.GetLastPInvokeError(), $"The processor clock of process {pid}");
    }

    private static TimeSpan TimeOfCommands(int pid)
    {
        var stat = File.ReadAllText($"/proc/{pid}/stat");
        var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' '); // proc(5) counts from 1, and these begin with the third
        return TimeSpan.FromSeconds((double)(Number(fields[16 - 3]) + Number(fields[17 - 3])) / TicksPerSecond);
    }

    private static Dictionary<int, long> WaitsOf(int pid)
    {
        const string Title = "voluntary_ctxt_switches:";
        var waits = new Dictionary<int, long>();
        foreach (var thread in Directory.EnumerateDirectories($"/proc/{pid}/task"))
        {
            var line = File.ReadLines(Path.Combine(thread, "status"))
                .First(line => line.StartsWith(Title, StringComparison.Ordinal));
            waits.Add((int)Number(Path.GetFileName(thread)), Number(line[Title.Length..]));
        }

        return waits;
    }

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private struct TimeSpec
    {
        public nint Seconds;
        public nint Nanoseconds;
    }

#pragma warning disable IDE1006 // named as in libc
    [LibraryImport("libc")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int clock_getcpuclockid(int pid, out int clock);

    [LibraryImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int clock_gettime(int clock, out TimeSpec time);
#pragma warning restore IDE1006
}
