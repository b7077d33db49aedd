using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Model.Formats;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Doctor;

public abstract class DoctorTestBase : ClusterTestBase
{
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

    protected async Task<DoctorResult> WaitForAsync(Func<DoctorResult, IEnumerable<string>> findMismatches)
    {
        DoctorResult? last = null;
        try
        {
            return await Eventually.FindAsync("doctor reports the expected problems", LongTimeout, async () =>
            {
                last = DoctorResult.Parse(await Cluster.Ctl.RunAsync(["doctor", "-f", "json"]));
                return findMismatches(last).Any() ? null : last;
            });
        }
        catch (TimeoutException e) when (last is not null)
        {
            throw new TimeoutException(
                $"Missing or unexpected:\n{string.Join('\n', findMismatches(last))}\n\n{last}",
                e
            );
        }
    }
}
