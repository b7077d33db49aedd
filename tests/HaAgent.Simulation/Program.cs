using System.Globalization;
using HaAgent.Simulation.Checkers;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Running;
using HaAgent.Simulation.Scenarios;

namespace HaAgent.Simulation;

/// <summary>The command line of the simulator, which <c>./build.sh sim</c> runs.</summary>
internal static class Program
{
    private const string Usage = """
        sim COUNT [--from SEED] [--dcs DCS] [--threads N] [--first] [--invariants ID,...] [--no-coverage] [--trace FILE]
            Run COUNT random histories.
            --dcs          run only the seeds that draw etcd, consul, kubernetes or zookeeper
            --takeover     run only the seeds whose settings allow an early takeover
            --first        stop at the first violation
            --invariants   fail only on violations of these invariants
            --no-coverage  do not check the coverage requirements
            --trace        write a digest of the decisions, to compare two builds
            --quiet        list the failed seeds without their logs
        sim --seed SEED [--quiet]
            Replay one history and print its log.
        sim --scenario FILE [SEED]
            Run a scenario and print its log.
        """;

    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The history (seeded run) being replayed. A timer prints its progress, which helps to diagnose a hang.
    /// </summary>
    private static SimHistoryRun? _replayedHistory;

    private static int Main(string[] args)
    {
        if (GetNumberOption(args, "--seed") is { } seed)
        {
            return Replay(seed, quiet: args.Contains("--quiet"));
        }

        if (args is ["--scenario", var file, ..])
        {
            return RunScenario(
                file,
                args.Length > 2 && ulong.TryParse(args[2], CultureInfo.InvariantCulture, out var number) ? number : 1
            );
        }

        if (args.Length == 0 || !long.TryParse(args[0], CultureInfo.InvariantCulture, out var count) || count < 1)
        {
            Console.Error.WriteLine(Usage);
            return 2;
        }

        return RunHistories(args, count);
    }

    private static int RunHistories(string[] args, long count)
    {
        var dcs = GetOption(args, "--dcs");
        var isKnownDcs = Enum.TryParse<SimBackend>(dcs, ignoreCase: true, out var backend) && Enum.IsDefined(backend);
        if (args.Contains("--dcs") && !isKnownDcs)
        {
            Console.Error.WriteLine("--dcs must be etcd, consul, kubernetes or zookeeper");
            return 2;
        }

        var batch = new HistoryBatch
        {
            Backend = isKnownDcs ? backend : null,
            RequiresEarlyTakeover = args.Contains("--takeover"),
            OnFailure = PrintViolations,
        };
        using (new Timer(_ => PrintProgress(batch, count), state: null, ProgressInterval, ProgressInterval))
        {
            batch.Run(
                GetNumberOption(args, "--from") ?? 1,
                count,
                (int)(GetNumberOption(args, "--threads") ?? (ulong)Environment.ProcessorCount),
                args.Contains("--first"),
                GetOption(args, "--invariants")?.Split(',')
            );
        }

        if (GetOption(args, "--trace") is { } traceFile)
        {
            batch.WriteTraces(traceFile);
        }

        SimReportWriter.WriteSummary(batch, Console.Out);
        if (batch.RequiresEarlyTakeover)
        {
            Console.WriteLine($"{batch.Coverage.GetValueOrDefault(EarlyTakeoverChecker.Counter)} early takeovers");
        }

        foreach (var failed in batch.Failed.Take(args.Contains("--quiet") ? 0 : 3))
        {
            SimReportWriter.WriteFailure(failed, Console.Out);
        }

        if (batch.Failed.Count > 0)
        {
            var seeds = batch.Failed.Take(50).Select(failed => failed.Seed);
            Console.WriteLine($"failed seeds: {string.Join(" ", seeds)}");
        }

        var isCovered = args.Contains("--no-coverage") || CoverageRequirements.Check(batch, Console.Out);
        var areExcusesRare = ExcuseLimits.Check(batch.Coverage, batch.CompletedCount, Console.Out);
        return batch.Failed.Count == 0 && isCovered && areExcusesRare ? 0 : 1;
    }

    private static void PrintProgress(HistoryBatch batch, long count) =>
        Console.Error.WriteLine(
            $"  {batch.CompletedCount} of {count} histories, {batch.Failed.Count} with a violation"
        );

    private static void PrintViolations(HistoryResult result)
    {
        foreach (var violation in result.Violations)
        {
            Console.WriteLine($"seed {result.Seed}: VIOLATION {violation}");
        }
    }

    private static int RunScenario(string file, ulong seed)
    {
        try
        {
            new ScenarioRunner(Scenario.Parse(File.ReadAllText(file)), seed) { Listener = Console.WriteLine }.Run();
            return 0;
        }
        catch (ScenarioException e)
        {
            Console.WriteLine(e.Message);
            return 1;
        }
    }

    private static int Replay(ulong seed, bool quiet)
    {
        using var progressTimer = new Timer(
            _ =>
                Console.Error.WriteLine(
                    _replayedHistory is { } replayed
                        ? $"at {replayed.World.Time.Now}, {replayed.World.Time.EventCount} events"
                        : ""
                ),
            state: null,
            dueTime: ProgressInterval,
            period: ProgressInterval
        );
        var (outcome, history) = HistoryResult.Run(seed, current =>
        {
            _replayedHistory = current;
            current.World.Log.Listener = quiet ? null : Console.WriteLine;
        });
        Console.WriteLine($"cluster: {history.Cluster.Plan}");
        Console.WriteLine($"faults:  {history.Faults}");
        foreach (var violation in outcome.Violations)
        {
            Console.WriteLine($"VIOLATION {violation}");
        }

        Console.WriteLine(
            string.Create(CultureInfo.InvariantCulture, $"log hash {outcome.Hash:x16}, {outcome.Events} events")
        );
        return outcome.Violations.Count == 0 ? 0 : 1;
    }

    private static ulong? GetNumberOption(string[] args, string option) =>
        ulong.TryParse(GetOption(args, option), CultureInfo.InvariantCulture, out var value) ? value : null;

    private static string? GetOption(string[] args, string option) =>
        Array.IndexOf(args, option) is var at and >= 0 && at + 1 < args.Length ? args[at + 1] : null;
}
