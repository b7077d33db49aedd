using System.Diagnostics;
using Bullseye;
using HaAgent.Build.Common;
using HaAgent.Build.Compilation;
using HaAgent.Build.Mutation;
using HaAgent.Build.Processes;
using HaAgent.Build.Servers;
using HaAgent.Build.Testing;

namespace HaAgent.Build.Verbs;

/// <summary>The verbs <c>check</c>, <c>test</c> and <c>test --all</c>, each defined as a graph of steps.</summary>
/// <remarks>
/// Tests with real servers mostly wait, and they fail if the servers are starved of CPU time. So those steps run one at
/// a time, while the CPU-bound steps run beside them at idle priority. The graphs have only these two branches, because
/// Bullseye, which executes them, runs at most one step per core. See docs/adr/0026-test-tiers.md.
/// </remarks>
/// <param name="tier">The directory in <c>artifacts/test-results</c>, which gets a subdirectory for each step.</param>
/// <param name="resumes">Whether the tests that have passed in the previous run are not run again.</param>
internal sealed class TierVerbs(string tier, bool resumes, CancellationToken cancellation)
{
    private readonly Targets _steps = new();
    private readonly List<string> _names = [];
    private readonly TestSummary _summary = new(Console.Out);
    private readonly Stopwatch _stopwatch = new();
    private readonly List<string> _omittedSteps = [];

    /// <summary>The steps that <c>--part</c> can select.</summary>
    public static string[] Parts { get; } =
    ["unit", "integration", "newest-etcd", "end-to-end", "newest-postgresql", "mutants", "simulation", "docs"];

    public Task<int> CheckAsync()
    {
        AddBuildSteps();
        AddTests("unit", after: ["build"], Suites.QuickTier([.. Suites.UnitTests, Suites.ShortSimulation]));
        return RunAsync();
    }

    public Task<int> QuickAsync()
    {
        AddBuildSteps();
        AddTests("unit", after: ["build"], Suites.QuickTier(Suites.UnitTests));
        AddTests("integration", after: ["unit"], Suites.QuickTier(Suites.IntegrationTests));
        AddTests("end-to-end", after: ["integration"], Suites.QuickTier(Suites.EndToEnd));

        AddTests("simulation", after: ["build"], Suites.QuickTier(Suites.Simulation with { IdlePriority = true }));
        return RunAsync();
    }

    /// <param name="parts">Some of <see cref="Parts"/>. Empty selects all.</param>
    public Task<int> AllAsync(IReadOnlyList<string> parts)
    {
        if (parts.Count > 0)
        {
            _omittedSteps.AddRange(Parts.Except(parts));
            if (!parts.Contains("end-to-end") && !parts.Contains("newest-postgresql"))
            {
                _omittedSteps.Add("publish");
            }
        }

        AddBuildSteps();
        AddTests("unit", after: ["build"], Suites.UnitTests.Select(Suites.WithFullFuzzing));
        AddTests("integration", after: ["unit"], Suites.IntegrationTests.Select(Suites.WithFullFuzzing));
        Add("newest-etcd", after: ["integration"], TestNewestEtcdAsync);
        Add("end-to-end", after: ["newest-etcd", "publish"], TestClustersAsync);
        Add("newest-postgresql", after: ["end-to-end"], TestNewestPostgresAsync);

        Add("publish", after: ["build"], () => NativePrograms.EnsureCurrentAsync(idlePriority: true, cancellation));
        Add("mutants", after: ["publish"], TestMutantsAsync);
        AddTests("simulation", after: ["mutants"], Suites.FullSimulation with { IdlePriority = true });

        Add("docs", after: [], () => DocumentationSite.BuildAsync(cancellation));
        return RunAsync();
    }

    private void AddBuildSteps()
    {
        Add("format-check", after: [], () => Lint.CheckAsync(cancellation));
        Add("build", after: [], async () =>
        {
            await ConsulDownload.EnsureAsync(cancellation);
            await DotNet.BuildAsync(Paths.Solution, cancellation);
        });
    }

    private void AddTests(string name, string[] after, params IEnumerable<TestSuite> suites) =>
        Add(name, after, () => CreateRunner(name).RunAsync(suites));

    private async Task TestClustersAsync() =>
        await CreateRunner("end-to-end").RunAsync(await Suites.PrepareClustersAsync(_summary, cancellation));

    private Task TestMutantsAsync() =>
        new MutationRunner(idlePriority: true, GetResults("mutants"), cancellation).RunAsync(names: [], _summary);

    private async Task TestNewestPostgresAsync()
    {
        var download = PostgresVersions.GetAsync(PostgresVersions.Supported[^1], cancellation);
        if (await _summary.SkipIfUnavailableAsync("newest PostgreSQL", download) is { } postgres)
        {
            await CreateRunner("newest-postgresql").RunAsync(Suites.PostgresCompatibility.WithPostgres(postgres));
        }
    }

    private async Task TestNewestEtcdAsync()
    {
        await using var scope = new ProcessScope();
        var download = NewestEtcd.UnpackAsync(scope, cancellation);
        if (await _summary.SkipIfUnavailableAsync("newest etcd", download) is { } etcd)
        {
            await CreateRunner("newest-etcd").RunAsync(Suites.EtcdCompatibility.WithServer(etcd));
        }
    }

    private SavedResults GetResults(string step) => new(Path.Join(Paths.TestResults, tier, step), resumes);

    private TestRunner CreateRunner(string step) => new(_summary, GetResults(step), cancellation);

    private void Add(string name, string[] after, Func<Task> action)
    {
        _names.Add(name);
        _steps.Add(name, dependsOn: after, () =>
            _omittedSteps.Contains(name) ? Task.CompletedTask : RunStepAsync(name, action)
        );
    }

    private async Task RunStepAsync(string step, Func<Task> action)
    {
        Report($"{step} started");
        try
        {
            await action();
            Report($"{step} finished");
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            Report($"{step} FAILED; the steps that depend on it do not run");
            _summary.Add(TestOutcome.Failure($"step \"{step}\"", e is BuildException ? e.Message : e.ToString()));
            throw;
        }
    }

    private async Task<int> RunAsync()
    {
        _stopwatch.Start();
        foreach (var step in _names.Except(_omittedSteps))
        {
            GetResults(step).DiscardUnlessResumed(name: "");
        }

        try
        {
            // Discard Bullseye's own output, because it would report a step with failed tests as successful.
            await _steps.RunWithoutExitingAsync(_names, new Options { Parallel = true }, outputWriter: TextWriter.Null);
        }
        catch (TargetFailedException)
        {
            // The failure is in the summary, unless the run was interrupted.
            cancellation.ThrowIfCancellationRequested();
        }

        return _summary.Print();
    }

    private void Report(string progress) =>
        Console.WriteLine($"[{(int)_stopwatch.Elapsed.TotalMinutes:00}:{_stopwatch.Elapsed.Seconds:00}] {progress}");
}
