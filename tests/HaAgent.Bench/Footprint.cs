using System.Globalization;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Postgres;

namespace HaAgent.Bench;

/// <summary>
/// Measures the resource usage of idle agents and their response times, and adds the results to each cluster.
/// </summary>
/// <param name="contenders">The clusters to measure. The first one runs HaAgent.</param>
internal sealed class Footprint(IReadOnlyList<Contender> contenders, CancellationToken stop)
{
    private const int Lists = 10;

    private readonly List<string> _remarks =
    [
        $"Each cluster has three nodes on this machine, PostgreSQL {PostgresInstallation.Major} and a single etcd member, with loop_wait=10 and ttl=30.",
        "The lease guard is a second process that HaAgent runs on each node. Patroni has no such process.",
        "An etcd call is a unary gRPC call or one message on a gRPC stream, such as a lease renewal.",
    ];

    /// <summary>Runs all measurements.</summary>
    /// <param name="idle">How long to measure the idle clusters.</param>
    /// <returns>The notes to print below the result table.</returns>
    public async Task<IReadOnlyList<string>> MeasureAsync(TimeSpan idle)
    {
        Console.WriteLine("Waiting about 30 s for the clusters to become idle.");
        await Task.WhenAll(contenders.Select(contender => contender.SettleAsync())).WaitAsync(stop);
        Console.WriteLine(
            string.Create(CultureInfo.InvariantCulture, $"Measuring idle resource usage for {idle.TotalMinutes} min.")
        );
        await RestAsync(idle);
        Console.WriteLine("Measuring response times.");
        _remarks.AddRange(await HttpAnswers.MeasureAsync(contenders, stop));
        await ListAsync();
        contenders[0].Figures.AddRange([Size(AgentBinaries.Agent), Size(AgentBinaries.Ctl)]);
        await CheckAsync();
        return _remarks;
    }

    /// <summary>
    /// Measures all clusters at the same time, so that other load on the machine affects them equally.
    /// </summary>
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
                $"During the idle measurement, this machine's {Environment.ProcessorCount} CPUs were {busy * 100:0}% busy. The results are reliable only if this value is low."
            )
        );
        _remarks.AddRange(
            contenders.Zip(calls, (contender, methods) => $"etcd calls per minute by {contender.Name}: {methods}.")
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
            contender.Figures.Add(
                new Figure("Run time of haagentctl list or patronictl list", Median.Of(all), "0.000 s")
            );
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
        return new Figure(
            $"Size of {Path.GetFileName(program)}",
            AgentBinaries.FilesOfProgram(program).Sum(file => new FileInfo(file).Length) / Mebibyte,
            "0.0 MB"
        );
    }
}
