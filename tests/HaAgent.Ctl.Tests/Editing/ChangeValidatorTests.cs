using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Editing;

public class ChangeValidatorTests
{
    private const string HaAgentField = ""","haagent":{}""";

    [Theory]
    [InlineData("ttl=99999999", "ttl = '99999999': must be a whole number of seconds from 5 to 86400.")]
    [InlineData("postgresql.parameters=[a]", "postgresql.parameters = '(a list)': must be a mapping")]
    [InlineData("postgresql.parameters.max_connections=0", "max_connections = '0': must be a whole number from 25")]
    [InlineData("retry_timeout=.nan", "retry_timeout = '.nan': must be")]
    public async Task WritesNothing_WhenTheChangeIsInvalid(string assignment, string message)
    {
        var cluster = SampleClusters.ThreeMembers();
        var result = await new InProcessCtl(cluster).RunAsync("edit-config", "batman", "--force", "-s", assignment);
        Assert.Equal((1, 0), (result.ExitCode, cluster.Writes));
        Assert.Contains(message, result.Error, Ordinal);
    }

    [Theory]
    [InlineData("haagentctl", "--apply")]
    [InlineData("haagentctl", "--replace")]
    [InlineData("patronictl", "--apply")]
    public async Task RefusesDangerousChange_EvenWithForce(string program, string option)
    {
        (string Yaml, string Message)[] changes =
        [
            ("synchronous_mode_strict: true", "Set synchronous_mode to on or quorum"),
            ("Synchronous_mode: true", "Synchronous_mode: has no effect"),
            ("synchronous_mod: true", "Write it as synchronous_mode at the top level"),
            ("postgresql: {synchronous_mode: true}", "postgresql.synchronous_mode: has no effect"),
            ("postgresql: {parameters: {synchronous_mode: on}}", "parameters.synchronous_mode: has no effect"),
            ("bootstrap: {dcs: {failsafe_mode: true}}", "Write it as failsafe_mode at the top level"),
            ("tags: {nofailover: true}", "Write it as tags.nofailover in the member's configuration file"),
            ("postgresql: {archive_mode: on}", "Write it as postgresql.parameters.archive_mode"),
            ($"x: {new string('y', 1_000_000)}", "bytes, and the limit is 786,432"),
            ($"x: [{string.Join(',', Enumerable.Range(0, 20_000))}]", "values, and the limit is 20,000"),
        ];
        foreach (var (yaml, message) in changes)
        {
            var cluster = SampleClusters.ThreeMembers();
            var ctl = new InProcessCtl(cluster) { ProgramName = program, Input = yaml };

            var result = await ctl.RunAsync("edit-config", "batman", "--force", option, "-");

            Assert.Equal((1, 0), (result.ExitCode, cluster.Writes));
            Assert.Contains(message, result.Error, Ordinal);
        }
    }

    [Theory]
    [InlineData("fast", "ttl=60", true)]
    [InlineData("fast", "failsafe_mode=false", true)]
    [InlineData("fast", "failsafe_mode=true", false)]
    [InlineData("default", "ttl=60", false)]
    [InlineData("default", "failsafe_mode=false", false)]
    public async Task Warns_WhenProfileOverridesChange(string profile, string assignment, bool isOverridden)
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["config"] = $$$"""{"haagent":{"failover_profile":"{{{profile}}}"}}""";
        var result = await new InProcessCtl(cluster).RunAsync("edit-config", "batman", "--force", "-s", assignment);
        Assert.Equal((0, 1), (result.ExitCode, cluster.Writes));
        Assert.Equal(isOverridden, result.Error.Contains("has no effect while the failover profile", Ordinal));
    }

    [Fact]
    public async Task Warns_WhenUnchangedSettingIsInvalid()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["config"] = """{"ttl":1e999,"loop_wait":"x","a":"\ud800"}""";
        var result = await new InProcessCtl(cluster).RunAsync("edit-config", "batman", "--force", "-s", "loop_wait=5");
        Assert.Equal((0, 1), (result.ExitCode, cluster.Writes));
        Assert.Contains("still has an invalid setting: ttl = '1e999'", result.Error, Ordinal);
    }

    [Theory]
    [InlineData(200, 0, "")]
    [InlineData(422, 1, "Error: The configuration was not changed:\nverdict\n")]
    public async Task QueriesNextMember_WhenLeaderCannotCheckParameters(int statusCode, int code, string error)
    {
        await using var leader = new FakeMemberApi((503, ""), (200, ""));
        await using var replica = new FakeMemberApi((statusCode, "verdict"), (200, ""));
        var cluster = SampleClusters.ThreeMembers();
        cluster["config"] = """{"postgresql":{"parameters":{"archive_command":"secret"}}}""";
        cluster["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", leader.Url, HaAgentField);
        cluster["members/n2"] = SampleClusters.ReplicaMemberJson("10.0.0.3", replica.Url, extraFields: HaAgentField);

        var result = await new InProcessCtl(cluster).RunAsync("edit-config", "batman", "--force", "-p", "work_mem=x");

        Assert.Equal((code, error, 1 - code), (result.ExitCode, result.Error, cluster.Writes));
        Assert.Equal("""POST /check-config {"postgresql":{"parameters":{"work_mem":"x"}}}""", leader.Requests[0]);
    }

    [Theory]
    [InlineData(422, "n2: verdict")]
    [InlineData(404, "n2: it could not be checked whether")]
    public async Task Warns_WhenAReplicaMayOverrideTheChange(int statusCode, string warning)
    {
        await using var leader = new FakeMemberApi((200, ""), (200, ""));
        await using var replica = new FakeMemberApi((statusCode, "verdict"));
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", leader.Url, HaAgentField);
        cluster["members/n2"] = SampleClusters.ReplicaMemberJson("10.0.0.3", replica.Url, extraFields: HaAgentField);

        var result = await new InProcessCtl(cluster).RunAsync("edit-config", "batman", "--force", "-p", "work_mem=9MB");

        Assert.Equal((0, 1), (result.ExitCode, cluster.Writes));
        Assert.Contains(warning, result.Error, Ordinal);
    }

    [Fact]
    public async Task WritesNothing_WhenTheLeaderForbidsACommand()
    {
        await using var leader = new FakeMemberApi((422, "forbidden"));
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", leader.Url, HaAgentField);

        var result = await new InProcessCtl(cluster).RunAsync(
            "edit-config",
            "--force",
            "-s",
            "postgresql.before_stop=x",
            "batman"
        );

        Assert.Equal((1, 0), (result.ExitCode, cluster.Writes));
        Assert.Equal(["""POST /check-config {"postgresql":{"before_stop":"x"}}"""], leader.Requests);
    }

    [Fact]
    public async Task ListsInvalidSettings_FromTheDocumentAndFromMembers()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["config"] = """{"pause":"maybe"}""";
        cluster["members/n0"] = SampleClusters.PrimaryMemberJson(
            "h",
            extraFields: ""","pause":true,"haagent":{"invalid_settings":["a"]}"""
        );

        var result = await new InProcessCtl(cluster).RunAsync("list", "batman");

        Assert.Matches(
            " Maintenance mode: on\n Invalid setting: pause = 'maybe'.*\n Invalid setting: a\n$",
            result.Out
        );
    }

    [Theory]
    [InlineData("pause")]
    [InlineData("resume")]
    public async Task SendsPauseOrResumeRequest_WhenPauseSettingIsInvalid(string command)
    {
        await using var member = new FakeMemberApi((200, "{}"));
        var cluster = SampleClusters.ThreeMembers(member.Url);
        cluster["config"] = """{"pause":"maybe"}""";
        Assert.Equal(0, (await new InProcessCtl(cluster).RunAsync(command, "batman")).ExitCode);
        Assert.Single(member.Requests);
    }
}
