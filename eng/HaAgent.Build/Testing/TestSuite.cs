using System.Collections.Immutable;
using HaAgent.Build.Common;
using HaAgent.Build.Servers;

namespace HaAgent.Build.Testing;

/// <summary>One run of one test project.</summary>
/// <param name="Project">The name of a directory in <c>tests</c>.</param>
internal sealed record TestSuite(string Project)
{
    /// <summary>Identifies the run in the output and in <c>artifacts/test-results</c>.</summary>
    public string Name { get; init; } = Project;

    /// <summary>The project's directory, relative to the repository.</summary>
    public string Directory => $"tests/{Project}";

    public string Executable { get; init; } = Paths.GetExecutable($"tests/{Project}");

    /// <summary>The tier of the tests that have no <c>Tier</c> trait.</summary>
    public TestTier DefaultTier { get; init; } = TestTier.Quick;

    /// <summary>Arguments for the xUnit.net runner, usually filters.</summary>
    public ImmutableArray<string> Arguments { get; init; } = [];

    public ImmutableDictionary<string, string> Environment { get; init; } = [];

    /// <summary>Whether the servers of the tests keep their data on tmpfs.</summary>
    public bool InMemory { get; init; }

    /// <summary>Whether the suite gets only the CPU time that other processes leave unused.</summary>
    public bool IdlePriority { get; init; }

    /// <summary>
    /// Whether it is acceptable that no test matches the filter, which may be meant for another suite.
    /// </summary>
    public bool MayBeEmpty { get; init; }

    /// <summary>
    /// Whether to print the measurements of the tests. They are always saved in the results directory.
    /// </summary>
    public bool PrintsMeasurements { get; init; }

    /// <summary>
    /// If set, each <see cref="ClusterTestGroup"/> runs in its own process and network namespace, and this many run at
    /// a time. <see cref="Arguments"/> must then not contain <c>-class</c>, which selects the group.
    /// </summary>
    public int? ParallelClusters { get; init; }

    /// <summary>The time limit of each process.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(15);

    /// <summary>Returns the filters and settings. A saved result is reused only if they are the same.</summary>
    public string DescribeSelection()
    {
        // The directory of the earlier build is named after a commit, and a new commit must not discard the results.
        var settings = Environment
            .RemoveRange([EarlierBuild.Variable, EarlierBuild.ReleaseVariable])
            .Where(pair => pair.Key.StartsWith("HAAGENT", StringComparison.Ordinal));
        var inheritedDcs = System.Environment.GetEnvironmentVariable(Suites.DcsVariable);
        return string.Join(' ', [.. Arguments, .. settings.Select(pair => $"{pair}").Order(), inheritedDcs]);
    }

    /// <summary>Selects the tests of one tier. If a class and its method differ, the slower tier applies.</summary>
    public TestSuite InTier(TestTier tier)
    {
        var others = Enum.GetValues<TestTier>().Where(other => other != tier);
        return tier == DefaultTier
            ? WithoutTiers(others)
            : WithoutTiers(others.Where(other => other > tier)).WithArguments("-trait", $"Tier={tier}");
    }

    /// <summary>
    /// Returns whether the full name of a test may contain this text, which can have the wildcard <c>*</c>. Only the
    /// sources are searched, so that a project without such a test need not be compiled.
    /// </summary>
    public bool MayHaveTest(string name) => MayHaveTest(Paths.GetSourceFiles(Directory), name);

    /// <summary>Like <see cref="MayHaveTest(string)"/>, but for the tests in these source files.</summary>
    public static bool MayHaveTest(IEnumerable<string> files, string name)
    {
        var sources = files.Select(File.ReadAllText).ToList();
        return name.Split('.', '+', '*')
            .All(part => sources.Exists(source => source.Contains(part, StringComparison.OrdinalIgnoreCase)));
    }

    public TestSuite WithArguments(params IEnumerable<string> arguments) =>
        this with
        {
            Arguments = Arguments.AddRange(arguments),
        };

    public TestSuite WithVariable(string name, string value) =>
        this with
        {
            Environment = Environment.SetItem(name, value),
        };

    /// <summary>
    /// Puts a server's executables at the front of <c>PATH</c>, and appends the server's name to the suite's name.
    /// </summary>
    public TestSuite WithServer(ServerInstallation server) =>
        this with
        {
            Name = $"{Name}-{server.Name}",
            Environment = Environment.SetItem(
                "PATH",
                $"{server.BinDirectory}:{System.Environment.GetEnvironmentVariable("PATH")}"
            ),
        };

    public TestSuite WithPostgres(ServerInstallation postgres) =>
        WithServer(postgres).WithVariable("HAAGENT_TEST_PG_BIN", postgres.BinDirectory);

    private TestSuite WithoutTiers(IEnumerable<TestTier> tiers) =>
        WithArguments(tiers.SelectMany(tier => new[] { "-trait-", $"Tier={tier}" }));
}
