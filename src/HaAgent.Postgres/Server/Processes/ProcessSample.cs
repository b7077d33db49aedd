using System.Globalization;
using HaAgent.Platform.Linux;

namespace HaAgent.Postgres.Server.Processes;

/// <summary>The counters of one process at one time; see proc(5).</summary>
/// <param name="Own">What the process itself has used.</param>
/// <param name="Total">The same, including the children that it has reaped.</param>
/// <param name="Switches">A number that grows whenever the process runs.</param>
internal sealed record ProcessSample(WorkCounters Own, WorkCounters Total, char State, long Switches)
{
    /// <summary>Per second: more than keepalives and timers use, and less than the slowest throttled copy.</summary>
    private static readonly WorkCounters OwnThreshold = new(CpuTicks: 2, BytesRead: 8 << 10, BytesWritten: 1 << 10);

    /// <summary>Per second: more than a polling loop uses to load its programs.</summary>
    private static readonly WorkCounters TotalThreshold = new(CpuTicks: 15, BytesRead: 1 << 20, BytesWritten: 1 << 10);

    public static ProcessSample Read(int pid)
    {
        var threads = ListEntries(pid, "task").Select(path => $"task/{Path.GetFileName(path)}/io").ToList();
        var own = new WorkCounters(
            ProcScan.GetCpuTicks(pid) - ProcScan.GetExitedChildrenCpuTicks(pid),
            threads.Sum(file => ProcScan.ReadCounter(pid, file, "rchar")),
            threads.Sum(file => ProcScan.ReadCounter(pid, file, "wchar"))
        );

        // A postmaster reaps the backends with which the agent polls it.
        var isPostmaster = ProcScan.IsPostgres(pid) && !ProcFs.IsFork(pid);
        var total = isPostmaster
            ? own
            : new(ProcScan.GetCpuTicks(pid), ProcScan.GetBytesRead(pid), ProcScan.GetBytesWritten(pid));
        return new(own, total, ProcFs.GetState(pid), ProcScan.GetActivity(pid).Counter);
    }

    /// <summary>Whether any thread of the process waits for a CPU or for a disk.</summary>
    public static bool IsBusy(int pid) =>
        ListEntries(pid, "task")
            .Select(path => int.Parse(Path.GetFileName(path), CultureInfo.InvariantCulture))
            .Any(thread => ProcFs.GetState(thread) is 'R' or 'D');

    public static bool HasSocket(int pid) =>
        ListEntries(pid, "fd")
            .Select(path => OptionalRead.Run(() => new FileInfo(path).LinkTarget))
            .Any(target => target?.StartsWith("socket:", StringComparison.Ordinal) == true);

    public bool HasWorkedSince(ProcessSample before, TimeSpan elapsed)
    {
        // An fsync moves no counter of bytes, but the process wakes up as the disk completes its requests.
        var isFlushing = State == 'D' && before.State == 'D' && Switches > before.Switches;
        var seconds = Math.Max(1, elapsed.TotalSeconds);
        return isFlushing
            || Own.Exceeds(before.Own, OwnThreshold, seconds)
            || Total.Exceeds(before.Total, TotalThreshold, seconds);
    }

    private static string[] ListEntries(int pid, string directory) =>
        OptionalRead.Run(() => Directory.GetFileSystemEntries($"/proc/{pid}/{directory}")) ?? [];
}

/// <summary>CPU time in units of 10 ms, and the bytes of read and write calls.</summary>
internal readonly record struct WorkCounters(long CpuTicks, long BytesRead, long BytesWritten)
{
    /// <summary>Returns whether any counter has grown faster than its rate.</summary>
    public bool Exceeds(WorkCounters before, WorkCounters rate, double seconds) =>
        CpuTicks - before.CpuTicks > rate.CpuTicks * seconds
        || BytesRead - before.BytesRead > rate.BytesRead * seconds
        || BytesWritten - before.BytesWritten > rate.BytesWritten * seconds;
}
