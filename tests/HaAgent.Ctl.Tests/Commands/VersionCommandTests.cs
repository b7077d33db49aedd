using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class VersionCommandTests
{
    [Theory]
    [InlineData("haagentctl", "haagentctl version 0.0.0\n")]
    [InlineData("patronictl", "patronictl version 4.1.4\n")]
    public async Task Depends_on_the_name_of_the_call_and_needs_no_configuration(string program, string printed)
    {
        var result = await new Call { Program = program, Configuration = "not json" }.RunAsync("version");
        Assert.Equal((0, printed), (result.Code, result.Out));
    }

    [Fact]
    public async Task Of_members_is_asked_from_each()
    {
        await using var member = new RestMember(
            (200, """{"server_version":160004,"patroni":{"version":"4.1.4"}}"""),
            (503, """{"server_version":90624,"patroni":{"version":"2.0.0"}}""")
        );
        var cluster = Given.Three(member.Url);
        cluster["members/n2"] = Given.Replica("10.0.0.3", RestMember.Nobody);
        cluster["members/n3"] = """{"state":"stopped"}""";
        var result = await new Call(cluster).RunAsync("version", "batman");
        Assert.StartsWith(
            "haagentctl version 0.0.0\n\nn0: Patroni 4.1.4 PostgreSQL 16.4\nn1: Patroni 2.0.0 PostgreSQL 9.6.24\nn2: failed to get version: ",
            result.Out,
            Ordinal
        );
        Assert.Equal((0, 6), (result.Code, result.Out.Split('\n').Length));
        Assert.Equal(["GET /patroni", "GET /patroni"], member.Asked);
    }

    [Fact]
    public async Task Of_single_members_can_be_asked_for()
    {
        await using var member = new RestMember((200, """{"patroni":{"version":"4.1.4"}}"""), (200, "hello"));
        var cluster = Given.Three(member.Url);
        var one = await new Call(cluster).RunAsync("version", "batman", "n1");
        Assert.EndsWith("\n\nn1: Patroni 4.1.4\n", one.Out, Ordinal);
        var odd = await new Call(cluster).RunAsync("version", "batman", "n2");
        Assert.EndsWith("\nn2: failed to get version: not a status document: hello\n", odd.Out, Ordinal);
    }
}
