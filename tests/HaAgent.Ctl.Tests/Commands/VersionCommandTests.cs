using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class VersionCommandTests
{
    [Theory]
    [InlineData("haagentctl", "haagentctl version 0.0.0\n")]
    [InlineData("patronictl", "patronictl version 4.1.4\n")]
    public async Task PrintsVersionForInvokedNameWithoutConfiguration(string program, string expectedOutput)
    {
        var result = await new InProcessCtl { ProgramName = program, Configuration = "not json" }.RunAsync("version");
        Assert.Equal((0, expectedOutput), (result.ExitCode, result.Out));
    }

    [Fact]
    public async Task QueriesEveryMember()
    {
        await using var member = new FakeMemberApi(
            (200, """{"server_version":160004,"patroni":{"version":"4.1.4"}}"""),
            (503, """{"server_version":90624,"patroni":{"version":"2.0.0"}}""")
        );
        var cluster = SampleClusters.ThreeMembers(member.Url);
        cluster["members/n2"] = SampleClusters.ReplicaMemberJson("10.0.0.3", FakeMemberApi.UnreachableUrl);
        cluster["members/n3"] = """{"state":"stopped"}""";
        var result = await new InProcessCtl(cluster).RunAsync("version", "batman");
        Assert.StartsWith(
            "haagentctl version 0.0.0\n\nn0: Patroni 4.1.4 PostgreSQL 16.4\nn1: Patroni 2.0.0 PostgreSQL 9.6.24\nn2: failed to get version: ",
            result.Out,
            Ordinal
        );
        Assert.Equal((1, 6), (result.ExitCode, result.Out.Split('\n').Length));
        Assert.Equal(["GET /patroni", "GET /patroni"], member.Requests);
    }

    [Fact]
    public async Task AppendsHaAgentVersion_WhenMemberRunsHaAgent()
    {
        await using var member = new FakeMemberApi(
            (200, """{"server_version":160004,"patroni":{"version":"4.1.4"},"haagent":{"version":"1.2.3"}}""")
        );
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(member.Url)).RunAsync(
            "version",
            "batman",
            "n1"
        );
        Assert.EndsWith("\nn1: Patroni 4.1.4 PostgreSQL 16.4 (HaAgent 1.2.3)\n", result.Out, Ordinal);
    }

    [Fact]
    public async Task QueriesOnlyNamedMembers()
    {
        await using var member = new FakeMemberApi((200, """{"patroni":{"version":"4.1.4"}}"""), (200, "hello"));
        var cluster = SampleClusters.ThreeMembers(member.Url);
        var valid = await new InProcessCtl(cluster).RunAsync("version", "batman", "n1");
        Assert.EndsWith("\n\nn1: Patroni 4.1.4\n", valid.Out, Ordinal);
        var invalid = await new InProcessCtl(cluster).RunAsync("version", "batman", "n2");
        Assert.EndsWith("\nn2: failed to get version: not a status document: hello\n", invalid.Out, Ordinal);
    }
}
