using System.Diagnostics;
using HaAgent.Bench.Agents;
using HaAgent.Bench.Reporting;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

namespace HaAgent.Bench.Compare;

/// <summary>Runs each plan against HaAgent and Patroni at the same time, so that both see the same load.</summary>
internal sealed class CompareSoak(MeasuredAgent haAgent, MeasuredAgent patroni, CancellationToken cancellation)
{
    /// <summary>Longer than <c>ttl</c>, so that the reaction to an expired lease is measured.</summary>
    private static readonly TimeSpan StablePeriod = TimeSpan.FromSeconds(CompareCluster.TtlSeconds + 10);

    private static readonly TimeSpan RecoveryLimit = TimeSpan.FromSeconds(3 * CompareCluster.TtlSeconds);

    /// <summary>A bootstrap takes much CPU time, which would distort the plans that are being measured.</summary>
    private readonly SemaphoreSlim _startLimiter = new(Environment.ProcessorCount);

    private readonly string _directory = Checkout.GetPath($"artifacts/compare-{DateTime.UtcNow:yyyyMMdd-HHmmss}");
    private readonly Lock _reportLock = new();

    private string ReportFile => Path.Join(_directory, "report.md");

    /// <summary>Runs the plans, rewrites the report after each one, and returns the exit code.</summary>
    public async Task<int> RunAsync(IReadOnlyList<int> seeds, int parallelism)
    {
        if (await TestNetwork.GetUnavailableReasonAsync() is { } reason)
        {
            await Console.Error.WriteLineAsync(reason);
            return 1;
        }

        // Scans of /proc block their threads, and must not delay the clients of other plans.
        ThreadPool.SetMinThreads(8 * parallelism, 1);
        Directory.CreateDirectory(_directory);
        Console.WriteLine($"Writing {ReportFile}");
        var report = new CompareReport(BuildNotes(seeds.Count, parallelism));
        await Parallel.ForEachAsync(
            seeds.Select(ComparePlan.Generate),
            new ParallelOptions { MaxDegreeOfParallelism = parallelism, CancellationToken = cancellation },
            async (plan, _) => await RunPlanAsync(plan, report)
        );
        Console.WriteLine(
            $"\n{report.ToTable().ToPlainText()}\n\n{(report.HasPassed ? "Passed" : "Failed")}: {ReportFile}"
        );
        return report.HasPassed ? 0 : 1;
    }

    private static bool CanEnd(PlanRun run) =>
        run.SinceLastAction > (run.HasWrittenThroughout(StablePeriod) ? StablePeriod : RecoveryLimit);

    private async Task RunPlanAsync(ComparePlan plan, CompareReport report)
    {
        try
        {
            var directory = Path.Join(_directory, $"seed-{plan.Seed}");
            await using var ours = new PlanRun(haAgent, plan, directory, cancellation);
            await using var theirs = new PlanRun(patroni, plan, directory, cancellation);
            await StartAsync([ours, theirs]);
            var result = await CompareAsync(plan, [ours, theirs]);
            Record(() => report.Add(result), $"{result.Verdict}");
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            Record(() => report.AddFailure(plan, e.Message), $"The harness failed: {e}");
        }

        void Record(Action add, string outcome)
        {
            lock (_reportLock)
            {
                add();
                File.WriteAllText(ReportFile, report.ToMarkdown());
                Console.WriteLine($"Seed {plan.Seed}. {plan}\n  {outcome}");
            }
        }
    }

    private async Task StartAsync(PlanRun[] runs)
    {
        await _startLimiter.WaitAsync(cancellation);
        try
        {
            await Task.WhenAll(runs.Select(run => run.StartAsync()));
        }
        finally
        {
            _startLimiter.Release();
        }

        // The member keys, the slots and the synchronous state take a few more cycles to reach the DCS.
        await Task.Delay(TimeSpan.FromSeconds(3 * CompareCluster.LoopWaitSeconds), cancellation);
    }

    private async Task<PlanComparison> CompareAsync(ComparePlan plan, PlanRun[] runs)
    {
        var (startedAt, load) = (Stopwatch.GetTimestamp(), MachineLoad.Read());
        await Task.WhenAll(runs.Select(run => Task.Run(() => run.ApplyStepsAsync(startedAt))));
        while (!runs.All(CanEnd))
        {
            await Task.Delay(TimeSpan.FromSeconds(1), cancellation);
        }

        var endedAt = Stopwatch.GetTimestamp();
        var results = await Task.WhenAll(runs.Select(run => run.MeasureAsync(endedAt)));
        return new PlanComparison(plan, results[0], results[1], MachineLoad.Read().GetUtilizationSince(load));
    }

    private string[] BuildNotes(int plans, int parallelism) =>
        [
            $"{haAgent.Name} ({(AgentBinaries.AreNative ? "native" : "managed")}) and {patroni.Name} with {haAgent.Dcs.GetName()}: {plans} plans, {parallelism} at a time, on {Environment.ProcessorCount} cores.",
            CompareCluster.Description,
            $"A client writes to every member each {PlanRun.WriteInterval.TotalMilliseconds} ms, and reconnects every {PlanRun.SessionLifetime.TotalSeconds} s. Gaps of more than {WriteAccounting.Tolerance.TotalSeconds} s count. A second client keeps its sessions and commits locally, to detect two writers.",
            $"Both runs of a plan end together, when each has had {StablePeriod.TotalSeconds} s without a step or a gap, or {RecoveryLimit.TotalSeconds} s without a step. A step without a duration is never undone.",
            "\"Sooner\" means by more than one `loop_wait`. \"+?\" means that the last primary of a plan was unreachable, so its rows were not checked.",
        ];
}
