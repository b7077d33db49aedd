using HaAgent.Build.Common;
using HaAgent.Build.Compilation;
using HaAgent.Build.Mutation;
using HaAgent.Build.Packaging;
using HaAgent.Build.Processes;
using HaAgent.Build.Servers;
using HaAgent.Build.Testing;

namespace HaAgent.Build.Verbs;

/// <summary>The options <c>--only</c> and <c>--repeat</c>.</summary>
/// <param name="Names">A test is selected if its full name contains one of these. Empty selects all.</param>
/// <param name="Repetitions">How many times the selected tests run.</param>
internal sealed record TestSelection(IReadOnlyList<string> Names, int Repetitions)
{
    /// <summary>Whether the tests that have passed in the previous run are not run again.</summary>
    public bool Resumes { get; init; }

    public static TestSelection All { get; } = new([], Repetitions: 1);
}

/// <summary>The verbs that run selected suites. Each returns the exit code.</summary>
internal sealed class SuiteVerbs(CancellationToken cancellation)
{
    private readonly TestSummary _summary = new(Console.Out);
    private readonly SavedResults _newResults = new(Paths.TestResults, resumes: false);

    public Task<int> UnitAsync(TestSelection selection) =>
        BuildAndRunAsync(
            selection.Names.Count > 0
                ? Suites.UnitTests
                : [.. Suites.UnitTests.Select(suite => suite.InTier(TestTier.Quick))],
            selection
        );

    public Task<int> IntegrationAsync(TestSelection selection) => BuildAndRunAsync(Suites.IntegrationTests, selection);

    public async Task<int> EndToEndAsync(TestSelection selection, string dcs)
    {
        await NativePrograms.EnsureCurrentAsync(idlePriority: false, cancellation);
        var suite = await Suites.PrepareClustersAsync(_summary, cancellation);

        // The results of a full run must remain resumable while a failed test is repeated on its own.
        var name = selection.Names.Count == 0 ? $"e2e-{dcs}" : "e2e-selected";
        return await BuildAndRunAsync([suite.WithVariable(Suites.DcsVariable, dcs) with { Name = name }], selection);
    }

    public async Task<int> DeploymentsAsync(TestSelection selection)
    {
        await NativePrograms.EnsureCurrentAsync(idlePriority: false, cancellation);
        await new Packager(cancellation).WriteAsync([TargetArchitecture.Amd64], [PackageFormat.Deb]);

        // The TLS example is written for PostgreSQL 18. Without that version, its test uses the installed one.
        var suite = Suites.Deployments;
        var download = PostgresVersions.GetAsync(18, cancellation);
        if (await _summary.SkipIfUnavailableAsync("PostgreSQL 18", download) is { } postgres)
        {
            suite = suite.WithVariable("HAAGENT_TEST_PG18_BIN", postgres.BinDirectory);
        }

        return await BuildAndRunAsync([suite], selection);
    }

    public async Task<int> SetupAsync(TestSelection selection)
    {
        await NativePrograms.EnsureCurrentAsync(idlePriority: false, cancellation);
        await new Packager(cancellation).WriteAsync([TargetArchitecture.Amd64], [PackageFormat.Deb]);
        return await BuildAndRunAsync([Suites.HostSetup], selection);
    }

    public async Task<int> AnsibleAsync(TestSelection selection)
    {
        await NativePrograms.EnsureCurrentAsync(idlePriority: false, cancellation);
        PackageFormat[] formats = [PackageFormat.Deb, PackageFormat.Ansible];
        await new Packager(cancellation).WriteAsync([TargetArchitecture.Amd64], formats);
        var earlier = await PrepareUpgradeAsync("Ansible/AnsibleUpgradeTests.cs", selection);
        return await BuildAndRunAsync([Suites.Ansible.WithVariable(EarlierBuild.ReleaseVariable, earlier)], selection);
    }

    public async Task<int> KubernetesAsync(TestSelection selection)
    {
        var kubernetes = await CondaForge.GetKubernetesAsync(cancellation);
        var rclone = await CondaForge.GetRcloneAsync(cancellation);
        var path = $"{kubernetes}:{rclone}:{Environment.GetEnvironmentVariable("PATH")}";
        await NativePrograms.EnsureCurrentAsync(idlePriority: false, cancellation);
        var earlier = await PrepareUpgradeAsync("Kubernetes/HelmUpgradeTests.cs", selection);
        var suites = Suites.Kubernetes.Select(suite =>
            suite.WithVariable("PATH", path).WithVariable(EarlierBuild.ReleaseVariable, earlier)
        );
        return await BuildAndRunAsync([.. suites], selection);
    }

    public async Task<int> SoakAsync(TestSuite suite)
    {
        await NativePrograms.EnsureCurrentAsync(idlePriority: false, cancellation);
        return await BuildAndRunAsync([suite], TestSelection.All);
    }

    public async Task<int> PackagesAsync(TestSelection selection)
    {
        var sysroot = await Sysroot.GetAsync(TargetArchitecture.Amd64, cancellation);
        var suite = Suites.Packages.WithVariable("HAAGENT_TEST_HELM", await CondaForge.GetHelmAsync(cancellation));
        return await BuildAndRunAsync([suite.WithVariable("HAAGENT_TEST_SYSROOT", sysroot)], selection);
    }

    public async Task<int> NewestEtcdAsync(TestSelection selection)
    {
        await using var scope = new ProcessScope();
        var etcd = await NewestEtcd.UnpackAsync(scope, cancellation);
        return await BuildAndRunAsync([Suites.Dcs.WithServer(etcd)], selection);
    }

    public async Task<int> NewestProgramsAsync()
    {
        var suites = Suites.WithNewestPrograms(await NewestPrograms.GetEnvironmentAsync(cancellation));
        await DotNet.BuildWithProgressAsync([.. suites.Select(suite => suite.Directory)], cancellation);
        await new TestRunner(_summary, _newResults, cancellation).RunInTurnAsync(suites);
        return _summary.Print();
    }

    /// <summary>Runs the tests that depend on the PostgreSQL version against each of the given versions.</summary>
    /// <param name="majors">The major versions. Empty selects all supported versions.</param>
    public async Task<int> PostgresAsync(IReadOnlyList<int> majors)
    {
        await DotNet.BuildWithProgressAsync(
            [Suites.Postgres.Directory, Suites.Features.Directory, Suites.EndToEnd.Directory],
            cancellation
        );
        await NativePrograms.EnsureCurrentAsync(idlePriority: false, cancellation);
        foreach (var major in majors.Count > 0 ? majors : PostgresVersions.Supported)
        {
            await TestWithPostgresAsync(major);
        }

        return _summary.Print();
    }

    public async Task<int> MutantsAsync(IReadOnlyList<string> names)
    {
        await new MutationRunner(idlePriority: false, _newResults, cancellation).RunAsync(names, _summary);
        return _summary.Print();
    }

    /// <summary>Writes the checked-in files that are generated from the code.</summary>
    /// <remarks>See <c>GeneratedFile</c> in tests/HaAgent.Testing, which reads the variable.</remarks>
    public Task<int> GenerateAsync() =>
        BuildAndRunAsync(
            [.. Suites.UnitTests.Select(suite => suite.WithVariable("HAAGENT_GENERATE", "1"))],
            new TestSelection(["IsUpToDate"], Repetitions: 1)
        );

    /// <summary>Returns the directory of the earlier release, or an empty string if no test needs it.</summary>
    /// <param name="testFile">The source file of the upgrade tests, relative to the end-to-end project.</param>
    private async Task<string> PrepareUpgradeAsync(string testFile, TestSelection selection)
    {
        string[] files = [Path.Join(Paths.Root, Suites.EndToEnd.Directory, testFile)];
        var isSelected = selection.Names.Count == 0 || selection.Names.Any(name => TestSuite.MayHaveTest(files, name));
        return isSelected ? await EarlierBuild.GetReleaseAsync(cancellation) : "";
    }

    private async Task TestWithPostgresAsync(int major)
    {
        try
        {
            var postgres = await PostgresVersions.GetAsync(major, cancellation);
            TestSuite[] suites = [Suites.Postgres, Suites.Features, Suites.PostgresCompatibility];
            suites = [.. suites.Select(suite => suite.WithPostgres(postgres))];

            // pgBackRest refuses a version of PostgreSQL that was released after it.
            if (PostgresVersions.IsNewerThanInstalled(major))
            {
                var links = await NewestPrograms.LinkAsync([NewestPrograms.PgBackRest], cancellation);
                suites =
                [
                    .. suites.Select(suite => suite.WithVariable("PATH", $"{links}:{suite.Environment["PATH"]}")),
                ];
            }

            await new TestRunner(_summary, _newResults, cancellation).RunInTurnAsync(suites);
        }
        catch (BuildException e)
        {
            _summary.Add(TestOutcome.Failure($"PostgreSQL {major}", e.Message));
        }
    }

    private async Task<int> BuildAndRunAsync(IReadOnlyList<TestSuite> suites, TestSelection selection)
    {
        if (selection.Repetitions < 1)
        {
            throw new BuildException($"--repeat must be at least 1, but it is {selection.Repetitions}.");
        }

        suites = [.. suites.Where(suite => selection.Names.Count == 0 || selection.Names.Any(suite.MayHaveTest))];
        if (suites.Count == 0)
        {
            throw new BuildException("No test has that name.");
        }

        if (suites.Any(suite => suite.Project == Suites.Dcs.Project || suite.Project == Suites.EndToEnd.Project))
        {
            await ConsulDownload.EnsureAsync(cancellation);
        }

        await DotNet.BuildWithProgressAsync([.. suites.Select(suite => suite.Directory)], cancellation);

        var filter = selection.Names.SelectMany(name => new[] { "-method", $"*{name}*" });
        var filtered = suites.Select(suite => suite.WithArguments(filter) with { MayBeEmpty = true }).ToList();
        var runner = new TestRunner(_summary, new SavedResults(Paths.TestResults, selection.Resumes), cancellation);
        for (var run = 1; run <= selection.Repetitions; run++)
        {
            // Each repetition has its own results directory, so that the logs of an earlier failure are not
            // overwritten.
            var suffix = selection.Repetitions > 1 ? $"-{run}" : "";
            await runner.RunAsync(filtered.Select(suite => suite with { Name = suite.Name + suffix }));
        }

        return _summary.Print();
    }
}
