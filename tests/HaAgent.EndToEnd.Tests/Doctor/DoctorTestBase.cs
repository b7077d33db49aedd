using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Model.Formats;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Doctor;

/// <summary>Waits for the findings of <c>haagentctl doctor</c>, and runs the commands that they advise.</summary>
public abstract class DoctorTestBase : ClusterTestBase
{
    /// <summary>Matches the commands that change something. A test runs those when it wants their effect.</summary>
    /// <remarks>zkServer.sh is omitted too, because it must run on a host of ZooKeeper.</remarks>
    private const string Cure =
        "^haagentctl (allow-wal-loss|edit-config|reinit|restart|reload|rollout|resume|failover|forget|switchover|operation|backup (create|verify))|ALTER |pg_terminate|_resume|promote -D|^psql |socat |^systemctl ((re)?start|kill)|^(zkServer|kill|timedatectl)|pg_drop|VACUUM|disarm";

    private readonly HashSet<string> _triedCommands = [];

    /// <summary>Waits until the first line of doctor's report names the finding with this ID.</summary>
    protected Task<DoctorResult> WaitForCauseAsync(string id) =>
        WaitForAsync(result => (string?)result.FirstCause?["id"] == id ? [] : [id]);

    /// <summary>Runs the haagentctl command of a finding as it is printed.</summary>
    /// <param name="options">Further options, such as <c>--force</c> in place of a confirmation.</param>
    protected async Task FollowAdviceAsync(DoctorResult report, string id, params string[] options)
    {
        var command = ShellArguments.Split(report.GetCommand(id))!;
        Assert.Equal("haagentctl", command[0]);
        var result = await Cluster.Ctl.RunAsync([.. command.Skip(1), .. options]);
        Assert.True(result.ExitCode == 0, $"{result}");
    }

    /// <summary>Waits for a finding as the first cause, runs its command in a shell, and confirms the prompt.</summary>
    protected async Task PasteAsync(string id)
    {
        var report = await WaitForCauseAsync(id);
        var command = (string?)report.FirstCause?["command"];
        Assert.True(command is not null, $"{report}");
        TestContext.Current.TestOutputHelper?.WriteLine($"{id}: {command}");
        var script = $$"""haagentctl() { "$0" "$@"; }; {{command}}""";
        var result = await CommandRunner.RunAsync("sh", ["-c", script, AgentBinaries.Ctl], LongTimeout, "y\n");
        Assert.True(result.ExitCode == 0, $"{command}: {result}");
    }

    /// <summary>Waits until doctor reports a problem for each pattern.</summary>
    protected Task<DoctorResult> WaitForProblemsAsync(params string[] patterns) =>
        WaitForAsync(result => patterns.Where(pattern => !result.Problems.Any(line => Matches(line, pattern))));

    /// <summary>Waits until doctor reports a problem for each pattern, and no other fault.</summary>
    protected Task<DoctorResult> WaitForOnlyProblemsAsync(params string[] patterns) =>
        WaitForAsync(result =>
            patterns
                .Where(pattern => !result.Problems.Any(line => Matches(line, pattern)))
                .Concat(result.Faults.Where(line => !patterns.Any(pattern => Matches(line, pattern))))
        );

    /// <summary>Waits until one check reports a problem for each pattern, and no other problem.</summary>
    protected Task<DoctorResult> WaitForProblemsOfCheckAsync(string check, string[] patterns) =>
        WaitForAsync(result =>
        {
            var problems = result.Problems.Where(line => line.Split(' ')[1] == check).ToList();
            return patterns
                .Where(pattern => !problems.Exists(line => Matches(line, pattern)))
                .Concat(problems.Where(line => !patterns.Any(pattern => Matches(line, pattern))));
        });

    protected static void Reload(TestNode node, AgentConfiguration configuration)
    {
        node.WriteConfiguration(configuration);
        node.Agent.Send(Signal.Hangup);
    }

    protected static JsonObject Json(string text) => JsonNode.Parse(text)!.AsObject();

    private static bool Matches(string line, string pattern) => Regex.IsMatch(line, pattern);

    /// <summary>Repeats doctor until its report has no mismatch, and then tries the advised commands.</summary>
    protected async Task<DoctorResult> WaitForAsync(Func<DoctorResult, IEnumerable<string>> findMismatches)
    {
        DoctorResult? last = null;
        try
        {
            var report = await Eventually.FindAsync("doctor reports the expected problems", LongTimeout, async () =>
            {
                last = DoctorResult.Parse(await Cluster.Ctl.RunAsync(["doctor", "-f", "json"]));
                return findMismatches(last).Any() ? null : last;
            });
            await TryAdvisedCommandsAsync(report);
            return report;
        }
        catch (TimeoutException e) when (last is not null)
        {
            throw new TimeoutException(
                $"Missing or unexpected:\n{string.Join('\n', findMismatches(last))}\n\n{last}",
                e
            );
        }
    }

    /// <summary>Runs each new command that only shows something, while its fault is present.</summary>
    protected async Task TryAdvisedCommandsAsync(DoctorResult report)
    {
        foreach (
            var command in report.GetCommands().Where(text => !Regex.IsMatch(text, Cure) && _triedCommands.Add(text))
        )
        {
            var words = ShellArguments.Split(command);
            Assert.DoesNotContain("doctor", words);
            var result =
                words[0] == "haagentctl"
                    ? await Cluster.Ctl.RunAsync(words[1..])
                    : await CommandRunner.RunAsync(FindProgram(words[0]), words[1..], LongTimeout);

            // A probe shows the fault by failing. The test's servers are not services of systemd.
            const string ShowsFault =
                "no response|unhealthy|connection refused|Failed to connect|Request CERT|timed out|/dev/missing|DCS is unavailable|booted with systemd|could not be found";
            Assert.True(
                result.ExitCode == 0 || Regex.IsMatch(result.Out + result.Err, ShowsFault, RegexOptions.IgnoreCase),
                $"{command}: {result}"
            );
        }

        static string FindProgram(string name) =>
            name switch
            {
                "pg_isready" => Path.Join(PostgresInstallation.BinDirectory, name),
                "consul" => InstalledPrograms.Consul,
                _ => name,
            };
    }
}
