using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.CommandLine;

public class CitusRejectionTests
{
    [Fact]
    public async Task Is_refused_by_group()
    {
        var result = await new Call(Given.Three()).RunAsync("list", "batman", "--group", "0");
        Assert.Equal(
            (1, "Error: Citus clusters are not supported in this version: omit --group.\n"),
            (result.Code, result.Error)
        );
    }

    [Fact]
    public async Task Is_refused_by_configuration()
    {
        var result = await new Call(Given.Three())
        {
            Configuration = """{"citus":{"group":0,"database":"c"}}""",
        }.RunAsync("list", "batman");
        Assert.StartsWith(
            "Error: Citus clusters are not supported in this version: remove the citus section",
            result.Error,
            Ordinal
        );
        Assert.Equal(1, result.Code);
    }
}
