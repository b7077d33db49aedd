using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class CtlInvalidInputTests
{
    private const string MaxTimestamp = "9999-12-31T23:59:59+00:00";

    [Theory]
    [InlineData("switchover")]
    [InlineData("restart")]
    public async Task RefusesSchedule_WhenOutOfRange(string command)
    {
        var cluster = SampleClusters.ThreeMembers(FakeMemberApi.UnreachableUrl);

        var outcome = await new InProcessCtl(cluster).RunAsync(
            command,
            "batman",
            "--scheduled",
            MaxTimestamp,
            "--force"
        );

        Assert.Equal(
            (1, $"Error: The scheduled timestamp ({MaxTimestamp}) is out of range. Specify a time from 1970 to 2199\n"),
            (outcome.ExitCode, outcome.Error)
        );
        Assert.Equal(0, cluster.Writes);
    }

    [Theory]
    [InlineData("pretty", " Unreadable DCS record members/n1: state holds an unpaired surrogate\n")]
    [InlineData("json", "\"Unreadable records\": \"members/n1\"")]
    public async Task ListReportsUnreadableRecord(string format, string expected)
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n1"] = """{"state":"\ud800"}""";

        var outcome = await new InProcessCtl(cluster).RunAsync("list", "batman", "-f", format);

        Assert.Equal(0, outcome.ExitCode);
        Assert.Contains(expected, outcome.Out);
    }

    [Fact]
    public async Task FlushRemovesUnreadableRequest()
    {
        var cluster = SampleClusters.ThreeMembers(FakeMemberApi.UnreachableUrl);
        cluster["failover"] = $$"""{"leader":"n0","scheduled_at":"{{MaxTimestamp}}"}""";

        var outcome = await new InProcessCtl(cluster).RunAsync("flush", "batman", "switchover");

        Assert.Equal(("Success: unreadable switchover request deleted\n", "{}"), (outcome.Out, cluster["failover"]));
    }

    [Fact]
    public async Task EscapesControlCharactersInMemberResponse()
    {
        await using var member = new FakeMemberApi((503, "\u001b[2J"));

        var outcome = await new InProcessCtl(SampleClusters.ThreeMembers(member.Url)).RunAsync(
            "restart",
            "batman",
            "n1",
            "--force"
        );

        Assert.Contains(@"(\u001b[2J)", outcome.Out);
    }
}
