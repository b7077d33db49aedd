using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests;

public class InvalidConfigTests
{
    private const string HaAgentField = ""","haagent":{}""";

    [Theory]
    [InlineData("ttl=99999999", "ttl = '99999999': must be a whole number of seconds from 5 to 86400.")]
    [InlineData("postgresql.parameters=[a]", "postgresql.parameters = '(a list)': must be a mapping")]
    [InlineData("postgresql.parameters.max_connections=0", "max_connections = '0': must be a whole number from 25")]
    [InlineData("retry_timeout=.nan", "retry_timeout = '.nan': must be")]
    public async Task WritesNothing_WhenTheChangeIsInvalid(string pair, string message)
    {
        var cluster = Given.Three();
        var result = await new Call(cluster).RunAsync("edit-config", "batman", "--force", "-s", pair);
        Assert.Equal((1, 0), (result.Code, cluster.Writes));
        Assert.Contains(message, result.Error, Ordinal);
    }

    [Fact]
    public async Task Warns_WhenAnotherSettingIsInvalid()
    {
        var cluster = Given.Three();
        cluster["config"] = """{"ttl":1e999,"loop_wait":"x","a":"\ud800"}""";
        var result = await new Call(cluster).RunAsync("edit-config", "batman", "--force", "-s", "loop_wait=5");
        Assert.Equal((0, 1), (result.Code, cluster.Writes));
        Assert.Contains("still has an invalid setting: ttl = '1e999'", result.Error, Ordinal);
    }

    [Theory]
    [InlineData(200, 0, "")]
    [InlineData(422, 1, "Error: The configuration was not changed:\nverdict\n")]
    public async Task AsksTheNextMember_WhenTheLeaderCannotCheckParameters(int verdict, int code, string error)
    {
        await using var leader = new RestMember((503, ""));
        await using var replica = new RestMember((verdict, "verdict"));
        var cluster = Given.Three();
        cluster["config"] = """{"postgresql":{"parameters":{"archive_command":"secret"}}}""";
        cluster["members/n0"] = Given.Primary("10.0.0.1", leader.Url, HaAgentField);
        cluster["members/n2"] = Given.Replica("10.0.0.3", replica.Url, more: HaAgentField);

        var result = await new Call(cluster).RunAsync("edit-config", "batman", "--force", "-p", "work_mem=x");

        Assert.Equal((code, error, 1 - code), (result.Code, result.Error, cluster.Writes));
        Assert.Equal(["""POST /check-config {"postgresql":{"parameters":{"work_mem":"x"}}}"""], leader.Asked);
    }

    [Fact]
    public async Task WritesNothing_WhenTheLeaderForbidsACommand()
    {
        await using var leader = new RestMember((422, "forbidden"));
        var cluster = Given.Three();
        cluster["members/n0"] = Given.Primary("10.0.0.1", leader.Url, HaAgentField);

        var result = await new Call(cluster).RunAsync(
            "edit-config",
            "--force",
            "-s",
            "postgresql.before_stop=x",
            "batman"
        );

        Assert.Equal((1, 0), (result.Code, cluster.Writes));
        Assert.Equal(["""POST /check-config {"postgresql":{"before_stop":"x"}}"""], leader.Asked);
    }

    [Fact]
    public async Task ListsInvalidSettings_FromTheDocumentAndFromMembers()
    {
        var cluster = Given.Three();
        cluster["config"] = """{"pause":"maybe"}""";
        cluster["members/n0"] = Given.Primary("h", more: ""","pause":true,"haagent":{"invalid_settings":["a"]}""");

        var result = await new Call(cluster).RunAsync("list", "batman");

        Assert.Matches(
            " Maintenance mode: on\n Invalid setting: pause = 'maybe'.*\n Invalid setting: a\n$",
            result.Out
        );
    }

    [Theory]
    [InlineData("pause")]
    [InlineData("resume")]
    public async Task SwitchesMaintenanceMode_WhenPauseIsInvalid(string command)
    {
        await using var member = new RestMember((200, "{}"));
        var cluster = Given.Three(member.Url);
        cluster["config"] = """{"pause":"maybe"}""";
        Assert.Equal(0, (await new Call(cluster).RunAsync(command, "batman")).Code);
        Assert.Single(member.Asked);
    }
}
