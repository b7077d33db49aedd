namespace HaAgent.Bench;

/// <summary>What the agents of one contender use while nobody asks them anything.</summary>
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

    /// <summary>Notes the contender's figures.</summary>
    /// <returns>Which calls etcd got a minute.</returns>
    public async Task<string> EndAsync()
    {
        var now = _before.Keys.ToDictionary(pid => pid, ProcessUse.Of);
        var during = Clock.GetElapsedTime(_began);
        var calls = (await _contender.CallsAsync()).Since(_callsBefore);
        var leader = Contender.ProcessesOf(_contender.Leader);
        var guard = leader.Skip(1).ToArray();
        _contender.Figures.AddRange([
            .. Memory(leader, guard),
            Time("Processor time a minute, leader's agent with its guard", leader),
            .. guard.Length > 0 ? [Time("- the guard alone", guard)] : Array.Empty<Figure>(),
            Time("Processor time a minute, all three", now.Keys),
            new(
                "Wake-ups a second, leader's agent with its guard",
                leader.Sum(pid => now[pid].WaitsSince(_before[pid])) / during.TotalSeconds,
                "0.0"
            ),
            new("Threads, leader's agent with its guard", leader.Sum(pid => now[pid].Threads), "0"),
            new("Calls to etcd a minute, all three", calls.All / during.TotalMinutes, "0.0"),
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
        yield return new("Resident memory, leader's agent with its guard", all.Resident, Unit);
        if (guard.Count > 0)
        {
            yield return new("- the guard alone", ProcessMemory.Of(guard).Resident, Unit);
        }

        yield return new("- shared pages divided among their users", all.Proportional, Unit);
        yield return new("- private pages alone", all.Private, Unit);
        yield return new(
            "Resident memory, a replica's agent with its guard",
            ProcessMemory.Of(Contender.ProcessesOf(_contender.Replica)).Resident,
            Unit
        );
    }
}
