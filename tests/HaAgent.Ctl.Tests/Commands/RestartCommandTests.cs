using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class RestartCommandTests
{
    private const string Prompts =
        "When should the restart take place (e.g. 2023-09-13T18:30)  [now]: "
        + "Are you sure you want to restart members n1, n2, n0? [y/N]: "
        + "Restart if the PostgreSQL version is less than provided (e.g. 9.5.2)  []: ";

    [Fact]
    public async Task PromptsAndThenRestartsTheLeaderLast()
    {
        await using var member = new FakeMemberApi((200, "restarted successfully"), (200, ""), (200, ""));
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(member.Url)) { Input = "\ny\n\n" }.RunAsync(
            "restart",
            "batman"
        );
        Assert.StartsWith("+ Cluster: batman (7710413840860529352) ", result.Out, Ordinal);
        Assert.EndsWith(
            $"+\n{Prompts}Success: restart on member n1\nSuccess: restart on member n2\nSuccess: restart on member n0\n",
            result.Out,
            Ordinal
        );
        Assert.Equal((0, ""), (result.ExitCode, result.Error));
        Assert.Equal(["POST /restart {}", "POST /restart {}", "POST /restart {}"], member.Requests);
    }

    [Theory]
    [InlineData(200, "restarted successfully", "Success: restart on member n1\n")]
    [InlineData(202, "Restart scheduled", "Success: restart scheduled on member n1\n")]
    [InlineData(
        409,
        "Another restart is already scheduled",
        "Failed: another restart is already scheduled on member n1\n"
    )]
    [InlineData(
        503,
        "restart conditions are not satisfied",
        "Failed: restart for member n1, status code=503, (restart conditions are not satisfied)\n"
    )]
    [InlineData(
        503,
        "reinitialize already in progress",
        "Failed: restart for member n1, status code=503, (reinitialize already in progress)\n"
    )]
    [InlineData(
        400,
        "Timeout should be a positive number of seconds",
        "Failed: restart for member n1, status code=400, (Timeout should be a positive number of seconds)\n"
    )]
    [InlineData(
        422,
        "Cannot schedule restart in the past",
        "Failed: restart for member n1, status code=422, (Cannot schedule restart in the past)\n"
    )]
    [InlineData(401, "not authenticated", "Failed: restart for member n1, status code=401, (not authenticated)\n")]
    public async Task PrintsMemberResponseAndExitsWithZero_AsPatronictl(int code, string body, string expectedOutput)
    {
        await using var member = new FakeMemberApi((code, body));
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(member.Url))
        {
            ProgramName = "patronictl",
        }.RunAsync("restart", "batman", "n1", "--force");
        Assert.EndsWith("+\n" + expectedOutput, result.Out, Ordinal);
        Assert.Equal((0, ""), (result.ExitCode, result.Error));
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"timeout":"1min"}""", "--timeout", "1min")]
    [InlineData("""{"postgres_version":"16.5"}""", "--pg-version", "16.5")]
    [InlineData("""{"postgres_version":"9.6.24"}""", "--pg-version=9.6.24")]
    [InlineData("{}", "--scheduled", "now")]
    // A time without an offset is in the local time zone.
    [InlineData("""{"schedule":"2099-01-01T10:00:00-03:00"}""", "--scheduled", "2099-01-01T10:00")]
    [InlineData(
        """{"restart_pending":true,"postgres_version":"16.5","schedule":"2099-01-01T10:00:00+00:00","timeout":"30"}""",
        "--timeout",
        "30",
        "--scheduled",
        "2099-01-01T10:00Z",
        "--pending",
        "--pg-version",
        "16.5"
    )]
    public async Task SendsOptionsInRequest(string expectedBody, params string[] arguments)
    {
        await using var member = new FakeMemberApi((202, ""));
        await new InProcessCtl(SampleClusters.ThreeMembers(member.Url)).RunAsync([
            "restart",
            "batman",
            "n1",
            "--force",
            .. arguments,
        ]);
        Assert.Equal([$"POST /restart {expectedBody}"], member.Requests);
    }

    [Theory]
    [InlineData("y\n", "Are you sure you want to schedule restart of members n1 at 2099-01-01 10:00:00+00:00? [y/N]: ")]
    [InlineData(
        "y\n",
        "The nodes needing a restart will be identified at the scheduled time, "
            + "and might be different from the ones showing pending restart right now. Is this fine? [y/N]: ",
        "--pending"
    )]
    public async Task UsesDifferentPrompt_WhenScheduled(string input, string question, params string[] arguments)
    {
        await using var member = new FakeMemberApi((202, ""));
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(member.Url)) { Input = input }.RunAsync([
            "restart",
            "batman",
            "n1",
            "--scheduled",
            "2099-01-01T10:00Z",
            "--pg-version",
            "16.5",
            .. arguments,
        ]);
        Assert.EndsWith($"+\n{question}Success: restart scheduled on member n1\n", result.Out, Ordinal);
    }

    [Theory]
    [InlineData("\nn\n", "Aborted restart")]
    [InlineData("\n\n", "Aborted restart")]
    [InlineData("2099-01-01T10:00Z\nn\n", "Aborted scheduled restart")]
    [InlineData(
        "soon\n",
        "Unable to parse scheduled timestamp (soon). It should be in an unambiguous format (e.g. ISO 8601)"
    )]
    [InlineData("\ny\nnew\n", "Invalid PostgreSQL version: new")]
    public async Task Fails_WhenInputIsInvalidOrDeclined(string input, string error)
    {
        await using var member = new FakeMemberApi();
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(member.Url)) { Input = input }.RunAsync(
            "restart",
            "batman"
        );
        Assert.Equal((1, $"Error: {error}\n"), (result.ExitCode, result.Error));
        Assert.Empty(member.Requests);
    }

    [Theory]
    [InlineData("")]
    [InlineData("\n")]
    [InlineData("\ny\n")]
    public async Task Aborts_WhenInputEnds(string input)
    {
        await using var member = new FakeMemberApi();
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(member.Url)) { Input = input }.RunAsync(
            "restart",
            "batman"
        );
        Assert.Equal((1, "Aborted!\n"), (result.ExitCode, result.Error));
        Assert.EndsWith("]: ", result.Out, Ordinal);
        Assert.Empty(member.Requests);
    }

    [Theory]
    [InlineData("16", "Invalid PostgreSQL version format: X.Y or X.Y.Z is accepted: 16")]
    [InlineData("9.6", "Invalid PostgreSQL version format: X.Y or X.Y.Z is accepted: 9.6")]
    [InlineData("16.1.2.3", "Invalid PostgreSQL version format: X.Y or X.Y.Z is accepted: 16.1.2.3")]
    [InlineData("16beta1", "Invalid PostgreSQL version: 16beta1")]
    [InlineData("16.-1", "Invalid PostgreSQL version: 16.-1")]
    [InlineData("16.", "Invalid PostgreSQL version: 16.")]
    public async Task RejectsInvalidVersion(string version, string error)
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync(
            "restart",
            "batman",
            "--force",
            "--pg-version",
            version
        );
        Assert.Equal((1, $"Error: {error}\n"), (result.ExitCode, result.Error));
    }

    [Theory]
    [InlineData("No 'replica' among provided members", "n0", "-r", "replica")]
    [InlineData("No 'any' among provided members", "n9")]
    [InlineData("Can't schedule restart in the paused state", "--scheduled", "2099-01-01T00:00Z")]
    [InlineData(
        "Unable to parse scheduled timestamp (soon). It should be in an unambiguous format (e.g. ISO 8601)",
        "--scheduled",
        "soon"
    )]
    public async Task Fails_WhenSelectionOrScheduleIsInvalid(string error, params string[] arguments)
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["config"] = """{"pause":true}""";
        var result = await new InProcessCtl(cluster) { ProgramName = "patronictl" }.RunAsync([
            "restart",
            "batman",
            "--force",
            .. arguments,
        ]);
        Assert.Equal((1, $"Error: {error}\n"), (result.ExitCode, result.Error));
    }

    [Fact]
    public async Task Fails_WhenClusterHasNoMembers()
    {
        var result = await new InProcessCtl() { ProgramName = "patronictl" }.RunAsync("restart", "nowhere", "--force");
        Assert.Equal(
            (1, "", "Error: nowhere cluster doesn't have any members\n"),
            (result.ExitCode, result.Out, result.Error)
        );
    }

    [Fact]
    public async Task RestartsOnlyPendingMembers_WithPendingOption()
    {
        await using var pending = new FakeMemberApi((200, ""));
        await using var other = new FakeMemberApi();
        var cluster = SampleClusters.ThreeMembers(other.Url);
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.2",
            pending.Url,
            extraFields: ",\"pending_restart\":true"
        );
        var result = await new InProcessCtl(cluster) { Input = "now\ny\n\n" }.RunAsync(
            "restart",
            "batman",
            "--pending"
        );
        Assert.Contains("Are you sure you want to restart members n1? [y/N]: ", result.Out, Ordinal);
        Assert.Equal(["""POST /restart {"restart_pending":true}"""], pending.Requests);
        Assert.Empty(other.Requests);
    }

    [Fact]
    public async Task DoesNothing_WhenNoRestartIsPending()
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync(
            "restart",
            "batman",
            "--pending",
            "--scheduled",
            "now"
        );
        Assert.Equal(0, result.ExitCode);
        Assert.EndsWith("+\n", result.Out, Ordinal);
        Assert.EndsWith(
            " - WARNING - None of the selected members has a pending restart: nothing to do\n",
            result.Error,
            Ordinal
        );
    }

    [Fact]
    public async Task RestartsOneMember_WithAnyOption()
    {
        await using var member = new FakeMemberApi((200, ""), (200, ""));
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(member.Url)).RunAsync(
            "restart",
            "batman",
            "--any",
            "--force",
            "-r",
            "replica"
        );
        Assert.Single(member.Requests);
        Assert.Matches("Success: restart on member n[12]\n$", result.Out);
    }

    [Theory]
    [InlineData("--force", "DELETE /restart", """POST /restart {"schedule":"2099-01-01T10:00:00+00:00"}""")]
    [InlineData("--pg-version=", """POST /restart {"schedule":"2099-01-01T10:00:00+00:00"}""")]
    public async Task ReplacesScheduledRestart_OnlyWhenForced(string option, params string[] expectedRequests)
    {
        await using var member = new FakeMemberApi([.. expectedRequests.Select(_ => (202, ""))]);
        var cluster = SampleClusters.ThreeMembers(member.Url);
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.2",
            member.Url,
            extraFields: ""","scheduled_restart":{"schedule":"2098-01-01T00:00:00+00:00"}"""
        );
        var result = await new InProcessCtl(cluster) { Input = "y\n" }.RunAsync(
            "restart",
            "batman",
            "n1",
            "--scheduled",
            "2099-01-01T10:00Z",
            option
        );
        Assert.Equal(expectedRequests, member.Requests);
        Assert.EndsWith("Success: restart scheduled on member n1\n", result.Out, Ordinal);
        Assert.DoesNotContain("flush", result.Out, Ordinal);
    }

    [Fact]
    public async Task ReportsFailureToCancelScheduledRestart()
    {
        await using var member = new FakeMemberApi((404, "no restarts are scheduled"), (202, ""));
        var cluster = SampleClusters.ThreeMembers(member.Url);
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.2",
            member.Url,
            extraFields: ""","scheduled_restart":{"schedule":"2098-01-01T00:00:00+00:00"}"""
        );
        var result = await new InProcessCtl(cluster).RunAsync(
            "restart",
            "batman",
            "n1",
            "--scheduled",
            "2099-01-01T10:00Z",
            "--force"
        );
        Assert.EndsWith(
            "Failed: flush scheduled restart for member n1, status code=404, (no restarts are scheduled)\nSuccess: restart scheduled on member n1\n",
            result.Out,
            Ordinal
        );
    }

    [Fact]
    public async Task LeavesTheLeaderAlone_WhenAReplicaFails()
    {
        await using var member = new FakeMemberApi((503, "restart failed"));
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(member.Url)).RunAsync(
            "restart",
            "batman",
            "--force"
        );
        Assert.Single(member.Requests);
        Assert.Equal((1, "Error: Stopped before n2, n0. See haagentctl doctor.\n"), (result.ExitCode, result.Error));
    }
}
