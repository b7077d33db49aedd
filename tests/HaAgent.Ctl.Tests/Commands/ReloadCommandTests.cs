using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class ReloadCommandTests
{
    [Fact]
    public async Task ReloadsEachMember_AfterConfirmation()
    {
        await using var member = new FakeMemberApi((202, "reload scheduled"), (200, ""), (503, "no"));
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(member.Url)) { Input = "y\n" }.RunAsync(
            "reload",
            "batman"
        );
        Assert.StartsWith("+ Cluster: batman ", result.Out, Ordinal);
        Assert.EndsWith(
            "Are you sure you want to reload members n0, n1, n2? [y/N]: "
                + "Reload request received for member n0 and will be processed within 10 seconds\n"
                + "No changes to apply on member n1\n"
                + "Failed: reload for member n2, status code=503, (no)\n",
            result.Out,
            Ordinal
        );
        Assert.Equal((1, ""), (result.ExitCode, result.Error));
        Assert.Equal(["POST /reload", "POST /reload", "POST /reload"], member.Requests);
    }

    [Fact]
    public async Task Continues_WhenMemberIsUnreachable()
    {
        await using var member = new FakeMemberApi((202, ""));
        var cluster = SampleClusters.ThreeMembers(member.Url);
        cluster["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", FakeMemberApi.UnreachableUrl);
        var result = await new InProcessCtl(cluster) { ProgramName = "patronictl" }.RunAsync(
            "reload",
            "batman",
            "n0",
            "n1",
            "gone",
            "--force"
        );
        Assert.Contains("Failed: reload for member n0, ", result.Out, Ordinal);
        Assert.Contains("Reload request received for member n1 ", result.Out, Ordinal);
        Assert.Equal(
            (1, "Error: Could not reach n0. Check that the agents are running, and check the ctl settings.\n"),
            (result.ExitCode, result.Error)
        );
    }

    [Fact]
    public async Task Fails_WhenClusterHasNoMembers()
    {
        var result = await new InProcessCtl() { ProgramName = "patronictl" }.RunAsync("reload", "nowhere");
        Assert.Equal(
            (1, "", "Error: nowhere cluster doesn't have any members\n"),
            (result.ExitCode, result.Out, result.Error)
        );
    }

    [Fact]
    public async Task Fails_WhenNoMemberHasRole()
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync(
            "reload",
            "batman",
            "n0",
            "-r",
            "replica",
            "--force"
        );
        Assert.Equal((1, "Error: No 'replica' among provided members\n"), (result.ExitCode, result.Error));
    }

    [Fact]
    public async Task Aborts_WhenDeclined()
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()) { Input = "\n" }.RunAsync(
            "reload",
            "batman",
            "n1"
        );
        Assert.EndsWith("Are you sure you want to reload members n1? [y/N]: ", result.Out, Ordinal);
        Assert.Equal((1, "Error: Aborted reload\n"), (result.ExitCode, result.Error));
    }
}
