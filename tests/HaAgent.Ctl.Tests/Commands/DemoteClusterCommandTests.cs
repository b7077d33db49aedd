using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class DemoteClusterCommandTests
{
    [Fact]
    public async Task Asks_the_leader_and_waits_until_it_follows()
    {
        await using var leader = new RestMember((200, "{}"));
        var cluster = Given.Three(leader.Url);
        cluster.BeforeRead(_ => { });
        cluster.BeforeRead(seen => seen["leader"] = null);
        cluster.BeforeRead(seen =>
        {
            seen["leader"] = "n1";
            seen["members/n1"] = StandbyLeaderKey("10.0.0.2");
            seen["members/n0"] = """{"state":"stopped","role":"replica"}""";
        });
        cluster.BeforeRead(seen => seen["members/n0"] = Given.Replica("10.0.0.1"));
        var result = await new Call(cluster) { Input = "y\n" }.RunAsync(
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
            leader.Asked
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
        Assert.Equal((0, ""), (result.Code, result.Error));
    }

    [Theory]
    [InlineData("At least --host, --port or --restore-command should be specified", "n\n")]
    [InlineData("At least --host, --port or --restore-command should be specified", "n\n", "--primary-slot-name", "s")]
    [InlineData("Aborted cluster demotion", "n\n", "--host", "x")]
    public async Task Fails_WhenOptionsAreMissingOrOperatorDeclines(string error, string input, params string[] words)
    {
        await using var leader = new RestMember();
        var result = await new Call(Given.Three(leader.Url)) { Input = input }.RunAsync([
            "demote-cluster",
            "batman",
            .. words,
        ]);
        Assert.Equal((1, $"Error: {error}\n"), (result.Code, result.Error));
        Assert.Empty(leader.Asked);
    }

    private static string StandbyLeaderKey(string host) =>
        Given.Replica(host).Replace("\"replica\"", "\"standby_leader\"", Ordinal);
}
