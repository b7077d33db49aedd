using System.Diagnostics;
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
            --from         start with this seed instead of 1
            --dcs          run only the seeds that draw etcd, consul, kubernetes or zookeeper
            --takeover     run only the seeds whose settings allow an early takeover
            --clean-stops  run only the seeds whose history ends with clean stops and starts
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

    private const int UsageExitCode = 2;
    private const int MaxPrintedLogs = 3;
    private const int MaxListedSeeds = 50;

    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The history (seeded run) being replayed. A timer prints its progress, which helps to diagnose a hang.
    /// </summary>
    private static SimHistoryRun? _replayedHistory;

    private static int Main(string[] args)
    {
        try
        {
            if (args.Contains("--seed"))
            {
                return Replay(args);
            }

            return args.Contains("--scenario") ? RunScenario(args) : RunHistories(args);
        }
        catch (SimUsageException e)
        {
            Console.Error.WriteLine($"sim: {e.Message}");
            Console.Error.WriteLine(Usage);
            return UsageExitCode;
        }
    }

    private static int RunHistories(string[] args)
    {
        var arguments = new SimArguments(
            args,
            flags: ["--takeover", "--clean-stops", "--first", "--no-coverage", "--quiet"],
            options: ["--from", "--dcs", "--threads", "--invariants", "--trace"],
            maxOperands: 1
        );
        var count = RequireCount("COUNT", arguments.GetNumberOperand("COUNT") ?? 0);
        var threads = RequireCount("--threads", arguments.GetNumber("--threads") ?? (ulong)Environment.ProcessorCount);
        var batch = new HistoryBatch
        {
            Backend = arguments.GetText("--dcs") is { } dcs ? ParseBackend(dcs) : null,
            RequiresEarlyTakeover = arguments.HasFlag("--takeover"),
            RequiresCleanStops = arguments.HasFlag("--clean-stops"),
            OnFailure = PrintViolations,
        };
        using (new Timer(_ => PrintProgress(batch, count), state: null, ProgressInterval, ProgressInterval))
        {
            batch.Run(
                arguments.GetNumber("--from") ?? 1,
                count,
                threads,
                arguments.HasFlag("--first"),
                arguments.GetText("--invariants")?.Split(',')
            );
        }

        if (arguments.GetText("--trace") is { } traceFile)
        {
            batch.WriteTraces(traceFile);
        }

        SimReportWriter.WriteSummary(batch, Console.Out);
        if (batch.RequiresEarlyTakeover)
        {
            Console.WriteLine($"{batch.Coverage.GetValueOrDefault(EarlyTakeoverChecker.Counter)} early takeovers");
        }

        foreach (var failed in batch.Failed.Take(arguments.HasFlag("--quiet") ? 0 : MaxPrintedLogs))
        {
            SimReportWriter.WriteFailure(failed, Console.Out);
        }

        if (batch.Failed.Count > 0)
        {
            var seeds = batch.Failed.Take(MaxListedSeeds).Select(failed => failed.Seed);
            Console.WriteLine($"failed seeds: {string.Join(" ", seeds)}");
        }

        var isCovered = arguments.HasFlag("--no-coverage") || CoverageRequirements.Check(batch, Console.Out);
        var areExcusesRare = ExcuseLimits.Check(batch.Coverage, batch.CompletedCount, Console.Out);
        return batch.Failed.Count == 0 && isCovered && areExcusesRare ? 0 : 1;
    }

    private static int RequireCount(string name, ulong value) =>
        value is >= 1 and <= int.MaxValue
            ? (int)value
            : throw new SimUsageException($"{name} must be a number from 1 to {int.MaxValue}");

    private static SimBackend ParseBackend(string name) =>
        Enum.TryParse<SimBackend>(name, ignoreCase: true, out var backend) && Enum.IsDefined(backend)
            ? backend
            : throw new SimUsageException("--dcs must be etcd, consul, kubernetes or zookeeper");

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

    private static int RunScenario(string[] args)
    {
        var arguments = new SimArguments(args, flags: [], options: ["--scenario"], maxOperands: 1);
        var file = arguments.GetText("--scenario") ?? throw new UnreachableException();
        var seed = arguments.GetNumberOperand("SEED") ?? 1;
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

    private static int Replay(string[] args)
    {
        var arguments = new SimArguments(args, flags: ["--quiet"], options: ["--seed"], maxOperands: 0);
        var seed = arguments.GetNumber("--seed") ?? throw new UnreachableException();
        var quiet = arguments.HasFlag("--quiet");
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
}
