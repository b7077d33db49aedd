using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class FlushSwitchoverTests
{
    private const string Request = """{"leader":"n0","member":"n1","scheduled_at":"2098-01-01T00:00:00+00:00"}""";

    [Theory]
    [InlineData(null)]
    [InlineData("{}")]
    [InlineData("""{"leader":"n0"}""")] // an immediate switchover is not a scheduled one
    public async Task Does_nothing_where_none_is_scheduled(string? stored)
    {
        var cluster = Given.Three();
        cluster["failover"] = stored;
        var result = await new Call(cluster).RunAsync("flush", "batman", "switchover");
        Assert.Equal((0, "No pending scheduled switchover\n", ""), (result.Code, result.Out, result.Error));
    }

    [Theory]
    [InlineData(200, "scheduled switchover deleted", "Success: scheduled switchover deleted\n")]
    [InlineData(404, "no switchover is scheduled", "Failed: no switchover is scheduled\n")]
    public async Task Asks_the_leader_and_nothing_else(int code, string body, string printed)
    {
        await using var leader = new RestMember((code, body));
        await using var other = new RestMember();
        var cluster = Given.Three(other.Url);
        cluster["failover"] = Request;
        cluster["leader"] = "n2";
        cluster["members/n2"] = Given.Replica("10.0.0.3", leader.Url);
        var result = await new Call(cluster).RunAsync("flush", "batman", "switchover");
        Assert.Equal((0, printed, ""), (result.Code, result.Out, result.Error));
        Assert.Equal(["DELETE /switchover"], leader.Asked);
        Assert.Empty(other.Asked);
        Assert.Equal(Request, cluster["failover"]);
    }

    [Fact]
    public async Task Goes_on_to_the_next_member_after_a_refusal()
    {
        await using var member = new RestMember((409, "conflict"), (200, ""));
        var cluster = Given.Three(member.Url);
        cluster["failover"] = Request;
        var result = await new Call(cluster).RunAsync("flush", "batman", "switchover");
        Assert.Equal(
            (0, "Failed: member=n0, status_code=409, (conflict)\nSuccess: scheduled switchover deleted\n"),
            (result.Code, result.Out)
        );
        Assert.Equal(2, member.Asked.Count);
    }

    [Fact]
    public async Task Clears_the_key_when_nobody_can_be_asked()
    {
        await using var member = new RestMember((503, "no"));
        var cluster = Given.Three(RestMember.Nobody);
        cluster["members/n2"] = Given.Replica("10.0.0.3", member.Url);
        cluster["failover"] = Request;
        var result = await new Call(cluster).RunAsync("flush", "batman", "switchover");
        Assert.Equal(
            (
                0,
                "Failed: member=n2, status_code=503, (no)\n2023-09-13 17:30:15.12345 Could not find any accessible member of cluster batman\n"
            ),
            (result.Code, result.Out)
        );
        Assert.Contains(" - WARNING - Member n0 is not accessible: ", result.Error, Ordinal);
        Assert.Equal("{}", cluster["failover"]);
    }

    [Fact]
    public async Task Leaves_a_request_alone_that_came_meanwhile()
    {
        var cluster = Given.Three(RestMember.Nobody);
        cluster["failover"] = Request;
        cluster.BeforeWrite = stored => stored["failover"] = """{"leader":"n0"}""";
        var result = await new Call(cluster).RunAsync("flush", "batman", "switchover");
        Assert.Equal(1, result.Code);
        Assert.EndsWith(
            "Error: The DCS did not confirm that the switchover was canceled: see the list command, then try again.\n",
            result.Error,
            Ordinal
        );
        Assert.Equal("""{"leader":"n0"}""", cluster["failover"]);
    }
}
