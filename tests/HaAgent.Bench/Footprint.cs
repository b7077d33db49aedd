using System.Globalization;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Postgres;

namespace HaAgent.Bench;

/// <summary>How heavy our agent is at rest and how fast it answers, with another beside it. All figures go to the contenders.</summary>
/// <param name="contenders">Ours first.</param>
internal sealed class Footprint(IReadOnlyList<Contender> contenders, CancellationToken stop)
{
    private const int Lists = 10;

    private readonly List<string> _remarks =
    [
        $"Three nodes each on this machine, with PostgreSQL {PostgresInstallation.Major} and an etcd of one member; loop_wait 10, ttl 30.",
        "The lease guard is a second process of our agent; Patroni has none.",
        "A call to etcd is a call without a stream, or a message into a stream, such as the renewal of a lease.",
    ];

    /// <param name="idle">How long the clusters are left alone.</param>
    /// <returns>What a reader of the table must know, in whole sentences.</returns>
    public async Task<IReadOnlyList<string>> MeasureAsync(TimeSpan idle)
    {
        Console.WriteLine("Waiting until nothing has happened for half a minute.");
        await Task.WhenAll(contenders.Select(contender => contender.SettleAsync())).WaitAsync(stop);
        Console.WriteLine(
            string.Create(CultureInfo.InvariantCulture, $"Leaving them alone for {idle.TotalMinutes} min.")
        );
        await RestAsync(idle);
        Console.WriteLine("Asking them.");
        _remarks.AddRange(await HttpAnswers.MeasureAsync(contenders, stop));
        await ListAsync();
        contenders[0].Figures.AddRange([Size(AgentBinaries.Agent), Size(AgentBinaries.Ctl)]);
        await CheckAsync();
        return _remarks;
    }

    /// <summary>All at the same time: whatever else the machine does meets each of them.</summary>
    private async Task RestAsync(TimeSpan idle)
    {
        var machine = MachineLoad.Now();
        var periods = await Task.WhenAll(contenders.Select(IdlePeriod.BeginAsync));
        await Task.Delay(idle, stop);
        var calls = await Task.WhenAll(periods.Select(period => period.EndAsync()));
        var busy = MachineLoad.Now().Since(machine);
        _remarks.Add(
            string.Create(
                CultureInfo.InvariantCulture,
                $"While they were left alone, {busy * 100:0} % of this machine's {Environment.ProcessorCount} processors was in use. The figures count only when that is little."
            )
        );
        _remarks.AddRange(
            contenders.Zip(calls, (contender, methods) => $"Calls to etcd a minute, {contender.Name}: {methods}.")
        );
        await CheckAsync();
    }

    private async Task ListAsync()
    {
        var times = contenders.ToDictionary(contender => contender, _ => new List<double>());
        for (var turn = 0; turn < Lists * contenders.Count; turn++)
        {
            stop.ThrowIfCancellationRequested();
            var contender = contenders[turn % contenders.Count];
            times[contender].Add((await contender.ListAsync()).TotalSeconds);
        }

        foreach (var (contender, all) in times)
        {
            contender.Figures.Add(new("haagentctl list or patronictl list, start to exit", Median.Of(all), "0.000 s"));
        }
    }

    private async Task CheckAsync()
    {
        foreach (var contender in contenders)
        {
            await contender.CheckAsync();
        }
    }

    private static Figure Size(string program)
    {
        const double Mebibyte = 1 << 20;
        return new(
            $"Size of {Path.GetFileName(program)}",
            AgentBinaries.FilesOfProgram(program).Sum(file => new FileInfo(file).Length) / Mebibyte,
            "0.0 MB"
        );
    }
}
