using System.CommandLine;
using System.CommandLine.Help;
using HaAgent.Build.Compilation;
using HaAgent.Build.Servers;
using HaAgent.Build.Verbs;
using static HaAgent.Build.CommandFactory;

namespace HaAgent.Build;

/// <summary>The verbs of <c>build.sh</c> and their options.</summary>
internal static class BuildCommandLine
{
    public static Command Create(CancellationToken cancellation)
    {
        var suites = new SuiteVerbs(cancellation);
        var programs = new ProgramVerbs(cancellation);
        return new Command("build.sh", "Builds, tests and demonstrates HaAgent. See CONTRIBUTING.md.")
        {
            new HelpOption(),
            CreateDemoVerb(programs),
            CreateTestVerb(cancellation),
            CreateVerb("lint", "Check the format, and run the linters, the analyzers and the architecture tests.")
                .WithAction(_ => new TierVerbs("lint", resumes: false, cancellation).LintAsync()),
            CreateFilteredVerb("unit", "Run the unit tests.", suites.UnitAsync),
            CreateFilteredVerb(
                "integration",
                "Test the etcd, Consul and PostgreSQL clients on real servers.",
                suites.IntegrationAsync
            ),
            CreateEndToEndVerb(suites),
            CreateFilteredVerb(
                "etcd",
                "Test the etcd client with the etcd of Debian unstable.",
                suites.NewestEtcdAsync
            ),
            CreatePostgresVerb(suites),
            SoakCommandLine.Create(suites, programs),
            CreateVerbWithArguments(
                    "mutants",
                    "Check that the simulator detects all mutants, or the named ones.",
                    "name"
                )
                .WithAction(result => suites.MutantsAsync(GetValues(result, "name"))),
            CreateVerbWithArguments(
                    "sim",
                    "Simulate random histories (\"sim 2000\"), or replay one (\"sim --seed 42\")."
                )
                .WithAction(result => programs.SimulateAsync(GetValues(result, "arguments"))),
            BenchCommandLine.Create(programs),
            CreateVerb("coverage", "Write an HTML coverage report to artifacts/coverage.")
                .WithAction(_ => CoverageReport.WriteAsync(cancellation)),
            CreateVerb("publish", "Compile the native programs into artifacts/publish.")
                .WithAction(_ =>
                    NativePrograms.PublishAsync(TargetArchitecture.Amd64, idlePriority: false, cancellation)
                ),
            StageVerb.Create(cancellation),
            PackageVerb.Create(cancellation),
            ReleaseVerb.Create(cancellation),
            AuditVerb.Create(cancellation),
            CreateFilteredVerb(
                "test-deployments",
                "Test the reference deployments, the container image and the .deb on whole hosts. Needs root.",
                suites.DeploymentsAsync
            ),
            CreateFilteredVerb(
                "test-ansible",
                "Lint the Ansible collection, and run its playbooks on new Debian hosts. Needs root.",
                suites.AnsibleAsync
            ),
            CreateFilteredVerb("test-setup", "Run haagent init and join on new hosts. Needs root.", suites.SetupAsync),
            CreateFilteredVerb(
                "test-kubernetes",
                "Test the Kubernetes backend and the Helm chart. Needs root and micromamba.",
                suites.KubernetesAsync
            ),
            CreateFilteredVerb(
                "test-packages",
                "Test the files in artifacts/packages, and a release with a throwaway key. Needs root and micromamba.",
                suites.PackagesAsync
            ),
            CreateVerb("test-newest", "Test with Debian's newest PostgreSQL, PgBouncer and pgBackRest.")
                .WithAction(_ => suites.NewestProgramsAsync()),
            CreateVerb("docs", "Build the documentation site into artifacts/site.")
                .WithAction(_ => DocumentationSite.BuildAsync(cancellation)),
            CreateVerb("generate", "Regenerate the reference pages, the manual page, and the JSON and OpenAPI schemas.")
                .WithAction(_ => suites.GenerateAsync()),
            CreateVerb("screenshot", "Regenerate docs/images/web-page.png, as root.")
                .WithAction(_ => programs.ScreenshotAsync()),
            CreateVerb("format", "Format all C# files.").WithAction(_ => Lint.FormatAsync(cancellation)),
            CreateVerb("clean", "Remove all build output."), // implemented in build.sh
        };
    }

    private static Command CreateDemoVerb(ProgramVerbs programs)
    {
        var failover = new Option<bool>("--failover")
        {
            Description = "Kill the primary while a client writes, verify the acknowledged rows, and exit.",
        };
        var switchover = new Option<bool>("--switchover")
        {
            Description = "Switch over while pgbench runs through PgBouncer, print what it noticed, and exit.",
        };
        var native = new Option<bool>("--native")
        {
            Description = "Run the native executables, as released. Compiling them takes several minutes.",
        };
        var dcs = CreateDcsOption();
        Option<bool>[] modes = [failover, switchover];
        return CreateVerb(
                "demo",
                "Run three nodes with a DCS and HAProxy on this machine until Ctrl-C.",
                failover,
                switchover,
                native,
                dcs
            )
            .WithAction(result =>
                programs.DemoAsync(
                    modes.Where(mode => result.GetValue(mode)).Select(mode => mode.Name),
                    result.GetRequiredValue(dcs),
                    result.GetValue(native)
                )
            );
    }

    private static Command CreateEndToEndVerb(SuiteVerbs suites)
    {
        var dcs = CreateDcsOption();
        var resume = CreateResumeOption();
        var command = CreateFilteredVerb("e2e", "Run the end-to-end tests on real clusters.", (selection, result) =>
            suites.EndToEndAsync(selection with { Resumes = result.GetValue(resume) }, result.GetRequiredValue(dcs))
        );
        command.Add(dcs);
        command.Add(resume);
        return command;
    }

    private static Command CreateTestVerb(CancellationToken cancellation)
    {
        var extended = new Option<bool>("--extended") { Description = "Run the extended tier instead." };
        var all = new Option<bool>("--all") { Description = "Run \"lint\", all three tiers and the mutants." };
        var resume = CreateResumeOption();
        var part = new Option<string[]>("--part")
        {
            Description = "Run only this part of --all. May be repeated.",
        }.AcceptOnlyFromAmong(TierVerbs.Parts);
        return CreateVerb("test", "Run the quick tier of tests.", extended, all, part, resume)
            .WithAction(result =>
            {
                var parts = result.GetValue(part) ?? [];
                if (result.GetValue(all) || parts.Length > 0)
                {
                    return new TierVerbs("all", result.GetValue(resume), cancellation).AllAsync(parts);
                }

                return result.GetValue(extended)
                    ? new TierVerbs("extended", result.GetValue(resume), cancellation).ExtendedAsync()
                    : new TierVerbs("quick", result.GetValue(resume), cancellation).QuickAsync();
            });
    }

    private static Command CreateFilteredVerb(string name, string description, Func<TestSelection, Task<int>> run) =>
        CreateFilteredVerb(name, description, (selection, _) => run(selection));

    private static Command CreateFilteredVerb(
        string name,
        string description,
        Func<TestSelection, ParseResult, Task<int>> run
    )
    {
        var only = new Option<string[]>("--only")
        {
            Description = "Run only tests whose class or method name contains this text. May be repeated.",
            HelpName = "text",
        };
        var repeat = new Option<int>("--repeat")
        {
            Description = "Run the tests this many times.",
            DefaultValueFactory = _ => 1,
            HelpName = "count",
        };
        return CreateVerb(name, description, only, repeat)
            .WithAction(result => run(new TestSelection(result.GetValue(only) ?? [], result.GetValue(repeat)), result));
    }

    private static Command CreatePostgresVerb(SuiteVerbs suites)
    {
        var majors = new Argument<int[]>("major") { Description = "The default is every supported version." };
        majors.AcceptOnlyFromAmong([.. PostgresVersions.Supported.Select(major => $"{major}")]);
        var command = CreateVerb("postgres", "Test with other PostgreSQL versions. Missing ones are downloaded.");
        command.Add(majors);
        return command.WithAction(result => suites.PostgresAsync(result.GetValue(majors) ?? []));
    }
}
