using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class ReinitCommandTests
{
    private const string AlreadyInProgress = "reinitialize already in progress";

    [Fact]
    public async Task PromptsForMember()
    {
        await using var member = new FakeMemberApi((200, "reinitialize started"));
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(member.Url)) { Input = "n2\ny\n" }.RunAsync(
            "reinit",
            "batman"
        );
        Assert.EndsWith(
            "+\nWhich member do you want to reinitialize [n1, n2]? []: Are you sure you want to reinitialize members n2? [y/N]: "
                + "Success: reinitialize for member n2\n",
            result.Out,
            Ordinal
        );
        Assert.Equal((0, ""), (result.ExitCode, result.Error));
        Assert.Equal(["""POST /reinitialize {"force":false,"from_leader":false}"""], member.Requests);
    }

    [Theory]
    [InlineData("n0\n", "n0 is not a member of cluster")] // the leader
    [InlineData("n9\n", "n9 is not a member of cluster")]
    [InlineData("\n", " is not a member of cluster")]
    [InlineData("n1\nn\n", "Aborted reinitialize")]
    public async Task Fails_WhenInputIsInvalidOrDeclined(string input, string error)
    {
        await using var member = new FakeMemberApi();
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(member.Url)) { Input = input }.RunAsync(
            "reinit",
            "batman"
        );
        Assert.Equal((1, $"Error: {error}\n"), (result.ExitCode, result.Error));
        Assert.Empty(member.Requests);
    }

    [Theory]
    [InlineData("No replica among provided members", "batman", "n0")]
    [InlineData("No replica among provided members", "batman", "n9")]
    [InlineData("nowhere cluster doesn't have any members", "nowhere")]
    public async Task Fails_WhenNoReplicaMatches(string error, params string[] arguments)
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()) { ProgramName = "patronictl" }.RunAsync([
            "reinit",
            "--force",
            .. arguments,
        ]);
        Assert.Equal((1, $"Error: {error}\n"), (result.ExitCode, result.Error));
    }

    [Fact]
    public async Task DoesNothing_WhenForcedWithoutMemberName()
    {
        await using var member = new FakeMemberApi();
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(member.Url))
        {
            ProgramName = "patronictl",
        }.RunAsync("reinit", "batman", "--force");
        Assert.Equal((0, ""), (result.ExitCode, result.Error));
        Assert.EndsWith("+\n", result.Out, Ordinal);
        Assert.Empty(member.Requests);
    }

    [Theory]
    [InlineData("""{"force":true,"from_leader":false}""", "--force")]
    [InlineData("""{"force":true,"from_leader":true}""", "--force", "--from-leader")]
    public async Task SendsOptionsInRequest(string expectedBody, params string[] arguments)
    {
        await using var member = new FakeMemberApi((200, ""), (200, ""));
        await new InProcessCtl(SampleClusters.ThreeMembers(member.Url)).RunAsync([
            "reinit",
            "batman",
            "n1",
            "n2",
            .. arguments,
        ]);
        Assert.Equal([$"POST /reinitialize {expectedBody}", $"POST /reinitialize {expectedBody}"], member.Requests);
    }

    [Theory]
    [InlineData(503, "Cluster has no leader, can not reinitialize")]
    [InlineData(503, "I am the leader, can not reinitialize")]
    [InlineData(403, "Access is denied")]
    [InlineData(501, "Unsupported method ('POST')")]
    public async Task PrintsRefusalAndExitsWithZero_AsPatronictl(int code, string body)
    {
        await using var member = new FakeMemberApi((code, body));
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(member.Url))
        {
            ProgramName = "patronictl",
            Input = "y\n",
        }.RunAsync("reinit", "batman", "n1");
        Assert.EndsWith(
            $"? [y/N]: Failed: reinitialize for member n1, status code={code}, ({body})\n",
            result.Out,
            Ordinal
        );
        Assert.Equal((0, ""), (result.ExitCode, result.Error));
    }

    [Theory]
    [InlineData("y\ny\n", 2)]
    [InlineData("y\nn\n", 1)]
    public async Task ConfirmsBeforeCancelingRunningOperation(string input, int requests)
    {
        await using var member = new FakeMemberApi((503, AlreadyInProgress), (200, "reinitialize started"));
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(member.Url)) { Input = input }.RunAsync(
            "reinit",
            "batman",
            "n1",
            "--from-leader"
        );
        Assert.Contains(
            $"Failed: reinitialize for member n1, status code=503, ({AlreadyInProgress})\nDo you want to cancel it and reinitialize anyway? [y/N]: ",
            result.Out,
            Ordinal
        );
        string[] both =
        [
            """POST /reinitialize {"force":false,"from_leader":true}""",
            """POST /reinitialize {"force":true,"from_leader":true}""",
        ];
        Assert.Equal(both[..requests], member.Requests);
        Assert.Equal(requests == both.Length ? 0 : 1, result.ExitCode);
    }

    [Fact]
    public async Task DoesNotPromptAgain_WhenForcedRetryFails()
    {
        await using var member = new FakeMemberApi((503, AlreadyInProgress), (503, AlreadyInProgress));
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(member.Url)) { Input = "y\ny\ny\n" }.RunAsync(
            "reinit",
            "batman",
            "n1"
        );
        Assert.Equal((1, 2), (result.ExitCode, member.Requests.Count));
    }

    [Fact]
    public async Task WaitsForCompletion()
    {
        await using var first = new FakeMemberApi(
            (200, ""),
            (503, """{"state":"creating replica"}"""),
            (503, "not a document"),
            (503, """{"state":"creating replica"}"""),
            (200, """{"state":"running"}""")
        );
        await using var second = new FakeMemberApi(
            (200, ""),
            (503, """{"state":"creating replica"}"""),
            (200, """{"state":"running"}""")
        );
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson("10.0.0.2", first.Url);
        cluster["members/n2"] = SampleClusters.ReplicaMemberJson("10.0.0.3", second.Url);
        var result = await new InProcessCtl(cluster).RunAsync("reinit", "batman", "n1", "n2", "--force", "--wait");
        Assert.EndsWith(
            """
            Success: reinitialize for member n2
            Waiting for reinitialize to complete on: n1, n2
            Reinitialize is completed on: n2
            Waiting for reinitialize to complete on: n1
            Reinitialize is completed on: n1

            """,
            result.Out,
            Ordinal
        );
        Assert.Equal((0, ""), (result.ExitCode, result.Error));
    }

    [Fact]
    public async Task Fails_WhenFirstStartFails()
    {
        await using var member = new FakeMemberApi([
            (200, ""),
            (503, """{"state":"starting","haagent":{"replica_created":true}}"""),
            .. Enumerable.Repeat((503, """{"state":"start failed","haagent":{"replica_created":true}}"""), 100),
        ]);
        var ctl = new InProcessCtl(SampleClusters.ThreeMembers(member.Url));

        var result = await ctl.RunAsync("reinit", "batman", "n1", "--force", "--wait");

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("PostgreSQL has not started on n1: start failed", result.Error, Ordinal);
    }

    [Fact]
    public async Task PrintsProblemOnce_WhenOutputIsNotATerminal()
    {
        await using var member = new FakeMemberApi([
            (200, ""),
            .. Enumerable.Repeat((503, """{"state":"starting","haagent":{"problem":"WAL is missing"}}"""), 3),
            (200, """{"state":"running","haagent":{"replica_created":true}}"""),
        ]);
        var ctl = new InProcessCtl(SampleClusters.ThreeMembers(member.Url));

        var result = await ctl.RunAsync("reinit", "batman", "n1", "--force", "--wait");

        Assert.Equal((0, "n1: WAL is missing\n"), (result.ExitCode, result.Error));
    }

    [Fact]
    public async Task Fails_WhenMemberStartsWithItsOldData()
    {
        await using var member = new FakeMemberApi(
            (200, ""),
            (200, """{"state":"running","haagent":{"replica_created":false}}""")
        );
        var ctl = new InProcessCtl(SampleClusters.ThreeMembers(member.Url));

        var result = await ctl.RunAsync("reinit", "batman", "n1", "--force", "--wait");

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("n1 has kept its data directory", result.Error, Ordinal);
        Assert.DoesNotContain("completed on", result.Out, Ordinal);
    }

    [Fact]
    public async Task DoesNotWaitForMemberThatRefused()
    {
        await using var member = new FakeMemberApi((503, "I am the leader, can not reinitialize"));
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(member.Url)).RunAsync(
            "reinit",
            "batman",
            "n1",
            "--force",
            "--wait"
        );
        Assert.DoesNotContain("Waiting", result.Out, Ordinal);
        Assert.Single(member.Requests);
    }

    [Fact]
    public async Task ReportsUnreachableMembers()
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(FakeMemberApi.UnreachableUrl)).RunAsync(
            "reinit",
            "batman",
            "n1",
            "--force"
        );
        Assert.Equal(
            (1, "Error: Could not reach n1. Check that the agents are running, and check the ctl settings.\n"),
            (result.ExitCode, result.Error)
        );
    }
}
