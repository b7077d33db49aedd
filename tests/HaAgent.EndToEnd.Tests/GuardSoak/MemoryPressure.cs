using System.Globalization;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.GuardSoak;

/// <summary>
/// Runs processes in a cgroup (v1) whose memory limit is only slightly above their unreclaimable memory.
/// </summary>
/// <remarks>
/// Another process in the cgroup keeps reading a large file, so the kernel repeatedly evicts executable pages and
/// PostgreSQL's files. Processes outside the cgroup are not affected.
/// </remarks>
internal sealed class MemoryPressure : IAsyncDisposable
{
    private const string RootCgroupDirectory = "/sys/fs/cgroup/memory";
    private const string LargeFileSize = "256M";

    private readonly string _cgroupDirectory;
    private ChildProcess? _reader;

    private MemoryPressure(string directory) => _cgroupDirectory = directory;

    /// <summary>Creates the cgroup. Returns null if cgroup v1 is unavailable or not writable.</summary>
    public static MemoryPressure? TryCreate()
    {
        var directory = Path.Combine(RootCgroupDirectory, $"haagent-test-{Environment.ProcessId}");
        try
        {
            if (!File.Exists(Path.Combine(RootCgroupDirectory, "memory.limit_in_bytes")))
            {
                return null;
            }

            Directory.CreateDirectory(directory);
            return new MemoryPressure(directory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Moves an agent into the cgroup. The processes that it starts afterwards inherit the cgroup.</summary>
    public void Add(TestNode node) => Add(node.Agent.Pid);

    /// <summary>
    /// Evicts an executable and its files from the page cache, so that their pages are charged to the cgroup that reads
    /// them next.
    /// </summary>
    public static async Task DropFromPageCacheAsync(string executable)
    {
        foreach (var file in AgentBinaries.GetProgramFiles(executable))
        {
            (
                await CommandRunner.RunAsync("dd", [$"if={file}", "iflag=nocache", "count=0"], TimeSpan.FromSeconds(30))
            ).EnsureSuccess();
        }
    }

    /// <summary>Sets the memory limit and starts the process that keeps reading a large file.</summary>
    /// <param name="spareBytes">The memory to allow in addition to the unreclaimable memory, in bytes.</param>
    /// <param name="directory">Where to create the large file.</param>
    public void Start(long spareBytes, string directory)
    {
        Write("memory.limit_in_bytes", GetUnreclaimableBytes() + spareBytes);

        // The shell joins the cgroup before it writes the file, so that the file's pages are charged to the cgroup.
        const string Script =
            "echo $$ >\"$1\" && head -c \"$2\" /dev/zero >\"$0\" && while :; do cat \"$0\" >/dev/null; done";
        var file = Path.Combine(directory, "squeeze");
        _reader = ChildProcess.Start(
            new ChildProcessSpec(
                "/bin/sh",
                ["-c", Script, file, Path.Combine(_cgroupDirectory, "cgroup.procs"), LargeFileSize]
            )
            {
                LogFile = file + ".log",
                Unprivileged = false,
            }
        );
    }

    /// <summary>Formats the memory limit and the numbers of limit hits, major page faults and OOM kills.</summary>
    public string FormatReport() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"memory limited to {Read("memory.limit_in_bytes") >> 20} MiB, limit reached {CountLimitHits()} times, "
                + $"{ReadStatistic("total_pgmajfault")} major page faults, {ReadEntry("memory.oom_control", "oom_kill")} OOM kills"
        );

    /// <summary>Returns how often the memory usage has reached the limit.</summary>
    public long CountLimitHits() => Read("memory.failcnt");

    public async ValueTask DisposeAsync()
    {
        if (_reader is not null)
        {
            await _reader.DisposeAsync();
        }

        // Only an empty cgroup can be removed, so move the remaining processes to the root cgroup.
        foreach (var pid in await File.ReadAllLinesAsync(Path.Combine(_cgroupDirectory, "cgroup.procs")))
        {
            if (LinuxProcesses.IsAlive(int.Parse(pid, CultureInfo.InvariantCulture)))
            {
                await File.WriteAllTextAsync(Path.Combine(RootCgroupDirectory, "cgroup.procs"), pid);
            }
        }

        Directory.Delete(_cgroupDirectory);
    }

    /// <summary>Returns the memory usage without the reclaimable page cache.</summary>
    private long GetUnreclaimableBytes() =>
        Read("memory.usage_in_bytes") - ReadStatistic("total_cache") + ReadStatistic("total_shmem");

    private void Add(int pid) => Write("cgroup.procs", pid);

    private void Write(string file, long value) =>
        File.WriteAllText(Path.Combine(_cgroupDirectory, file), value.ToString(CultureInfo.InvariantCulture));

    private long Read(string file) =>
        long.Parse(File.ReadAllText(Path.Combine(_cgroupDirectory, file)), CultureInfo.InvariantCulture);

    private long ReadStatistic(string name) => ReadEntry("memory.stat", name);

    private long ReadEntry(string file, string name) =>
        File.ReadLines(Path.Combine(_cgroupDirectory, file))
            .Select(line => line.Split(' '))
            .Where(fields => fields[0] == name)
            .Select(fields => long.Parse(fields[1], CultureInfo.InvariantCulture))
            .FirstOrDefault();
}
