using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.CommandLine;

public class CitusRejectionTests
{
    [Fact]
    public async Task RejectsGroupOption()
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync("list", "batman", "--group", "0");
        Assert.Equal(
            (1, "Error: Citus clusters are not supported in this version. Omit --group.\n"),
            (result.ExitCode, result.Error)
        );
    }

    [Fact]
    public async Task RejectsCitusSection()
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers())
        {
            Configuration = """{"citus":{"group":0,"database":"c"}}""",
        }.RunAsync("list", "batman");
        Assert.StartsWith(
            "Error: Citus clusters are not supported in this version. Remove the citus section",
            result.Error,
            Ordinal
        );
        Assert.Equal(1, result.ExitCode);
    }
}
