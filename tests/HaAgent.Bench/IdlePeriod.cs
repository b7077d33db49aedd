namespace HaAgent.Bench;

/// <summary>Measures the resources that the agents of one cluster use while they receive no requests.</summary>
internal sealed class IdlePeriod
{
    private static readonly TimeProvider Clock = TimeProvider.System;

    private readonly Contender _contender;
    private readonly EtcdCalls _callsBefore;
    private readonly Dictionary<int, ProcessUse> _before;
    private readonly long _began = Clock.GetTimestamp();

    private IdlePeriod(Contender contender, EtcdCalls calls)
    {
        _contender = contender;
        _callsBefore = calls;
        _before = contender.Nodes.SelectMany(Contender.ProcessesOf).ToDictionary(pid => pid, ProcessUse.Of);
    }

    public static async Task<IdlePeriod> BeginAsync(Contender contender) =>
        new(contender, await contender.CallsAsync());

    /// <summary>Ends the measurement and adds its results to the cluster.</summary>
    /// <returns>The etcd calls per minute by method, as text.</returns>
    public async Task<string> EndAsync()
    {
        var now = _before.Keys.ToDictionary(pid => pid, ProcessUse.Of);
        var during = Clock.GetElapsedTime(_began);
        var calls = (await _contender.CallsAsync()).Since(_callsBefore);
        var leader = Contender.ProcessesOf(_contender.Leader);
        var guard = leader.Skip(1).ToArray();
        _contender.Figures.AddRange([
            .. Memory(leader, guard),
            Time("CPU time per minute, leader's agent and guard", leader),
            .. guard.Length > 0 ? [Time("- guard only", guard)] : Array.Empty<Figure>(),
            Time("CPU time per minute, all three nodes", now.Keys),
            new Figure(
                "Wake-ups per second, leader's agent and guard",
                leader.Sum(pid => now[pid].WaitsSince(_before[pid])) / during.TotalSeconds,
                "0.0"
            ),
            new Figure("Threads, leader's agent and guard", leader.Sum(pid => now[pid].Threads), "0"),
            new Figure("etcd calls per minute, all three nodes", calls.All / during.TotalMinutes, "0.0"),
        ]);
        return calls.PerMinute(during);

        Figure Time(string what, IEnumerable<int> processes) =>
            new(
                what,
                processes.Sum(pid => (now[pid].Processor - _before[pid].Processor).TotalMilliseconds)
                    / during.TotalMinutes,
                "0 ms"
            );
    }

    private IEnumerable<Figure> Memory(IReadOnlyList<int> leader, IReadOnlyList<int> guard)
    {
        const string Unit = "0.0 MB";
        var all = ProcessMemory.Of(leader);
        yield return new Figure("Resident memory (RSS), leader's agent and guard", all.Resident, Unit);
        if (guard.Count > 0)
        {
            yield return new Figure("- guard only", ProcessMemory.Of(guard).Resident, Unit);
        }

        yield return new Figure("- proportional set size (PSS)", all.Proportional, Unit);
        yield return new Figure("- private pages only (USS)", all.Private, Unit);
        yield return new Figure(
            "Resident memory (RSS), replica's agent and guard",
            ProcessMemory.Of(Contender.ProcessesOf(_contender.Replica)).Resident,
            Unit
        );
    }
}
