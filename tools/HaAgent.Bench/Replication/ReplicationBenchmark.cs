using System.Globalization;
using System.Text.RegularExpressions;
using HaAgent.Bench.Agents;
using HaAgent.Bench.Failover;
using HaAgent.Bench.Reporting;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Postgres;

namespace HaAgent.Bench.Replication;

/// <summary>Measures what each synchronous mode costs in latency and throughput, in one cluster.</summary>
internal sealed class ReplicationBenchmark(int rounds, CancellationToken cancellationToken)
{
    /// <summary>A multiple of three, so that each mode has each position in a round equally often.</summary>
    public const int DefaultRounds = 6;

    private const int Clients = 8;
    private const int Seconds = 5;

    private static readonly string[] Modes = ["off", "on", "quorum"];

    private readonly List<Sample> _samples = [];

    public async Task<BenchmarkReport> RunAsync(MeasuredAgent agent)
    {
        // The case only selects the settings and the data. No outage is caused.
        var setup = FailoverCase.All.First(each => each.IsUnderLoad);
        await using var cluster = await FailoverCluster.StartAsync(agent, setup, cancellationToken);
        for (var round = 0; round < rounds; round++)
        {
            for (var turn = 0; turn < Modes.Length; turn++)
            {
                var mode = Modes[(round + turn) % Modes.Length];
                var leader = await cluster.PrepareAsync(setup with { SynchronousMode = mode });
                var latency = 1000 / await MeasureTpsAsync(leader, clients: 1);
                var tps = await MeasureTpsAsync(leader, Clients);
                _samples.Add(new(mode, latency, tps));
                Console.WriteLine($"Round {round + 1}, synchronous_mode {mode}: {latency:0.00} ms, {tps:#,0} tps");
            }
        }

        string[] header = ["synchronous_mode", "Latency, 1 client", "Ratio", $"Throughput, {Clients} clients", "Ratio"];
        return new(
            [header, .. Modes.Select(BuildRow)],
            [
                $"{agent.Name}, PostgreSQL {PostgresInstallation.Major}, rounds: {rounds}. Each measurement runs pgbench's default transaction for {Seconds} s, at scale 30.",
                "The cells are medians. A ratio compares a mode with off in the same round, and is followed by its range.",
                $"The three servers share one disk and {Environment.ProcessorCount} CPUs. A network adds its round-trip time to each synchronous commit.",
            ]
        );
    }

    private async Task<double> MeasureTpsAsync(TestNode leader, int clients)
    {
        cancellationToken.ThrowIfCancellationRequested();
        string[] options = ["--no-vacuum", "--protocol=prepared", $"--client={clients}", $"--time={Seconds}"];
        var output = await Workload.RunAsync(leader, "pgbench", options);

        // PostgreSQL 13 first prints a rate that includes the time to connect.
        return double.Parse(Regex.Matches(output, @"(?<=tps = )[\d.]+")[^1].Value, CultureInfo.InvariantCulture);
    }

    private string[] BuildRow(string mode) =>
        [
            mode,
            $"{Median.Compute(GetValues(mode, sample => sample.LatencyMilliseconds)):0.00} ms",
            FormatRatio(mode, sample => sample.LatencyMilliseconds),
            $"{Median.Compute(GetValues(mode, sample => sample.Tps)):#,0} tps",
            FormatRatio(mode, sample => sample.Tps),
        ];

    private string FormatRatio(string mode, Func<Sample, double> select)
    {
        var ratios = GetValues(mode, select).Zip(GetValues("off", select), (value, off) => value / off).ToList();
        return mode == "off" ? "1" : $"{Median.Compute(ratios):0.00} ({ratios.Min():0.00} to {ratios.Max():0.00})";
    }

    private IEnumerable<double> GetValues(string mode, Func<Sample, double> select) =>
        _samples.Where(sample => sample.Mode == mode).Select(select);

    private sealed record Sample(string Mode, double LatencyMilliseconds, double Tps);
}
