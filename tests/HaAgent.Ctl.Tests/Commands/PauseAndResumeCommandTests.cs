using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class PauseAndResumeCommandTests
{
    [Theory]
    [InlineData(
        "pause",
        SampleClusters.DefaultConfig,
        """PATCH /config {"pause":true}""",
        "Success: cluster management is paused\n"
    )]
    [InlineData(
        "resume",
        """{"pause":true}""",
        """PATCH /config {"pause":null}""",
        "Success: cluster management is resumed\n"
    )]
    public async Task SendsRequestToLeader(string command, string config, string request, string expectedOutput)
    {
        await using var leader = new FakeMemberApi((200, "{}"));
        await using var other = new FakeMemberApi();
        var cluster = SampleClusters.ThreeMembers(other.Url);
        cluster["config"] = config;
        cluster["leader"] = "n1";
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson("10.0.0.2", leader.Url);
        var result = await new InProcessCtl(cluster).RunAsync(command, "batman");
        Assert.Equal((0, expectedOutput, ""), (result.ExitCode, result.Out, result.Error));
        Assert.Equal([request], leader.Requests);
        Assert.Empty(other.Requests);
    }

    [Theory]
    [InlineData("pause", """{"pause":"on"}""", "Error: Cluster is already paused\n")]
    [InlineData("resume", """{"pause":false}""", "Error: Cluster is not paused\n")]
    public async Task Fails_WhenAlreadyInRequestedState(string command, string config, string error)
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["config"] = config;
        var result = await new InProcessCtl(cluster).RunAsync(command, "batman");
        Assert.Equal((1, error, ""), (result.ExitCode, result.Error, result.Out));
    }

    [Fact]
    public async Task UsesAnotherMember_WhenLeaderIsUnreachable()
    {
        await using var other = new FakeMemberApi((200, "{}"));
        var cluster = SampleClusters.ThreeMembers(other.Url);
        cluster["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", FakeMemberApi.UnreachableUrl);
        var result = await new InProcessCtl(cluster).RunAsync("pause", "batman");
        Assert.Equal((0, "Success: cluster management is paused\n"), (result.ExitCode, result.Out));
        Assert.Contains(" - WARNING - Member n0 is not accessible: ", result.Error, Ordinal);
        Assert.Single(other.Requests);
    }

    [Fact]
    public async Task Fails_WhenNoMemberIsReachable()
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(FakeMemberApi.UnreachableUrl)).RunAsync(
            "pause",
            "batman"
        );
        Assert.Equal(1, result.ExitCode);
        Assert.EndsWith("\nError: Can not find accessible cluster member\n", result.Error, Ordinal);
    }

    [Theory]
    [InlineData("pause", SampleClusters.DefaultConfig)]
    [InlineData("resume", """{"pause":true}""")]
    public async Task ReportsRefusalWithoutTryingOtherMembers(string command, string config)
    {
        await using var member = new FakeMemberApi((409, "try again"));
        var cluster = SampleClusters.ThreeMembers(member.Url);
        cluster["config"] = config;
        var result = await new InProcessCtl(cluster).RunAsync(command, "batman");
        Assert.Equal(
            (1, $"Failed: {command} cluster management status code=409, (try again)\n"),
            (result.ExitCode, result.Out)
        );
        Assert.Single(member.Requests);
    }

    [Fact]
    public async Task WaitsUntilAllMembersPublishPauseFlag()
    {
        await using var member = new FakeMemberApi((200, "{}"));
        var cluster = SampleClusters.ThreeMembers(member.Url);
        // The command does not wait for n3, which has no REST API.
        cluster["members/n3"] = """{"conn_url":"postgres://10.0.0.4:5432/postgres","state":"stopped"}""";
        cluster.QueueChangeBeforeRead(_ => { });
        cluster.QueueChangeBeforeRead(dcs =>
            dcs["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", member.Url, ",\"pause\":true")
        );
        cluster.QueueChangeBeforeRead(dcs =>
            dcs["members/n1"] = SampleClusters.ReplicaMemberJson("10.0.0.2", member.Url, extraFields: ",\"pause\":true")
        );
        cluster.QueueChangeBeforeRead(dcs =>
            dcs["members/n2"] = SampleClusters.ReplicaMemberJson("10.0.0.3", member.Url, extraFields: ",\"pause\":true")
        );
        var result = await new InProcessCtl(cluster).RunAsync("pause", "batman", "--wait");
        Assert.Equal(
            "'pause' request sent, waiting until it is recognized by all nodes\nSuccess: cluster management is paused\n",
            result.Out
        );
        Assert.Equal(4, cluster.Reads);
    }

    [Fact]
    public async Task ListsLaggingMembers_WhenWaitTimesOut()
    {
        await using var member = new FakeMemberApi((200, "{}"));
        var cluster = SampleClusters.ThreeMembers(member.Url);
        cluster["config"] = """{"pause":true,"loop_wait":3}""";
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.2",
            member.Url,
            extraFields: ",\"pause\":true"
        );
        cluster["members/n2"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.3",
            member.Url,
            extraFields: ",\"pause\":true"
        );
        var result = await new InProcessCtl(cluster).RunAsync("resume", "batman", "--wait");
        Assert.Equal(
            "'resume' request sent, waiting until it is recognized by all nodes\nn1, n2 members didn't recognized pause state after 13 seconds\n",
            result.Out
        );
        Assert.Equal((1, 34), (result.ExitCode, cluster.Reads)); // 20 of them in the first second
    }

    [Fact]
    public async Task Fails_WhenNoClusterIsNamed()
    {
        var result = await new InProcessCtl().RunAsync("pause");
        Assert.Equal(
            (
                1,
                "Error: No cluster name was given and the configuration has no scope. Name the cluster, or set scope.\n"
            ),
            (result.ExitCode, result.Error)
        );
    }
}
