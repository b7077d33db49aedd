using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class DemoteClusterCommandTests
{
    [Fact]
    public async Task PatchesConfigAndWaitsForStandbyLeader()
    {
        await using var leader = new FakeMemberApi((200, "{}"));
        var cluster = SampleClusters.ThreeMembers(leader.Url);
        cluster.QueueChangeBeforeRead(_ => { });
        cluster.QueueChangeBeforeRead(dcs => dcs["leader"] = null);
        cluster.QueueChangeBeforeRead(dcs =>
        {
            dcs["leader"] = "n1";
            dcs["members/n1"] = StandbyLeaderJson("10.0.0.2");
            dcs["members/n0"] = """{"state":"stopped","role":"replica"}""";
        });
        cluster.QueueChangeBeforeRead(dcs => dcs["members/n0"] = SampleClusters.ReplicaMemberJson("10.0.0.1"));
        var result = await new InProcessCtl(cluster) { Input = "y\n" }.RunAsync(
            "demote-cluster",
            "batman",
            "--host",
            "10.9.9.9",
            "--port",
            "5433",
            "--restore-command",
            "cp",
            "--primary-slot-name",
            "s"
        );

        Assert.Equal(
            [
                """PATCH /config {"standby_cluster":{"host":"10.9.9.9","port":5433,"restore_command":"cp","primary_slot_name":"s"}}""",
            ],
            leader.Requests
        );
        Assert.StartsWith("Current cluster topology\n+ Cluster: batman ", result.Out, Ordinal);
        Assert.Contains(
            """
            Are you sure you want to demote batman cluster? [y/N]: 2023-09-13 17:30:15 cluster is unlocked: True, leader role: None, leader state: None, previous leader state: 'running'
            2023-09-13 17:30:15 cluster is unlocked: False, leader role: standby_leader, leader state: running, previous leader state: 'stopped'
            2023-09-13 17:30:15 cluster is successfully demoted
            + Cluster: batman 
            """.TrimEnd('\n'),
            result.Out,
            Ordinal
        );
        Assert.Equal((0, ""), (result.ExitCode, result.Error));
    }

    [Theory]
    [InlineData("At least --host, --port or --restore-command should be specified", "n\n")]
    [InlineData("At least --host, --port or --restore-command should be specified", "n\n", "--primary-slot-name", "s")]
    [InlineData("Aborted cluster demotion", "n\n", "--host", "x")]
    public async Task Fails_WhenOptionsAreMissingOrOperatorDeclines(
        string error,
        string input,
        params string[] arguments
    )
    {
        await using var leader = new FakeMemberApi();
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(leader.Url)) { Input = input }.RunAsync([
            "demote-cluster",
            "batman",
            .. arguments,
        ]);
        Assert.Equal((1, $"Error: {error}\n"), (result.ExitCode, result.Error));
        Assert.Empty(leader.Requests);
    }

    private static string StandbyLeaderJson(string host) =>
        SampleClusters.ReplicaMemberJson(host).Replace("\"replica\"", "\"standby_leader\"", Ordinal);
}
