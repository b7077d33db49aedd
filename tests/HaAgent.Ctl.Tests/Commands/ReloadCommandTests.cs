using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class ReloadCommandTests
{
    [Fact]
    public async Task Asks_each_member_after_a_confirmation()
    {
        await using var member = new RestMember((202, "reload scheduled"), (200, ""), (503, "no"));
        var result = await new Call(Given.Three(member.Url)) { Input = "y\n" }.RunAsync("reload", "batman");
        Assert.StartsWith("+ Cluster: batman ", result.Out, Ordinal);
        Assert.EndsWith(
            "Are you sure you want to reload members n0, n1, n2? [y/N]: "
                + "Reload request received for member n0 and will be processed within 10 seconds\n"
                + "No changes to apply on member n1\n"
                + "Failed: reload for member n2, status code=503, (no)\n",
            result.Out,
            Ordinal
        );
        Assert.Equal((0, ""), (result.Code, result.Error));
        Assert.Equal(["POST /reload", "POST /reload", "POST /reload"], member.Asked);
    }

    [Fact]
    public async Task Goes_on_to_the_others_when_a_member_cannot_be_reached()
    {
        await using var member = new RestMember((202, ""));
        var cluster = Given.Three(member.Url);
        cluster["members/n0"] = Given.Primary("10.0.0.1", RestMember.Nobody);
        var result = await new Call(cluster).RunAsync("reload", "batman", "n0", "n1", "gone", "--force");
        Assert.Contains("Failed: reload for member n0, ", result.Out, Ordinal);
        Assert.Contains("Reload request received for member n1 ", result.Out, Ordinal);
        Assert.Equal(
            (1, "Error: Could not reach n0: check that the agents are running, and check the ctl settings.\n"),
            (result.Code, result.Error)
        );
    }

    [Fact]
    public async Task Needs_members()
    {
        var result = await new Call().RunAsync("reload", "nowhere");
        Assert.Equal(
            (1, "", "Error: nowhere cluster doesn't have any members\n"),
            (result.Code, result.Out, result.Error)
        );
    }

    [Fact]
    public async Task Needs_members_with_the_role()
    {
        var result = await new Call(Given.Three()).RunAsync("reload", "batman", "n0", "-r", "replica", "--force");
        Assert.Equal((1, "Error: No 'replica' among provided members\n"), (result.Code, result.Error));
    }

    [Fact]
    public async Task Can_be_declined()
    {
        var result = await new Call(Given.Three()) { Input = "\n" }.RunAsync("reload", "batman", "n1");
        Assert.EndsWith("Are you sure you want to reload members n1? [y/N]: ", result.Out, Ordinal);
        Assert.Equal((1, "Error: Aborted reload\n"), (result.Code, result.Error));
    }
}
