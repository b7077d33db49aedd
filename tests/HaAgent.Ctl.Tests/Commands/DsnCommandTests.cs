using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class DsnCommandTests
{
    [Theory]
    [InlineData("host=10.0.0.1 port=5432\n")]
    [InlineData("host=10.0.0.1 port=5432\n", "-r", "primary")]
    [InlineData("host=10.0.0.2 port=5432\n", "-r", "replica")]
    [InlineData("host=10.0.0.2 port=5432\n", "--role=standby")]
    [InlineData("host=10.0.0.1 port=5432\n", "-r", "any")]
    [InlineData("host=10.0.0.3 port=5432\n", "-m", "n2")]
    public async Task PrintsAddressOfSelectedMember(string expectedOutput, params string[] arguments)
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync(["dsn", "batman", .. arguments]);
        Assert.Equal((0, expectedOutput, ""), (result.ExitCode, result.Out, result.Error));
    }

    [Theory]
    [InlineData("--role and --member are mutually exclusive options", "-r", "any", "-m", "n0")]
    [InlineData("Can not find a suitable member", "-m", "n9")]
    [InlineData("Can not find a suitable member", "-r", "standby-leader")]
    public async Task Fails_WhenSelectionIsInvalid(string error, params string[] arguments)
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync(["dsn", "batman", .. arguments]);
        Assert.Equal((1, "", $"Error: {error}\n"), (result.ExitCode, result.Out, result.Error));
    }

    [Fact]
    public async Task PrintsIpv6AddressWithoutBrackets()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n0"] = SampleClusters.PrimaryMemberJson("[fd00::1]");
        var result = await new InProcessCtl(cluster).RunAsync("dsn", "batman");
        Assert.Equal("host=fd00::1 port=5432\n", result.Out);
    }
}
