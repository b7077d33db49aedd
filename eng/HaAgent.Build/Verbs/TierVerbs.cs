using System.Collections.Concurrent;
using System.Diagnostics;
using Bullseye;
using HaAgent.Build.Common;
using HaAgent.Build.Compilation;
using HaAgent.Build.Linting;
using HaAgent.Build.Mutation;
using HaAgent.Build.Processes;
using HaAgent.Build.Servers;
using HaAgent.Build.Testing;

namespace HaAgent.Build.Verbs;

/// <summary>The verbs <c>lint</c> and <c>test</c>, each defined as a graph of steps.</summary>
/// <remarks>
/// Tests with real servers fail if the servers are starved of CPU time. So those steps run one at a time, while long
/// simulations run beside them at idle priority. The graphs have only two branches, because Bullseye, which executes
/// them, runs at most one step per core.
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
    private readonly ConcurrentDictionary<string, Stopwatch> _runningSteps = new();

    /// <summary>The steps that <c>--part</c> can select.</summary>
    public static string[] Parts { get; } =
    [
        "lint",
        "unit",
        "integration",
        "newest-etcd",
        "end-to-end",
        "newest-postgresql",
        "newest-programs",
        "mutants",
        "simulation",
        "docs",
    ];

    public Task<int> LintAsync()
    {
        AddLintSteps(Suites.Architecture.InTier(TestTier.Quick));
        return RunAsync();
    }

    public Task<int> QuickAsync()
    {
        ReportFuzzSeed();
        Add("build", after: [], BuildTestsAsync);
        AddTests("unit", after: ["build"], Suites.UnitTests.Select(InQuickTier));
        AddTests("integration", after: ["unit"], Suites.IntegrationTests.Select(InQuickTier));
        AddTests("end-to-end", after: ["integration"], InQuickTier(Suites.EndToEnd) with { ParallelClusters = null });

        // At idle priority, the sample would never finish on a machine that is busy with other work.
        AddTests("simulation", after: ["unit"], Suites.SimulationSample);
        return RunAsync(
            "./build.sh lint             the formatter, the linters, the analyzers and the architecture tests",
            "./build.sh test --extended  the other tests of a pull request: Consul, more clusters, every scenario",
            "./build.sh test --all       all of these, the slow tests and the mutants; takes hours"
        );

        static TestSuite InQuickTier(TestSuite suite) => suite.InTier(TestTier.Quick);
    }

    public Task<int> ExtendedAsync()
    {
        ReportFuzzSeed();
        Add("build", after: [], DownloadConsulAndBuildTestsAsync);
        var unitTests = Suites.UnitTests.Select(suite => suite with { MayBeEmpty = true });
        AddTests("integration", after: ["build"], Suites.IntegrationTests.Concat(unitTests).Select(InExtendedTier));
        AddTests("end-to-end", after: ["integration"], InExtendedTier(Suites.EndToEnd));

        AddTests("simulation", after: ["build"], InExtendedTier(Suites.Simulation) with { IdlePriority = true });
        return RunAsync();

        static TestSuite InExtendedTier(TestSuite suite) => suite.InTier(TestTier.Extended);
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

            if (!parts.Contains("lint"))
            {
                _omittedSteps.AddRange("format-check", "shell", "javascript", "python", "analyzers", "architecture");
            }
        }

        ReportFuzzSeed();
        AddLintSteps(Suites.Architecture);
        Add("build", after: ["architecture"], DownloadConsulAndBuildTestsAsync);
        AddTests("unit", after: ["build"], Suites.UnitTests.Select(Suites.WithFullFuzzing));
        AddTests("integration", after: ["unit"], Suites.IntegrationTests.Select(Suites.WithFullFuzzing));
        Add("newest-etcd", after: ["integration"], TestNewestEtcdAsync);
        Add("end-to-end", after: ["newest-etcd", "publish"], TestClustersAsync);
        Add("newest-postgresql", after: ["end-to-end"], TestNewestPostgresAsync);
        Add("newest-programs", after: ["newest-postgresql"], TestNewestProgramsAsync);

        Add("publish", after: ["build"], () => NativePrograms.EnsureCurrentAsync(idlePriority: true, cancellation));
        Add("mutants", after: ["publish"], TestMutantsAsync);
        AddTests("simulation", after: ["mutants"], Suites.FullSimulation with { IdlePriority = true });

        Add("docs", after: [], () => DocumentationSite.BuildAsync(cancellation));
        return RunAsync();
    }

    private void AddLintSteps(TestSuite architectureTests)
    {
        Add("format-check", after: [], () => Lint.CheckAsync(cancellation));
        Add("shell", after: [], () => ShellLint.CheckAsync(cancellation));
        Add("javascript", after: [], () => ScriptLint.CheckJavaScriptAsync(cancellation));
        Add("python", after: [], () => ScriptLint.CheckPythonAsync(cancellation));
        Add("analyzers", after: [], () => Lint.AnalyzeAsync(cancellation));
        AddTests("architecture", after: ["analyzers"], architectureTests);
    }

    private Task BuildTestsAsync()
    {
        TestSuite[] suites = [.. Suites.UnitTests, .. Suites.IntegrationTests, Suites.Simulation, Suites.EndToEnd];
        return DotNet.BuildAsync(suites.Select(suite => suite.Directory), cancellation);
    }

    private async Task DownloadConsulAndBuildTestsAsync()
    {
        await ConsulDownload.EnsureAsync(cancellation);
        await BuildTestsAsync();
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

    private async Task TestNewestProgramsAsync()
    {
        var download = NewestPrograms.GetEnvironmentAsync(cancellation);
        if (await _summary.SkipIfUnavailableAsync("newest PgBouncer and pgBackRest", download) is { } environment)
        {
            await CreateRunner("newest-programs").RunInTurnAsync(Suites.WithNewestPrograms(environment));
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
        _runningSteps[step] = Stopwatch.StartNew();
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
        finally
        {
            _runningSteps.TryRemove(step, out _);
        }
    }

    private async Task<int> RunAsync(params string[] otherChecks)
    {
        _stopwatch.Start();
        foreach (var step in _names.Except(_omittedSteps))
        {
            GetResults(step).DiscardUnlessResumed(name: "");
        }

        try
        {
            // Discard Bullseye's own output, because it would report a step with failed tests as successful.
            var options = new Options { Parallel = true };
            var run = _steps.RunWithoutExitingAsync(_names, options, outputWriter: TextWriter.Null);
            await ProgressTimer.ShowAsync(run, ReportRunningSteps);
        }
        catch (TargetFailedException)
        {
            // The failure is in the summary, unless the run was interrupted.
            cancellation.ThrowIfCancellationRequested();
        }

        return _summary.Print(otherChecks);
    }

    private void ReportFuzzSeed() =>
        Report(
            $"the fuzz tests use HAAGENT_FUZZ_SEED={Environment.GetEnvironmentVariable("HAAGENT_FUZZ_SEED") ?? "1"}"
        );

    private void ReportRunningSteps()
    {
        var steps = _runningSteps.Select(step => $"{step.Key} ({step.Value.Elapsed.TotalSeconds:0} s)");
        Report($"running: {string.Join(", ", steps.Order())}");
    }

    private void Report(string progress) =>
        Console.WriteLine($"[{(int)_stopwatch.Elapsed.TotalMinutes:00}:{_stopwatch.Elapsed.Seconds:00}] {progress}");
}
