using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests;

public class InvalidInputTests
{
    private const string LastSecond = "9999-12-31T23:59:59+00:00";

    [Theory]
    [InlineData("switchover")]
    [InlineData("restart")]
    public async Task RefusesSchedule_WhenOutOfRange(string command)
    {
        var cluster = Given.Three(RestMember.Nobody);

        var outcome = await new Call(cluster).RunAsync(command, "batman", "--scheduled", LastSecond, "--force");

        Assert.Equal(
            (1, $"Error: The scheduled timestamp ({LastSecond}) is out of range: give a time from 1970 to 2199\n"),
            (outcome.Code, outcome.Error)
        );
        Assert.Equal(0, cluster.Writes);
    }

    [Theory]
    [InlineData("pretty", " Unreadable DCS record members/n1: state holds an unpaired surrogate\n")]
    [InlineData("json", "\"Unreadable records\": \"members/n1\"")]
    public async Task ListReportsUnreadableRecord(string format, string expected)
    {
        var cluster = Given.Three();
        cluster["members/n1"] = """{"state":"\ud800"}""";

        var outcome = await new Call(cluster).RunAsync("list", "batman", "-f", format);

        Assert.Equal(0, outcome.Code);
        Assert.Contains(expected, outcome.Out);
    }

    [Fact]
    public async Task FlushRemovesUnreadableRequest()
    {
        var cluster = Given.Three(RestMember.Nobody);
        cluster["failover"] = $$"""{"leader":"n0","scheduled_at":"{{LastSecond}}"}""";

        var outcome = await new Call(cluster).RunAsync("flush", "batman", "switchover");

        Assert.Equal(("Success: unreadable switchover request deleted\n", "{}"), (outcome.Out, cluster["failover"]));
    }

    [Fact]
    public async Task EscapesControlCharacters_InTheAnswerOfAMember()
    {
        await using var member = new RestMember((503, "\u001b[2J"));

        var outcome = await new Call(Given.Three(member.Url)).RunAsync("restart", "batman", "n1", "--force");

        Assert.Contains(@"(\u001b[2J)", outcome.Out);
    }
}
