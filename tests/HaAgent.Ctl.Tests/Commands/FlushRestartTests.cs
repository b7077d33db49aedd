using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class FlushRestartTests
{
    private const string Scheduled = ""","scheduled_restart":{"schedule":"2098-01-01T00:00:00+00:00"}""";

    [Fact]
    public async Task Asks_those_members_that_have_one()
    {
        await using var member = new RestMember((200, "scheduled restart deleted"));
        var cluster = Given.Three(member.Url);
        cluster["members/n1"] = Given.Replica("10.0.0.2", member.Url, more: Scheduled);
        var result = await new Call(cluster) { Input = "y\n" }.RunAsync("flush", "batman", "n0", "n1", "restart");
        Assert.EndsWith(
            "+\nAre you sure you want to flush members n0, n1? [y/N]: "
                + "No scheduled restart for member n0\nSuccess: flush scheduled restart for member n1\n",
            result.Out,
            Ordinal
        );
        Assert.Equal((0, ""), (result.Code, result.Error));
        Assert.Equal(["DELETE /restart"], member.Asked);
    }

    [Theory]
    [InlineData(404, "no restarts are scheduled")]
    [InlineData(401, "no auth header received")]
    [InlineData(501, "Unsupported method ('DELETE')")]
    public async Task Tells_of_a_refusal_and_ends_with_0(int code, string body)
    {
        await using var member = new RestMember((code, body));
        var cluster = Given.Three(member.Url);
        cluster["members/n1"] = Given.Replica("10.0.0.2", member.Url, more: Scheduled);
        var result = await new Call(cluster).RunAsync("flush", "batman", "restart", "-r", "replica", "--force");
        Assert.EndsWith(
            $"+\nFailed: flush scheduled restart for member n1, status code={code}, ({body})\nNo scheduled restart for member n2\n",
            result.Out,
            Ordinal
        );
        Assert.Equal((0, ""), (result.Code, result.Error));
    }

    [Theory]
    [InlineData("Aborted flush", "batman", "restart")]
    [InlineData("No 'any' among provided members", "batman", "n9", "restart")]
    [InlineData("nowhere cluster doesn't have any members", "nowhere", "restart")]
    public async Task Is_refused_in_one_sentence(string error, params string[] words)
    {
        var result = await new Call(Given.Three()) { Input = "\n" }.RunAsync(["flush", .. words]);
        Assert.Equal((1, $"Error: {error}\n"), (result.Code, result.Error));
    }

    [Fact]
    public async Task Says_which_members_could_not_be_reached()
    {
        var cluster = Given.Three();
        cluster["members/n1"] = Given.Replica("10.0.0.2", RestMember.Nobody, more: Scheduled);
        var result = await new Call(cluster).RunAsync("flush", "batman", "restart", "--force");
        Assert.Equal(
            (1, "Error: Could not reach n1: check that the agents are running, and check the ctl settings.\n"),
            (result.Code, result.Error)
        );
    }
}
