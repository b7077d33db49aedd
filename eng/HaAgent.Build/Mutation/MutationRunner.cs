using System.Diagnostics;
using System.Text.RegularExpressions;
using HaAgent.Build.Common;
using HaAgent.Build.Compilation;
using HaAgent.Build.Processes;
using HaAgent.Build.Testing;

namespace HaAgent.Build.Mutation;

/// <summary>
/// Builds each mutant (a deliberate bug) in a copy of the sources, and checks that the simulator detects it with some
/// seed from 1 to 1,000, or with a given scenario. A mutant can name a test that must fail instead.
/// </summary>
internal sealed partial class MutationRunner(bool idlePriority, SavedResults saved, CancellationToken cancellation)
{
    private const int MaxHistories = 1000;

    private static readonly string SourceCopy = Path.Join(Paths.Artifacts, "mutants");
    private static readonly string Mutated = Path.Join(SourceCopy, "mutated");

    // A mutation often leaves unreachable code or an unused variable, so warnings are disabled.
    private static readonly string[] BuildOptions = ["-maxCpuCount:1", "-p:WarningLevel=0"];

    /// <summary>Tests the mutants and adds the outcomes to the summary.</summary>
    /// <param name="names">The mutants to test. Empty selects all.</param>
    /// <exception cref="BuildException">A name is unknown.</exception>
    public async Task RunAsync(IReadOnlyList<string> names, TestSummary summary)
    {
        var stopwatch = Stopwatch.StartNew();
        var mutants = SelectMutants(names);
        saved.DiscardUnlessResumed("mutants");
        CopySources();
        await using var dotnet = new DotNet(idlePriority);
        foreach (var project in mutants.Select(GetDetectorProject).Distinct())
        {
            await dotnet.CompileAsync(["build", project, .. BuildOptions], cancellation);
        }

        var outcomes = new List<TestOutcome>();
        foreach (var mutant in mutants)
        {
            outcomes.AddRange(
                await saved.RunUnlessPassedAsync($"mutants/{mutant.Name}", selection: "", async _ =>
                    [await TestAsync(mutant, dotnet)]
                )
            );
        }

        summary.Add("mutants", outcomes, stopwatch.Elapsed);
    }

    private static string GetDetectorProject(Mutant mutant) => Path.Join(SourceCopy, "tests", mutant.Detector);

    private static List<Mutant> SelectMutants(IReadOnlyList<string> names)
    {
        var all = Mutant.ReadAll();
        if (names.Except(all.Select(mutant => mutant.Name)).FirstOrDefault() is { } unknown)
        {
            throw new BuildException($"eng/mutants.txt has no mutant named \"{unknown}\".");
        }

        return [.. all.Where(mutant => names.Count == 0 || names.Contains(mutant.Name))];
    }

    private static void CopySources()
    {
        Paths.DeleteDirectory(SourceCopy);
        var files = Paths.GetSourceFiles("src", "eng", "tests").Concat(Paths.BuildSettings);
        foreach (var file in files)
        {
            var copy = Path.Join(SourceCopy, Paths.ToRelative(file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }
    }

    private async Task<TestOutcome> TestAsync(Mutant mutant, DotNet dotnet)
    {
        var stopwatch = Stopwatch.StartNew();
        var name = $"mutant {mutant.Name}";
        try
        {
            await BuildAsync(mutant, dotnet);
            Console.WriteLine($"  {name} is detected by {await DetectAsync(mutant)}");
            return new TestOutcome(name, TestVerdict.Passed, stopwatch.Elapsed);
        }
        catch (BuildException e)
        {
            return new TestOutcome(name, TestVerdict.Failed, stopwatch.Elapsed, e.Message);
        }
    }

    /// <summary>Copies the unchanged simulator or tests, and replaces the assemblies that the mutant changes.</summary>
    private async Task BuildAsync(Mutant mutant, DotNet dotnet)
    {
        Directory.CreateDirectory(Mutated);
        var detector = Paths.GetExecutable(GetDetectorProject(mutant));
        Array.ForEach(Directory.GetFiles(Path.GetDirectoryName(detector)!), CopyToMutated);
        try
        {
            foreach (var edit in mutant.Edits)
            {
                var file = Path.Join(SourceCopy, edit.File);
                File.WriteAllText(file, edit.ApplyTo(File.ReadAllText(file)));
            }

            foreach (var project in mutant.Edits.Select(edit => Path.Join(SourceCopy, edit.Project)).Distinct())
            {
                string[] build = ["build", project, "--no-restore", "--no-dependencies", .. BuildOptions];
                await dotnet.CompileAsync(build, cancellation);
                CopyToMutated(Paths.GetExecutable(project) + ".dll");
            }
        }
        finally
        {
            // Restore the original files. Write them instead of copying them, because the next build needs a newer
            // modification time.
            foreach (var edit in mutant.Edits)
            {
                File.WriteAllText(Path.Join(SourceCopy, edit.File), File.ReadAllText(Path.Join(Paths.Root, edit.File)));
            }
        }
    }

    private static void CopyToMutated(string file) =>
        File.Copy(file, Path.Join(Mutated, Path.GetFileName(file)), overwrite: true);

    /// <summary>Returns a description of the test, scenario or seed that detects the mutant.</summary>
    /// <exception cref="BuildException">The mutant is not detected.</exception>
    private async Task<string> DetectAsync(Mutant mutant)
    {
        if (mutant.Test is { } test)
        {
            return await RunDetectorAsync(mutant, ["-noColor", "-method", test], FailedAssertion()) is null
                ? throw new BuildException($"{test} has passed, was skipped, or does not exist.")
                : test;
        }

        if (mutant.Scenario is { } scenario)
        {
            var violation = await RunDetectorAsync(
                mutant,
                ["--scenario", Path.Join(Paths.Root, scenario)],
                Violation()
            );
            return mutant.Invariants.Split(',').Contains(violation?.Groups["invariant"].Value)
                ? Path.GetFileName(scenario)
                : throw new BuildException($"{scenario} violated none of: {mutant.Invariants}.");
        }

        // The recorded seed usually still detects the mutant, which avoids the search.
        if (mutant.Seed is >= 1 and <= MaxHistories && await FindSeedAsync(mutant, mutant.Seed.Value, 1) is not null)
        {
            return $"seed {mutant.Seed}";
        }

        return await FindSeedAsync(mutant, first: 1, MaxHistories) is { } seed
            ? $"seed {seed}; record this seed in eng/mutants.txt"
            : throw new BuildException($"None of {MaxHistories} histories violated any of: {mutant.Invariants}.");
    }

    /// <summary>
    /// Simulates a range of seeds. Returns a seed that violates one of the mutant's invariants, or null.
    /// </summary>
    private async Task<string?> FindSeedAsync(Mutant mutant, int first, int count)
    {
        // Histories on the other backends cannot detect a fault in the code of one DCS.
        string[] backend = mutant.Edits[0].File.Split('/') is [_, "HaAgent.Dcs", ("Etcd" or "Consul") and var dcs, ..]
            ? ["--dcs", dcs.ToLowerInvariant()]
            : [];
        string[] arguments =
        [
            $"{count}",
            .. backend,
            "--from",
            $"{first}",
            "--first",
            "--quiet",
            "--no-coverage",
            "--invariants",
            mutant.Invariants,
        ];
        return (await RunDetectorAsync(mutant, arguments, FailedSeed()))?.Groups["seed"].Value;
    }

    /// <summary>Runs the simulator or the test. Returns null if it succeeds, and otherwise its report.</summary>
    /// <exception cref="BuildException">The program failed without reporting a violation.</exception>
    private async Task<Match?> RunDetectorAsync(Mutant mutant, string[] arguments, Regex report)
    {
        var log = Path.Join(SourceCopy, $"{mutant.Name}.log");
        await using var scope = new ProcessScope();
        var exitCode = await scope.RunAsync(
            new Invocation(Path.Join(Mutated, mutant.Detector), arguments)
            {
                LogFile = log,
                IdlePriority = idlePriority && mutant.Test is null, // Real servers would time out.
                Timeout = TimeSpan.FromMinutes(60),
            },
            cancellation
        );
        if (exitCode == 0)
        {
            return null;
        }

        return report.Match(await File.ReadAllTextAsync(log, cancellation)) is { Success: true } match
            ? match
            : throw new BuildException($"{mutant.Detector} exited with code {exitCode}. See {Paths.ToRelative(log)}.");
    }

    [GeneratedRegex(@"^failed seeds: (?<seed>\d+)", RegexOptions.Multiline)]
    private static partial Regex FailedSeed();

    [GeneratedRegex(@"\[FAIL\]\s+Assert\.")]
    private static partial Regex FailedAssertion();

    [GeneratedRegex(@"VIOLATION [\d.]+ s: (?<invariant>[^:]+):")]
    private static partial Regex Violation();
}
