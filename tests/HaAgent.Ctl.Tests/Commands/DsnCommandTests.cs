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
    public async Task Is_the_address_of_a_member(string printed, params string[] words)
    {
        var result = await new Call(Given.Three()).RunAsync(["dsn", "batman", .. words]);
        Assert.Equal((0, printed, ""), (result.Code, result.Out, result.Error));
    }

    [Theory]
    [InlineData("--role and --member are mutually exclusive options", "-r", "any", "-m", "n0")]
    [InlineData("Can not find a suitable member", "-m", "n9")]
    [InlineData("Can not find a suitable member", "-r", "standby-leader")]
    public async Task Is_refused_in_one_sentence(string error, params string[] words)
    {
        var result = await new Call(Given.Three()).RunAsync(["dsn", "batman", .. words]);
        Assert.Equal((1, "", $"Error: {error}\n"), (result.Code, result.Out, result.Error));
    }

    [Fact]
    public async Task Shows_an_ipv6_address_without_brackets()
    {
        var cluster = Given.Three();
        cluster["members/n0"] = Given.Primary("[fd00::1]");
        var result = await new Call(cluster).RunAsync("dsn", "batman");
        Assert.Equal("host=fd00::1 port=5432\n", result.Out);
    }
}
