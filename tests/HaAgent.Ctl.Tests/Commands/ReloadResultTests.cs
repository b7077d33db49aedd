using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class ReloadResultTests
{
    [Fact]
    public async Task Fails_WhenTheMemberHasNoResultYet()
    {
        await using var leader = new FakeMemberApi((504, ""));
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", leader.Url, ""","haagent":{}""");

        var result = await new InProcessCtl(cluster).RunAsync("reload", "batman", "n0", "--force");

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("The result of the reload on member n0 is not known", result.Out, Ordinal);
    }
}
