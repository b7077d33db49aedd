namespace HaAgent.Bench.Footprint;

/// <summary>Measures the resources that the agents of one cluster use while they receive no requests.</summary>
internal sealed class IdlePeriod
{
    public const string TotalCpuLabel = "CPU time per minute, all three nodes";
    public const string CallsLabel = "DCS calls per minute, all three nodes";

    private static readonly TimeProvider Clock = TimeProvider.System;

    private readonly BenchmarkCluster _cluster;
    private readonly DcsCallCounts _callsBefore;
    private readonly Dictionary<int, ProcessUsage> _before;
    private readonly long _started = Clock.GetTimestamp();

    private IdlePeriod(BenchmarkCluster cluster, DcsCallCounts calls)
    {
        _cluster = cluster;
        _callsBefore = calls;
        _before = cluster.Nodes.SelectMany(BenchmarkCluster.GetAgentPids).ToDictionary(pid => pid, ProcessUsage.Read);
    }

    public static async Task<IdlePeriod> BeginAsync(BenchmarkCluster cluster) =>
        new(cluster, await cluster.ReadDcsCallsAsync());

    /// <summary>Ends the measurement and adds its results to the cluster.</summary>
    /// <returns>The DCS calls per minute by method, as text.</returns>
    public async Task<string> EndAsync()
    {
        var now = _before.Keys.ToDictionary(pid => pid, ProcessUsage.Read);
        var duration = Clock.GetElapsedTime(_started);
        var calls = (await _cluster.ReadDcsCallsAsync()).Subtract(_callsBefore);
        var leader = BenchmarkCluster.GetAgentPids(_cluster.Leader);
        var guard = leader.Skip(1).ToArray();
        _cluster.Results.AddRange([
            .. MeasureMemory(leader, guard),
            MeasureCpuTime("CPU time per minute, leader's agent and guard", leader),
            .. guard.Length > 0 ? [MeasureCpuTime("- guard only", guard)] : Array.Empty<BenchmarkResult>(),
            MeasureCpuTime(TotalCpuLabel, now.Keys),
            new BenchmarkResult(
                "Wake-ups per second, leader's agent and guard",
                leader.Sum(pid => now[pid].CountWakeUpsSince(_before[pid])) / duration.TotalSeconds,
                "0.0"
            ),
            new BenchmarkResult("Threads, leader's agent and guard", leader.Sum(pid => now[pid].Threads), "0"),
            new BenchmarkResult(CallsLabel, calls.Total / duration.TotalMinutes, "0.0"),
        ]);
        return calls.FormatPerMinute(duration);

        BenchmarkResult MeasureCpuTime(string label, IEnumerable<int> processes) =>
            new(
                label,
                processes.Sum(pid => (now[pid].CpuTime - _before[pid].CpuTime).TotalMilliseconds)
                    / duration.TotalMinutes,
                "0 ms"
            );
    }

    private IEnumerable<BenchmarkResult> MeasureMemory(IReadOnlyList<int> leader, IReadOnlyList<int> guard)
    {
        const string Unit = "0.0 MB";
        var total = ProcessMemory.Read(leader);
        yield return new BenchmarkResult("Resident memory (RSS), leader's agent and guard", total.Resident, Unit);
        if (guard.Count > 0)
        {
            yield return new BenchmarkResult("- guard only", ProcessMemory.Read(guard).Resident, Unit);
        }

        yield return new BenchmarkResult("- proportional set size (PSS)", total.Proportional, Unit);
        yield return new BenchmarkResult("- private pages only (USS)", total.Private, Unit);
        yield return new BenchmarkResult(
            "Resident memory (RSS), replica's agent and guard",
            ProcessMemory.Read(BenchmarkCluster.GetAgentPids(_cluster.Replica)).Resident,
            Unit
        );
    }
}
