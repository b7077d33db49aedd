using HaAgent.Build.Common;
using HaAgent.Build.Compilation;
using HaAgent.Build.Servers;

namespace HaAgent.Build.Testing;

/// <summary>The test suites. Each runs all of its tests unless <see cref="TestSuite.InTier"/> filters it.</summary>
/// <remarks>The <c>xunit.runner.json</c> of each project sets how many of its tests run in parallel.</remarks>
internal static class Suites
{
    /// <summary>The variable that selects the DCS of the end-to-end tests.</summary>
    public const string DcsVariable = "HAAGENT_TEST_DCS";

    private const string ApiServerClasses = "*ApiServerTests";

    /// <summary>The end-to-end test classes that boot whole hosts, under systemd-nspawn or Podman.</summary>
    private static readonly string[] DeploymentClasses = ["*ExampleTests", "*.ComposeTests", "*.SystemdPackageTests"];

    public static IReadOnlyList<TestSuite> UnitTests { get; } =
    [
        new("HaAgent.Core.Tests"),
        new("HaAgent.Ctl.Tests"),
        new("HaAgent.Model.Tests"),
        new("HaAgent.Diagnostics.Tests"),
        new("HaAgent.Runtime.Tests"),
        new("HaAgent.Operations.Tests"),
        new("HaAgent.Platform.Tests"),
        new("HaAgent.Configuration.Tests"),
        new("HaAgent.Guard.Tests"),
        new("HaAgent.Hosting.Tests"),
        new("HaAgent.Tests"),
    ];

    /// <summary>The architecture tests, as <see cref="Lint.AnalyzeAsync"/> has compiled them.</summary>
    public static TestSuite Architecture { get; } =
        new("HaAgent.Architecture.Tests") { Executable = Lint.GetExecutable("HaAgent.Architecture.Tests") };

    public static TestSuite Dcs { get; } =
        new TestSuite("HaAgent.Dcs.Tests") { InMemory = true, DefaultTier = TestTier.Extended }.WithArguments(
            "-class-",
            ApiServerClasses
        );

    public static TestSuite Postgres { get; } =
        new("HaAgent.Postgres.Tests") { InMemory = true, DefaultTier = TestTier.Extended };

    public static TestSuite Features { get; } =
        new("HaAgent.Features.Tests") { InMemory = true, DefaultTier = TestTier.Extended };

    public static IReadOnlyList<TestSuite> IntegrationTests { get; } = [Dcs, Postgres, Features];

    /// <summary>
    /// The end-to-end tests with the managed executables, which saves several minutes of native compilation.
    /// </summary>
    public static TestSuite EndToEnd { get; } =
        new("HaAgent.EndToEnd.Tests")
        {
            InMemory = true,
            ParallelClusters = 3,
            DefaultTier = TestTier.Slow,
        };

    /// <summary>
    /// The end-to-end tests with the executables as deployed: compiled to native code, with their data on a disk.
    /// </summary>
    public static TestSuite NativeEndToEnd { get; } =
        new(EndToEnd.Project) { Environment = NativePrograms.Environment, Timeout = TimeSpan.FromHours(3) };

    /// <summary>All end-to-end tests except <see cref="Deployments"/>.</summary>
    public static TestSuite Clusters { get; } =
        NativeEndToEnd.WithArguments(DeploymentClasses.SelectMany(name => new[] { "-class-", name })) with
        {
            ParallelClusters = Math.Min(2 * Environment.ProcessorCount, 8),
            Timeout = TimeSpan.FromMinutes(45),
        };

    /// <summary>The reference deployments, the container image and the amd64 <c>.deb</c> files.</summary>
    /// <remarks>
    /// A test runs up to eight hosts. With several tests for each CPU, TLS handshakes exceed their timeouts.
    /// </remarks>
    public static TestSuite Deployments { get; } =
        WithPackages(NativeEndToEnd)
            .WithArguments(DeploymentClasses.SelectMany(name => new[] { "-class", name }))
            .WithArguments("-maxThreads", $"{Math.Min(Environment.ProcessorCount, 6)}");

    /// <summary>All tests of the files in <c>artifacts/packages</c>, including those that need every format.</summary>
    public static TestSuite Packages { get; } =
        WithPackages(new TestSuite(EndToEnd.Project) { Timeout = TimeSpan.FromHours(1) })
            .WithArguments("-namespace", $"{EndToEnd.Project}.Packages", "-explicit", "on");

    /// <summary>The Ansible collection in <c>artifacts/packages</c>. Each test boots several hosts.</summary>
    public static TestSuite Ansible { get; } =
        WithPackages(NativeEndToEnd)
            .WithArguments("-namespace", $"{EndToEnd.Project}.Ansible", "-explicit", "on", "-parallelMode", "none");

    /// <summary>The commands for hosts, from the package in <c>artifacts/packages</c>.</summary>
    public static TestSuite HostSetup { get; } =
        WithPackages(NativeEndToEnd)
            .WithArguments("-namespace", $"{EndToEnd.Project}.HostSetup", "-explicit", "on", "-parallelMode", "none");

    /// <summary>The backend on a real API server, and the Helm chart on a cluster with three nodes.</summary>
    public static IReadOnlyList<TestSuite> Kubernetes { get; } =
    [
        new TestSuite(Dcs.Project) { InMemory = true }.WithArguments("-class", ApiServerClasses),
        NativeEndToEnd.WithArguments(
            "-namespace",
            $"{EndToEnd.Project}.Kubernetes",
            "-explicit",
            "on",
            "-showLiveOutput"
        ),
    ];

    /// <summary>The tests that depend on the etcd version: the DCS contract, TLS, users and leases.</summary>
    public static TestSuite EtcdCompatibility { get; } =
        Dcs.WithArguments(
            "-method",
            "*.EtcdContractTests.*",
            "-method",
            "*.EtcdTransportTests.*",
            "-method",
            "*.RenewsWithinTtl_WhenEtcdLeaderFreezes"
        );

    /// <summary>The end-to-end tests that depend on the PostgreSQL version.</summary>
    public static TestSuite PostgresCompatibility { get; } =
        Clusters.WithArguments(
            "-method",
            "*.DivergedPrimaryTests.*",
            "-method",
            "*.LogicalSubscriptionTests.*",
            "-method",
            "*.SlotManagementTests.*",
            "-method",
            "*.TwoDataCenterTests.*",
            "-method",
            "*.NewClusterTests.*"
        );

    /// <summary>Runs 50 random histories (seeded simulations), and each scripted scenario with one seed.</summary>
    /// <remarks>
    /// The simulator allocates at a high rate, and runs long enough for profile-guided optimization to pay off.
    /// </remarks>
    public static TestSuite Simulation { get; } =
        new("HaAgent.Simulation.Tests")
        {
            DefaultTier = TestTier.Extended,
            Environment =
            [
                new("DOTNET_GCgen0size", "4000000"), // hexadecimal for 64 MB
                new("DOTNET_TieredPGO", "1"),
                new("DOTNET_TC_CallCountThreshold", "100"),
            ],
            Timeout = TimeSpan.FromHours(1),
        };

    /// <summary>The simulations of the quick tier, which are too short to gain from profiling.</summary>
    public static TestSuite SimulationSample { get; } =
        Simulation.InTier(TestTier.Quick).WithVariable("DOTNET_TieredPGO", "0");

    public static TestSuite FullSimulation { get; } =
        Simulation
            .WithVariable("HAAGENT_SIM_HISTORIES", "1000")
            .WithVariable("HAAGENT_SIM_SEEDS", $"{int.MaxValue}") with
        {
            Timeout = TimeSpan.FromHours(4),
        };

    /// <summary>Returns <see cref="Clusters"/> with the programs for the upgrades, if they are available.</summary>
    public static async Task<TestSuite> PrepareClustersAsync(TestSummary summary, CancellationToken cancellation)
    {
        await summary.SkipIfUnavailableAsync("Patroni", PatroniDownload.EnsureAsync(cancellation));
        var download = PostgresVersions.GetUpgradeEnvironmentAsync(cancellation);
        var variables = await summary.SkipIfUnavailableAsync("major upgrade", download) ?? [];
        var earlier = await summary.SkipIfUnavailableAsync("earlier build", EarlierBuild.GetAsync(cancellation));
        var suite = Clusters with { Environment = Clusters.Environment.SetItems(variables) };
        return suite.WithVariable(EarlierBuild.Variable, earlier ?? "");
    }

    /// <summary>
    /// Returns the tests that depend on the version of PgBouncer or pgBackRest, or on the wording of PostgreSQL's log.
    /// </summary>
    /// <param name="environment">The result of <see cref="NewestPrograms.GetEnvironmentAsync"/>.</param>
    public static IReadOnlyList<TestSuite> WithNewestPrograms(IReadOnlyDictionary<string, string> environment)
    {
        return
        [
            Select(Postgres, "PgBackRestTests"),
            Select(Features, "PgBouncer", "Backup", "RealLogMessageTests"),
            Select(
                EndToEnd,
                "PgBouncer",
                "DoctorPoolerTests",
                "DoctorLogTests",
                "BackupTests",
                "BackupValidationTests",
                "DeltaRestoreTests"
            ),
        ];

        // Each part is the name of a class or of a namespace.
        TestSuite Select(TestSuite suite, params string[] parts) =>
            suite.WithArguments(parts.SelectMany(part => new[] { "-method", $"*.{part}.*" })) with
            {
                Name = $"{suite.Name}-newest",
                Environment = suite.Environment.SetItems(environment),
                Timeout = TimeSpan.FromMinutes(45),
            };
    }

    /// <summary>Returns a suite that also tests the amd64 <c>.deb</c> files in <c>artifacts/packages</c>.</summary>
    private static TestSuite WithPackages(TestSuite suite) => suite.WithVariable("HAAGENT_PACKAGES", Paths.Packages);

    /// <summary>Returns a suite that runs each fuzz property with 4,000 inputs instead of 150.</summary>
    public static TestSuite WithFullFuzzing(TestSuite suite) => suite.WithVariable("HAAGENT_FUZZ_INPUTS", "4000");
}
