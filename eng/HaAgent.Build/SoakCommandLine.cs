using System.CommandLine;
using HaAgent.Build.Testing;
using HaAgent.Build.Verbs;
using static HaAgent.Build.CommandFactory;

namespace HaAgent.Build;

/// <summary>The verbs of <c>build.sh soak</c> and their options.</summary>
internal static class SoakCommandLine
{
    private const int RandomSeedLimit = 32768;

    public static Command Create(SuiteVerbs suites, ProgramVerbs programs)
    {
        var soak = CreateVerb("soak", "Run a long measurement on real clusters.");
        soak.Add(CreateFixedVerb("guard", "Fencing of frozen and killed agents (70 minutes).", SoakSuites.Guard));
        soak.Add(CreateFixedVerb("incidents", "The messages for twenty incidents. Needs root.", SoakSuites.Incidents));
        soak.Add(
            CreateSeededVerb("faults", "Leader faults with synchronous replication. Needs root.", SoakSuites.Faults)
        );
        soak.Add(CreateFixedVerb("watchdog", "Host resets by a watchdog in QEMU. Needs root.", SoakSuites.Watchdog));
        soak.Add(
            CreateFixedVerb("floating-ip", "50 frozen or partitioned primaries. Needs root.", SoakSuites.FloatingIp)
        );
        soak.Add(CreateOverloadVerb(suites));
        soak.Add(
            CreateTimedVerb(
                "profile",
                "False failovers with the fast profile, under CPU load and etcd restarts.",
                SoakSuites.FastProfile,
                suites
            )
        );
        soak.Add(
            CreateSeededVerb("takeovers", "Commits lost in early takeovers. Needs root.", SoakSuites.Takeovers, 200)
        );
        soak.Add(
            CreateTimedVerb(
                "false-takeovers",
                "Early takeovers under CPU load, packet loss and restarts. Needs root.",
                SoakSuites.FalseTakeovers,
                suites
            )
        );
        soak.Add(CreateCompareVerb(programs));
        return soak;

        Command CreateFixedVerb(string name, string description, TestSuite suite) =>
            CreateVerb(name, description).WithAction(_ => suites.SoakAsync(suite));

        Command CreateSeededVerb(string name, string description, Func<int, int, TestSuite> suite, int faults = 20)
        {
            var count = new Argument<int>("count")
            {
                Description = "The number of faults.",
                DefaultValueFactory = _ => faults,
            };
            var seed = new Argument<int?>("seed") { Description = "The default is random.", Arity = new(0, 1) };
            var command = CreateVerb(name, description);
            command.Add(count);
            command.Add(seed);
            return command.WithAction(result =>
                suites.SoakAsync(
                    suite(result.GetValue(count), result.GetValue(seed) ?? Random.Shared.Next(RandomSeedLimit))
                )
            );
        }
    }

    private static Command CreateCompareVerb(ProgramVerbs programs)
    {
        var compare = CreateVerbWithArguments(
            "compare",
            """
            The same random faults and operator actions against HaAgent and Patroni. Needs root.
              --mix NAME      draw ordinary (default), hard, takeover or defaults plans
              --plans N       run N plans instead of 30
              --first-seed N  begin with seed N instead of 1
              --plan NAME     run only this plan, such as hard-7; may be repeated
              --list          print the plans without running them
              --output DIR    add the results to those in DIR, and skip the plans that it has
              --parallel N    run at most N plans at a time, instead of four for each core
              --bin DIR       measure the programs in DIR instead of artifacts/publish
            """
        );

        // On a shared disk, the bootstrap of one cluster would delay the commits of all others.
        return compare.WithAction(result =>
            programs.BenchAsync(["compare", .. GetValues(result, "arguments")], inMemory: true)
        );
    }

    private static Command CreateOverloadVerb(SuiteVerbs suites)
    {
        var minutes = new Argument<int>("minutes") { Description = "The duration.", DefaultValueFactory = _ => 20 };
        var timeout = new Argument<int>("timeout")
        {
            Description = "haagent.unwritable_timeout in seconds.",
            DefaultValueFactory = _ => 30,
        };
        var command = CreateVerb("overload", "False failovers and standby changes under overload. Needs root.");
        command.Add(minutes);
        command.Add(timeout);
        return command.WithAction(result =>
            suites.SoakAsync(SoakSuites.Overload(result.GetValue(minutes), result.GetValue(timeout)))
        );
    }

    private static Command CreateTimedVerb(
        string name,
        string description,
        Func<int, TestSuite> suite,
        SuiteVerbs suites
    )
    {
        var minutes = new Argument<int>("minutes") { Description = "The duration.", DefaultValueFactory = _ => 30 };
        var command = CreateVerb(name, description);
        command.Add(minutes);
        return command.WithAction(result => suites.SoakAsync(suite(result.GetValue(minutes))));
    }
}
