using System.CommandLine;
using System.CommandLine.Help;
using HaAgent.Build.Compilation;
using HaAgent.Build.Servers;
using HaAgent.Build.Testing;
using HaAgent.Build.Verbs;

namespace HaAgent.Build;

/// <summary>The verbs of <c>build.sh</c> and their options.</summary>
internal static class BuildCommandLine
{
    public static Command Create(CancellationToken cancellation)
    {
        var tiers = new TierVerbs(cancellation);
        var suites = new SuiteVerbs(cancellation);
        var programs = new ProgramVerbs(cancellation);
        return new Command("build.sh", "Builds, tests and demonstrates HaAgent. See CONTRIBUTING.md.")
        {
            new HelpOption(),
            Demo(programs),
            Test(tiers),
            Verb("check", "Before a commit: check the format, build, run unit tests and a short simulation.")
                .Runs(_ => tiers.CheckAsync()),
            Filtered("integration", "Test the etcd and PostgreSQL clients on real servers.", suites.IntegrationAsync),
            Filtered("e2e", "Run the end-to-end tests on real clusters.", suites.EndToEndAsync),
            Filtered("etcd", "Test the etcd client with the etcd of Debian unstable.", suites.NewestEtcdAsync),
            Postgres(suites),
            Soak(suites),
            WithArguments("mutants", "Check that the simulator detects all mutants, or the named ones.", "name")
                .Runs(result => suites.MutantsAsync(Values(result, "name"))),
            WithArguments("sim", "Simulate random histories (\"sim 2000\"), or replay one (\"sim --seed 42\").")
                .Runs(result => programs.SimulateAsync(Values(result, "arguments"))),
            Bench(programs),
            Verb("coverage", "Write an HTML coverage report to artifacts/coverage.")
                .Runs(_ => CoverageReport.WriteAsync(cancellation)),
            Verb("publish", "Compile the native programs into artifacts/publish.")
                .Runs(_ => NativePrograms.PublishAsync(idlePriority: false, cancellation)),
            Verb("decisions", "Regenerate docs/decisions.md.").Runs(_ => suites.WriteDecisionsAsync()),
            Verb("man", "Regenerate packaging/man/haagentctl.1.").Runs(_ => suites.WriteManualPageAsync()),
            Verb("format", "Format all C# files.").Runs(_ => Lint.FormatAsync(cancellation)),
            Verb("clean", "Remove all build output."), // implemented in build.sh
        };
    }

    private static Command Demo(ProgramVerbs programs)
    {
        var failover = new Option<bool>("--failover")
        {
            Description = "Kill the primary while a client writes, verify the acknowledged rows, and exit.",
        };
        return Verb("demo", "Run three nodes with etcd and HAProxy on this machine until Ctrl-C.", failover)
            .Runs(result => programs.DemoAsync(result.GetValue(failover)));
    }

    private static Command Test(TierVerbs tiers)
    {
        var all = new Option<bool>("--all") { Description = "Run every test and mutant (at most 45 minutes)." };
        return Verb("test", "Run the quick tier of tests (at most 12 minutes), or all tests with --all.", all)
            .Runs(result => result.GetValue(all) ? tiers.AllAsync() : tiers.QuickAsync());
    }

    private static Command Filtered(string name, string description, Func<TestSelection, Task<int>> run)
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
        return Verb(name, description, only, repeat)
            .Runs(result => run(new TestSelection(result.GetValue(only) ?? [], result.GetValue(repeat))));
    }

    private static Command Postgres(SuiteVerbs suites)
    {
        var majors = new Argument<int[]>("major") { Description = "The default is every supported version." };
        majors.AcceptOnlyFromAmong([.. PostgresVersions.Supported.Select(major => $"{major}")]);
        var command = Verb("postgres", "Test with other PostgreSQL versions. micromamba downloads missing ones.");
        command.Add(majors);
        return command.Runs(result => suites.PostgresAsync(result.GetValue(majors) ?? []));
    }

    private static Command Soak(SuiteVerbs suites)
    {
        var soak = Verb("soak", "Run a long measurement on real clusters. The default is \"renewals\".")
            .Runs(_ => suites.SoakAsync(SoakSuites.Renewals));
        soak.Add(Fixed("renewals", "Lease renewals on an overloaded agent (10 minutes).", SoakSuites.Renewals));
        soak.Add(Fixed("guard", "Fencing of frozen and killed agents (90 minutes).", SoakSuites.Guard));
        soak.Add(Seeded("faults", "Leader faults with synchronous replication. Needs root.", SoakSuites.Faults));
        soak.Add(Seeded("rejoins", "The time for a failed leader to rejoin. Needs root.", SoakSuites.Rejoins));
        soak.Add(Fixed("copies", "Creation of a 5 GB replica. Needs 25 GB in /tmp.", SoakSuites.ReplicaCreation));
        soak.Add(Fixed("switchovers", "Write interruption in each replication mode.", SoakSuites.Switchovers));
        return soak;

        Command Fixed(string name, string description, TestSuite suite) =>
            Verb(name, description).Runs(_ => suites.SoakAsync(suite));

        Command Seeded(string name, string description, Func<int, int, TestSuite> suite)
        {
            var count = new Argument<int>("count")
            {
                Description = "The number of faults.",
                DefaultValueFactory = _ => 20,
            };
            var seed = new Argument<int?>("seed") { Description = "The default is random.", Arity = new(0, 1) };
            var command = Verb(name, description);
            command.Add(count);
            command.Add(seed);
            return command.Runs(result =>
                suites.SoakAsync(suite(result.GetValue(count), result.GetValue(seed) ?? Random.Shared.Next(32768)))
            );
        }
    }

    private static Command Bench(ProgramVerbs programs)
    {
        var footprint = WithArguments(
            "footprint",
            """
            Compare the resource use of an idle cluster with that of Patroni.
              --ours       omit Patroni
              --minutes N  leave the clusters idle for N minutes instead of 2
              --bin DIR    measure the programs in DIR instead of artifacts/publish
            """
        );
        footprint.Runs(result => programs.BenchAsync(Values(result, "arguments")));
        var bench = Verb("bench", "Run a benchmark.");
        bench.Add(footprint);
        return bench;
    }

    private static Command WithArguments(string name, string description, string argument = "arguments")
    {
        var command = Verb(name, description);
        command.Add(new Argument<string[]>(argument));
        return command;
    }

    private static string[] Values(ParseResult result, string argument) => result.GetValue<string[]>(argument) ?? [];

    private static Command Verb(string name, string description, params Option[] options)
    {
        var command = new Command(name, description);
        Array.ForEach(options, command.Add);
        return command;
    }

    private static Command Runs(this Command command, Func<ParseResult, Task<int>> action)
    {
        command.SetAction(action);
        return command;
    }

    private static Command Runs(this Command command, Func<ParseResult, Task> action)
    {
        command.SetAction(action);
        return command;
    }
}
