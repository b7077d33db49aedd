using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Editing;

public class MaskedConfigTests
{
    private const string Stored = """{"ttl":30,"postgresql":{"before_stop":"notify hunter2"}}""";

    [Theory]
    [InlineData("postgresql.before_stop=<masked>", 0)]
    [InlineData("postgresql.pre_promote=<masked>", 1)]
    public async Task EditConfigNeverStoresTheMask(string assignment, int code)
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["config"] = Stored;
        var result = await new InProcessCtl(cluster).RunAsync("edit-config", "batman", "--force", "-s", assignment);
        Assert.Equal((code, Stored), (result.ExitCode, cluster["config"]));
    }
}
