using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;
using System.Xml;
using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Testing;

/// <summary>Runs suites and adds their outcomes to a summary. A failed test does not cause an exception.</summary>
internal sealed class TestRunner(TestSummary summary, SavedResults saved, CancellationToken cancellation)
{
    // By default, the runtime postpones optimization while new methods are still being compiled, and in a test run that
    // never ends. With these settings, a method is optimized as soon as it has been called 0x400 times.
    private static readonly ImmutableDictionary<string, string> RuntimeSettings =
    [
        new("DOTNET_TC_CallCountingDelayMs", "0"),
        new("DOTNET_TC_CallCountThreshold", "400"),
    ];

    /// <summary>Runs the suites in parallel.</summary>
    /// <exception cref="BuildException">None of the suites has a test that matches its filter.</exception>
    public async Task RunAsync(params IEnumerable<TestSuite> suites)
    {
        var counts = await Task.WhenAll(suites.Select(RunSuiteAsync));
        if (counts.Sum() == 0)
        {
            throw new BuildException("No test has that name.");
        }
    }

    /// <summary>Runs one suite at a time, so that their servers do not compete for CPU time.</summary>
    /// <exception cref="BuildException">A suite has no test that matches its filter.</exception>
    public async Task RunInTurnAsync(IEnumerable<TestSuite> suites)
    {
        foreach (var suite in suites)
        {
            await RunAsync(suite);
        }
    }

    /// <summary>
    /// Returns the cause of a failure that the suite's report does not show, such as a timeout, or null.
    /// </summary>
    /// <param name="reported">The outcomes in the report, or null if the report is missing or incomplete.</param>
    public static string? FindUnreportedFailure(TestSuite suite, int exitCode, IReadOnlyList<TestOutcome>? reported)
    {
        if (exitCode == ProcessScope.TimedOut)
        {
            return $"The suite timed out after {suite.Timeout.TotalMinutes} minutes.";
        }

        if (reported is null)
        {
            return $"The suite exited with code {exitCode} without writing its report.";
        }

        if (exitCode != 0 && reported.All(outcome => outcome.Verdict != TestVerdict.Failed))
        {
            return $"The suite exited with code {exitCode}, although no test failed.";
        }

        return reported.Count == 0 && !suite.MayBeEmpty ? "The suite ran no test." : null;
    }

    /// <summary>Runs one suite and returns the number of its outcomes.</summary>
    private async Task<int> RunSuiteAsync(TestSuite suite)
    {
        var stopwatch = Stopwatch.StartNew();
        var outcomes = suite.ParallelClusters is { } count
            ? await RunGroupsAsync(suite, count)
            : await RunUnlessPassedAsync(suite, isolates: false);
        summary.Add(suite.Name, outcomes, stopwatch.Elapsed);

        var directory = saved.GetDirectory(suite.Name);
        if (suite.PrintsMeasurements)
        {
            PrintMeasurements(directory);
        }

        if (outcomes.Any(outcome => outcome.Verdict == TestVerdict.Failed))
        {
            Console.WriteLine($"  The full output is in {Paths.ToRelative(directory)}.");
            Console.WriteLine("  To keep the data directories and all server logs, run with HAAGENT_TEST_KEEP=1.");
        }

        return outcomes.Length;
    }

    private async Task<TestOutcome[]> RunGroupsAsync(TestSuite suite, int parallelism)
    {
        saved.DiscardUnlessResumed(suite.Name);
        var isolates = await PrivateNetwork.IsAllowedAsync(cancellation);
        if (!isolates)
        {
            Console.WriteLine("  The test clusters share one network, because this user cannot create namespaces.");
        }

        var groups = await ListGroupsAsync(suite);
        var finished = new ConcurrentQueue<TestOutcome[]>();
        await Parallel.ForEachAsync(
            groups.Where(group => !group.RunsAlone),
            new ParallelOptions { MaxDegreeOfParallelism = parallelism, CancellationToken = cancellation },
            (group, _) => RunGroupAsync(group)
        );
        foreach (var group in groups.Where(group => group.RunsAlone))
        {
            await RunGroupAsync(group);
        }

        return [.. finished.SelectMany(outcomes => outcomes)];

        async ValueTask RunGroupAsync(ClusterTestGroup group)
        {
            var filter = group.Classes.SelectMany(name => new[] { "-class", name });

            // The list includes the classes that have only explicit tests, which do not run.
            var part = suite.WithArguments(filter) with
            {
                Name = Path.Join(suite.Name, group.Name),
                MayBeEmpty = true,
            };
            var outcomes = await RunUnlessPassedAsync(part, isolates);
            finished.Enqueue(outcomes);
            if (outcomes.Any(outcome => !outcome.IsFromEarlierRun))
            {
                var totals = TestSummary.FormatTotals(outcomes);
                Console.WriteLine($"  {finished.Count}/{groups.Count} {group.Name}: {totals}");
            }
        }
    }

    private async Task<IReadOnlyList<ClusterTestGroup>> ListGroupsAsync(TestSuite suite)
    {
        await using var scope = new ProcessScope();
        string[] arguments = ["-noLogo", "-noColor", "-list", "full/json", .. suite.Arguments];
        var list = new Invocation(suite.Executable, arguments);
        return ClusterTestGroup.Parse(await scope.RunQuietlyAsync(list, cancellation));
    }

    private Task<TestOutcome[]> RunUnlessPassedAsync(TestSuite suite, bool isolates) =>
        saved.RunUnlessPassedAsync(suite.Name, suite.DescribeSelection(), results =>
            RunProcessAsync(suite, results, isolates)
        );

    /// <param name="results">The directory for the report and the logs.</param>
    /// <param name="isolates">Whether the process gets its own network namespace.</param>
    private async Task<TestOutcome[]> RunProcessAsync(TestSuite suite, string results, bool isolates)
    {
        await using var scope = new ProcessScope(suite.InMemory);
        var report = Path.Join(results, "results.xml");
        var invocation = CreateInvocation(suite, report, results);
        var exitCode = await scope.RunAsync(isolates ? PrivateNetwork.Wrap(invocation) : invocation, cancellation);

        var reported = ReadReport(report);
        List<TestOutcome> outcomes = [.. reported ?? []];
        if (FindUnreportedFailure(suite, exitCode, reported) is { } cause)
        {
            var output = File.ReadLines(invocation.LogFile!).TakeLast(20);
            outcomes.Add(TestOutcome.Failure(suite.Name, string.Join('\n', output.Prepend(cause))));
        }

        if (await scope.FindLeakedProcessesAsync() is { Count: > 0 } leftovers)
        {
            outcomes.Add(TestOutcome.Failure($"{suite.Name} left processes running", string.Join('\n', leftovers)));
        }

        return [.. outcomes];
    }

    private static Invocation CreateInvocation(TestSuite suite, string report, string results) =>
        new(suite.Executable, ["-noLogo", "-noColor", "-result-xml", report, .. suite.Arguments])
        {
            Environment = RuntimeSettings.SetItems(suite.Environment).Add("HAAGENT_TEST_LOGS", results),
            LogFile = Path.Join(results, "output.log"),
            IdlePriority = suite.IdlePriority,
            Timeout = suite.Timeout,
        };

    private static IReadOnlyList<TestOutcome>? ReadReport(string report)
    {
        try
        {
            return XunitReport.Parse(File.ReadAllText(report));
        }
        catch (Exception e) when (e is FileNotFoundException or XmlException)
        {
            return null;
        }
    }

    private static void PrintMeasurements(string results)
    {
        var files = Directory.GetFiles(results, "measured*.txt").Concat(Directory.GetFiles(results, "figures.txt"));
        foreach (var line in files.SelectMany(File.ReadLines))
        {
            Console.WriteLine($"    {line}");
        }
    }
}
