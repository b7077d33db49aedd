using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class FlushRestartTests
{
    private const string ScheduledRestartField = ""","scheduled_restart":{"schedule":"2098-01-01T00:00:00+00:00"}""";

    [Fact]
    public async Task ContactsOnlyMembersWithScheduledRestart()
    {
        await using var member = new FakeMemberApi((200, "scheduled restart deleted"));
        var cluster = SampleClusters.ThreeMembers(member.Url);
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.2",
            member.Url,
            extraFields: ScheduledRestartField
        );
        var result = await new InProcessCtl(cluster) { Input = "y\n" }.RunAsync(
            "flush",
            "batman",
            "n0",
            "n1",
            "restart"
        );
        Assert.EndsWith(
            "+\nAre you sure you want to flush members n0, n1? [y/N]: "
                + "No scheduled restart for member n0\nSuccess: flush scheduled restart for member n1\n",
            result.Out,
            Ordinal
        );
        Assert.Equal((0, ""), (result.ExitCode, result.Error));
        Assert.Equal(["DELETE /restart"], member.Requests);
    }

    [Theory]
    [InlineData(404, "no restarts are scheduled")]
    [InlineData(401, "no auth header received")]
    [InlineData(501, "Unsupported method ('DELETE')")]
    public async Task PrintsRefusalAndExitsWithZero_AsPatronictl(int code, string body)
    {
        await using var member = new FakeMemberApi((code, body));
        var cluster = SampleClusters.ThreeMembers(member.Url);
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.2",
            member.Url,
            extraFields: ScheduledRestartField
        );
        var result = await new InProcessCtl(cluster) { ProgramName = "patronictl" }.RunAsync(
            "flush",
            "batman",
            "restart",
            "-r",
            "replica",
            "--force"
        );
        Assert.EndsWith(
            $"+\nFailed: flush scheduled restart for member n1, status code={code}, ({body})\nNo scheduled restart for member n2\n",
            result.Out,
            Ordinal
        );
        Assert.Equal((0, ""), (result.ExitCode, result.Error));
    }

    [Theory]
    [InlineData("Aborted flush", "batman", "restart")]
    [InlineData("No 'any' among provided members", "batman", "n9", "restart")]
    [InlineData("nowhere cluster doesn't have any members", "nowhere", "restart")]
    public async Task Fails_WhenDeclinedOrNoMemberMatches(string error, params string[] arguments)
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers())
        {
            ProgramName = "patronictl",
            Input = "\n",
        }.RunAsync(["flush", .. arguments]);
        Assert.Equal((1, $"Error: {error}\n"), (result.ExitCode, result.Error));
    }

    [Fact]
    public async Task ReportsUnreachableMembers()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.2",
            FakeMemberApi.UnreachableUrl,
            extraFields: ScheduledRestartField
        );
        var result = await new InProcessCtl(cluster).RunAsync("flush", "batman", "restart", "--force");
        Assert.Equal(
            (1, "Error: Could not reach n1. Check that the agents are running, and check the ctl settings.\n"),
            (result.ExitCode, result.Error)
        );
    }
}
