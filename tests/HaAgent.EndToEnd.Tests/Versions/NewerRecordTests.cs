using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;

namespace HaAgent.EndToEnd.Tests.Versions;

/// <summary>Checks a cluster that has returned to this version, and still has a record of a later one.</summary>
public class NewerRecordTests : ClusterTestBase
{
    private const string Newer = """{"version":2,"unknown":true}""";
    private const string Problem = "has format version 2";

    [Theory]
    [InlineData("timelines", TestDcsKind.Etcd)]
    [InlineData("deposed", TestDcsKind.Etcd)]
    [InlineData("recovery", TestDcsKind.Etcd)]
    [InlineData("state", TestDcsKind.Etcd)]
    [InlineData("renewal", TestDcsKind.Consul)]
    [InlineData("renewal", TestDcsKind.ZooKeeper)]
    public async Task FailsOverOnlyManually_AndKeepsTheKey(string name, TestDcsKind dcs)
    {
        var leader = await StartAsync(
            new()
            {
                Nodes = 2,
                Dcs = dcs,
                LoopWaitSeconds = 2,
            }
        );
        var replica = Cluster.Nodes.Single(node => node != leader);
        var tenure = await Cluster.ReadTenureStartAsync();
        await Cluster.Dcs.WriteAsync($"/service/{Cluster.Scope}/haagent/{name}", Newer);
        await WaitForListedProblemAsync(replica, $"haagent/{name} {Problem}");

        // The leader renews its lease for longer than one ttl.
        await Cluster.WaitForCyclesAsync(12, LongTimeout);
        Assert.Equal(tenure, await Cluster.ReadTenureStartAsync());
        await AssertWritableAsync(leader.Name);

        await AssertFailsOverOnlyManuallyAsync(leader, replica);

        // A manual failover also works while the leader is healthy.
        leader.Start();
        await Cluster.WaitUntilStreamingAsync(leader, LongTimeout);
        await FailOverAsync(leader);
        await AssertNoSplitBrainAsync();
        Assert.Equal(Newer, (await Cluster.ReadDcsKeyAsync($"haagent/{name}"))?.Value);
    }

    [Fact]
    public async Task FailsOverOnlyManually_AndKeepsTheNodeRecord()
    {
        var leader = await StartAsync(new() { Nodes = 2, LoopWaitSeconds = 2 });
        var replica = Cluster.Nodes.Single(node => node != leader);
        var file = $"{replica.DataDirectory}.haagent-record";
        await replica.StopAsync(LongTimeout);
        File.WriteAllText(file, Newer);
        replica.Start();
        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);
        await WaitForListedProblemAsync(replica, $"{file} {Problem}");

        await AssertFailsOverOnlyManuallyAsync(leader, replica);
        await AssertNoSplitBrainAsync();
        await replica.StopAsync(LongTimeout);
        Assert.Equal(Newer, File.ReadAllText(file));
    }

    /// <remarks>With a newer renewal, the candidate waits for one ttl, which is longer than the command does.</remarks>
    private async Task FailOverAsync(TestNode candidate)
    {
        var result = await Cluster.Ctl.RunAsync(["failover", "--candidate", candidate.Name, "--force"]);
        Assert.Matches("Successfully failed over|may still be in progress", result.Out + result.Err);
        await Cluster.WaitForLeaderAsync(candidate, LongTimeout);
    }

    private async Task AssertFailsOverOnlyManuallyAsync(TestNode leader, TestNode replica)
    {
        var doctor = await Cluster.Ctl.RunAsync(["doctor"]);
        Assert.Contains("record_too_new", doctor.Out, StringComparison.Ordinal);

        await leader.StopAsync(LongTimeout);
        await Eventually.HoldsAsync($"{replica.Name} stays out of the election", LongTimeout, () =>
            replica.DecisionReasonContainsAsync(Problem)
        );
        await TestCluster.WaitForCyclesAsync(replica, 3, LongTimeout);
        await AssertWritableAsync();

        await FailOverAsync(replica);

        await TestCluster.WaitForCyclesAsync(replica, 3, LongTimeout);
        await AssertWritableAsync(replica.Name);
    }
}
