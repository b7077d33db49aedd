using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.DcsFailures;

/// <summary>Tests a member whose only addresses of etcd are in <c>etcd3.hosts_file</c>, beside a learner.</summary>
public sealed class EtcdLearnerTests : ClusterTestBase
{
    [Fact]
    public async Task StoresLearnerAfterReload_WithoutNewFindings()
    {
        using var directory = TempDirectory.Create("hosts");
        var file = directory.GetFilePath("etcd-hosts");
        var section = new JsonObject { ["hosts"] = null, ["hosts_file"] = file };
        await PrepareAsync(
            new()
            {
                Nodes = 1,
                Dcs = TestDcsKind.Etcd,
                LocalOverrides = new() { ["etcd3"] = section },
            }
        );
        var node = Cluster.Nodes[0];
        Assert.Contains(file, (await ValidateAsync(node)).Err, StringComparison.Ordinal);

        File.WriteAllLines(file, [Cluster.Etcd.Hosts]);
        await Cluster.StartAgentsAsync();
        await Cluster.WaitForLeaderAsync(LongTimeout);
        await using var learner = await Cluster.Etcd.AddLearnerAsync(directory.Path);
        await Eventually.HoldsAsync("the file lists the learner", ShortTimeout, async () =>
            (await Cluster.Ctl.RunAsync(["reload", Cluster.Scope, "--force"])).ExitCode == 0
            && File.ReadAllLines(file).SequenceEqual([Cluster.Etcd.Hosts, learner.Endpoint])
        );

        var validation = await ValidateAsync(node);
        Assert.DoesNotContain("etcd3", validation.Out + validation.Err, StringComparison.Ordinal);
        var report = DoctorResult.Parse(await Cluster.Ctl.RunAsync(["doctor", "-f", "json"]));
        var dcsProblems = report.Problems.Where(problem => problem.Contains("dcs_", StringComparison.Ordinal));
        Assert.Contains("dcs_no_redundancy", Assert.Single(dcsProblems), StringComparison.Ordinal);
    }

    private static Task<CommandResult> ValidateAsync(TestNode node) =>
        CommandRunner.RunAsync(AgentBinaries.Agent, ["--validate-config", "-i", node.ConfigurationFile], LongTimeout);
}
