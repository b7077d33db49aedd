using HaAgent.Ctl.Tests.Doubles;
using HaAgent.Model.Cluster;

namespace HaAgent.Ctl.Tests.Commands;

public class SwitchoverCommandTests
{
    private const string Prompts =
        "Primary [n0]: Candidate ['n1', 'n2'] []: "
        + "When should the switchover take place (e.g. 2023-09-13T18:30 )  [now]: ";

    [Fact]
    public async Task PromptsAndThenSendsRequestToLeader()
    {
        await using var leader = new FakeMemberApi((200, """Successfully switched over to "n2"."""));
        var cluster = SampleClusters.ThreeMembers(leader.Url);
        leader.OnRequest = () => cluster["leader"] = "n2";
        var result = await new InProcessCtl(cluster) { Input = "\nn2\n\ny\n" }.RunAsync("switchover", "batman");

        Assert.Equal((0, ""), (result.ExitCode, result.Error));
        Assert.StartsWith("Current cluster topology\n+ Cluster: batman (7710413840860529352) ", result.Out, Ordinal);
        Assert.Contains(
            $"+\n{Prompts}Are you sure you want to switchover cluster batman, demoting current leader n0? [y/N]: ",
            result.Out,
            Ordinal
        );
        Assert.Equal(["""POST /switchover {"candidate":"n2","leader":"n0"}"""], leader.Requests);
        Assert.Contains(
            "2023-09-13 17:30:15.12345 Successfully switched over to \"n2\".\n+ Cluster: batman ",
            result.Out,
            Ordinal
        );
        Assert.Contains(
            "| n2     | 10.0.0.3 | Leader ",
            result.Out[result.Out.IndexOf("Successfully", Ordinal)..],
            Ordinal
        );
        Assert.Null(cluster["failover"]);
    }

    [Fact]
    public async Task SendsNullCandidate_WhenNoneIsNamed()
    {
        await using var leader = new FakeMemberApi((200, "done"));
        await new InProcessCtl(SampleClusters.ThreeMembers(leader.Url)) { Input = "\n\n\ny\n" }.RunAsync(
            "switchover",
            "batman"
        );
        Assert.Equal(["""POST /switchover {"candidate":null,"leader":"n0"}"""], leader.Requests);
    }

    [Fact]
    public async Task DoesNotPrompt_WhenForced()
    {
        await using var leader = new FakeMemberApi((200, "done"));
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(leader.Url))
        {
            Configuration = """{"scope":"batman"}""",
        }.RunAsync("switchover", "--force");
        Assert.Equal(0, result.ExitCode);
        Assert.DoesNotContain("]: ", result.Out, Ordinal);
        Assert.Equal(["""POST /switchover {"candidate":null,"leader":"n0"}"""], leader.Requests);
    }

    [Theory]
    [InlineData("2023-09-14T12:00:00+02:00", "2023-09-14T12:00:00+02:00")]
    [InlineData("2023-09-14T12:00+00", "2023-09-14T12:00:00+00:00")]
    [InlineData("2023-09-14 10:00:00.5Z", "2023-09-14T10:00:00.500000+00:00")]
    [InlineData("2023-09-14T12:00", "2023-09-14T12:00:00-03:00")] // local time zone
    [InlineData("18:00", "2023-09-13T18:00:00-03:00")] // today
    [InlineData("Thu, 14 Sep 2023 12:00:00 +0200", "2023-09-14T12:00:00+02:00")]
    public async Task SendsScheduledTime(string given, string expectedTime)
    {
        await using var leader = new FakeMemberApi((202, "Switchover scheduled"));
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(leader.Url)) { Input = "y\n" }.RunAsync(
            "switchover",
            "batman",
            "--leader",
            "n0",
            "--candidate",
            "n1",
            "--scheduled",
            given
        );
        Assert.Equal(
            [
                """POST /switchover {"candidate":"n1","leader":"n0","scheduled_at":"@"}""".Replace(
                    "@",
                    expectedTime,
                    Ordinal
                ),
            ],
            leader.Requests
        );
        Assert.Contains(
            $"Are you sure you want to schedule switchover of cluster batman at {expectedTime}, demoting current leader n0? [y/N]: ",
            result.Out,
            Ordinal
        );
        Assert.Contains("2023-09-13 17:30:15.12345 Switchover scheduled\n", result.Out, Ordinal);
    }

    [Fact]
    public async Task RejectsInvalidTime()
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync(
            "switchover",
            "batman",
            "--force",
            "--scheduled",
            "soon"
        );
        Assert.Equal(
            (
                1,
                "Error: Unable to parse scheduled timestamp (soon). It should be in an unambiguous format (e.g. ISO 8601)\n"
            ),
            (result.ExitCode, result.Error)
        );
    }

    [Fact]
    public async Task RejectsSchedule_WhenPaused()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["config"] = """{"pause":true}""";
        var result = await new InProcessCtl(cluster).RunAsync(
            "switchover",
            "batman",
            "--force",
            "--scheduled",
            "2099-01-01T00:00Z"
        );
        Assert.Equal((1, "Error: Can't schedule switchover in the paused state\n"), (result.ExitCode, result.Error));
    }

    [Theory]
    [InlineData("n1\n", "Member n1 is not the leader of cluster batman")]
    [InlineData("\nn9\n", "Member n9 does not exist in cluster batman or is tagged as nofailover")]
    [InlineData("\nn0\n", "Member n0 is already the leader of cluster batman")]
    [InlineData("\nn2\n\nn\n", "Aborting switchover")]
    [InlineData("\nn2\n\n\n", "Aborting switchover")]
    [InlineData("\nn2\n2099-01-01T00:00Z\nNo\n", "Aborting scheduled switchover")]
    public async Task Fails_WhenInputIsInvalidOrDeclined(string input, string error)
    {
        await using var leader = new FakeMemberApi();
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(leader.Url)) { Input = input }.RunAsync(
            "switchover",
            "batman"
        );
        Assert.Equal((1, $"Error: {error}\n"), (result.ExitCode, result.Error));
        Assert.Empty(leader.Requests);
    }

    [Theory]
    [InlineData("")]
    [InlineData("\n")]
    [InlineData("\nn2\n\n")]
    [InlineData("\nn2\n\nperhaps\n")]
    public async Task Aborts_WhenInputEnds(string input)
    {
        await using var leader = new FakeMemberApi();
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(leader.Url)) { Input = input }.RunAsync(
            "switchover",
            "batman"
        );
        Assert.Equal((1, "Aborted!\n"), (result.ExitCode, result.Error));
        Assert.EndsWith("]: ", result.Out, Ordinal);
        Assert.Empty(leader.Requests);
    }

    [Fact]
    public async Task RepeatsPrompt_WhenInputIsNeitherYesNorNo()
    {
        await using var leader = new FakeMemberApi((200, "done"));
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(leader.Url))
        {
            Input = "\n\n\nmaybe\nYES\n",
        }.RunAsync("switchover", "batman");
        Assert.Contains("[y/N]: Error: invalid input\nAre you sure", result.Out, Ordinal);
        Assert.Single(leader.Requests);
    }

    [Fact]
    public async Task Fails_WhenThereIsNoLeader()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["leader"] = null;
        var result = await new InProcessCtl(cluster).RunAsync("switchover", "batman", "--force");
        Assert.Equal((1, "Error: This cluster has no leader\n"), (result.ExitCode, result.Error));
    }

    [Fact]
    public async Task Fails_WhenNoMemberIsEligible()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.2",
            extraFields: ""","tags":{"nofailover":true}"""
        );
        cluster["members/n2"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.3",
            extraFields: ""","tags":{"failover_priority":0}"""
        );
        var result = await new InProcessCtl(cluster).RunAsync("switchover", "batman", "--force");
        Assert.Equal((1, "Error: No candidates found to switchover to\n"), (result.ExitCode, result.Error));
    }

    [Fact]
    public async Task PromptsForStandbyLeader_InStandbyCluster()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["config"] = """{"standby_cluster":{"port":5432}}""";
        var result = await new InProcessCtl(cluster).RunAsync("switchover", "batman");
        Assert.EndsWith("Standby Leader [n0]: ", result.Out, Ordinal);
    }

    [Theory]
    [InlineData(412, "candidate does not exists", "Switchover failed, details: 412, candidate does not exists\n")]
    [InlineData(
        503,
        "Switchover status unknown after 20 seconds; operation may still be in progress",
        "Switchover result unknown, details: 503, Switchover status unknown after 20 seconds; operation may still be in progress\n"
    )]
    public async Task PrintsRefusalAndExitsWithZero_AsPatronictl(int code, string body, string expectedOutput)
    {
        await using var leader = new FakeMemberApi((code, body));
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(leader.Url))
        {
            ProgramName = "patronictl",
        }.RunAsync("switchover", "batman", "--force");
        Assert.Equal(0, result.ExitCode);
        Assert.EndsWith("+\n" + expectedOutput, result.Out, Ordinal);
    }

    [Fact]
    public async Task RetriesAsFailover_WhenEndpointIsUnsupported()
    {
        await using var leader = new FakeMemberApi((501, "Server does not support this operation"), (200, "done"));
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(leader.Url)).RunAsync(
            "switchover",
            "batman",
            "--force"
        );
        Assert.Equal(
            [
                """POST /switchover {"candidate":null,"leader":"n0"}""",
                """POST /failover {"candidate":null,"leader":"n0"}""",
            ],
            leader.Requests
        );
        Assert.Contains(" done\n", result.Out, Ordinal);
    }

    [Fact]
    public async Task WritesFailoverKey_WhenLeaderIsUnreachable()
    {
        var cluster = SampleClusters.ThreeMembers(FakeMemberApi.UnreachableUrl);
        var result = await new InProcessCtl(cluster).RunAsync(
            "switchover",
            "batman",
            "--force",
            "--candidate",
            "n2",
            "--scheduled",
            "2099-01-01T00:00Z"
        );
        Assert.Equal(0, result.ExitCode);
        Assert.Contains(
            "2023-09-13 17:30:15.12345 Could not switchover using Patroni api, falling back to DCS\n+ Cluster",
            result.Out,
            Ordinal
        );
        Assert.Equal(
            """{"leader":"n0","member":"n2","scheduled_at":"2099-01-01T00:00:00+00:00"}""",
            cluster["failover"]
        );
    }

    [Theory]
    [InlineData("switchover")]
    [InlineData("failover")]
    public async Task DoesNotSubmitAgain_WhenLeaderClosesConnectionAfterRequest(string command)
    {
        await using var leader = new FakeMemberApi { ClosesWithoutResponse = true };
        var cluster = SampleClusters.ThreeMembers(leader.Url);
        var result = await new InProcessCtl(cluster).RunAsync(command, "batman", "--candidate", "n2", "--force");
        Assert.Equal(1, result.ExitCode);
        Assert.Contains("result unknown, n0 did not respond", result.Error, Ordinal);
        Assert.Null(cluster["failover"]);
        Assert.Single(leader.Requests, request => request.StartsWith("POST", Ordinal));
    }

    [Fact]
    public async Task Fails_WhenDcsFallbackAlsoFails()
    {
        var cluster = SampleClusters.ThreeMembers(FakeMemberApi.UnreachableUrl);
        cluster.FailoverOutcome = WriteOutcome.Unknown;
        var result = await new InProcessCtl(cluster).RunAsync("switchover", "batman", "--force");
        Assert.Equal(1, result.ExitCode);
        Assert.Contains("WARNING - Member n0 is not accessible: ", result.Error, Ordinal);
        Assert.EndsWith(
            "Error: The DCS did not confirm the switchover request. Check with the list command, then try again.\n",
            result.Error,
            Ordinal
        );
    }
}
