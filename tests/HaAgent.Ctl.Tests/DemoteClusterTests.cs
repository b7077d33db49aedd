using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests;

public class DemoteClusterTests
{
    private const string Unprotected = "standby_cluster.host ... set haagent.allow_unauthenticated_commands";

    [Fact]
    public async Task WritesTheDcs_WhenAnUnprotectedApiRefuses()
    {
        await using var leader = new RestMember((403, Unprotected));
        var cluster = Given.Three(leader.Url);
        cluster.BeforeRead(_ => { });
        cluster.BeforeRead(seen => seen["config"] = """{"ttl":40}""");
        cluster.BeforeRead(seen =>
            seen["members/n0"] = Given.Primary("10.0.0.1").Replace("\"primary\"", "\"standby_leader\"", Ordinal)
        );

        var result = await new Call(cluster).RunAsync("demote-cluster", "batman", "--host", "10.9.9.9", "--force");

        Assert.Equal((0, ""), (result.Code, result.Error));
        Assert.Equal("""{"ttl":40,"standby_cluster":{"host":"10.9.9.9"}}""", cluster["config"]);
    }

    [Theory]
    [InlineData("Access is denied", "10.9.9.9", "status code=403, (Access is denied)")]
    [InlineData("haagent.commands_from_dcs is false", "10.9.9.9", "commands_from_dcs")]
    [InlineData(Unprotected, "not a host", "standby_cluster.host = ")]
    public async Task WritesNothing_WhenTheRefusalIsDeliberateOrAValueIsInvalid(string body, string host, string error)
    {
        await using var leader = new RestMember((403, body));
        var cluster = Given.Three(leader.Url);

        var result = await new Call(cluster).RunAsync("demote-cluster", "batman", "--host", host, "--force");

        Assert.Equal((1, 0), (result.Code, cluster.Writes));
        Assert.Contains(error, result.Error, Ordinal);
    }

    [Fact]
    public async Task Fails_WhenTheConfigurationChangesConcurrently()
    {
        await using var leader = new RestMember((403, Unprotected));
        var cluster = Given.Three(leader.Url);
        cluster.BeforeWrite = seen => seen["config"] = """{"ttl":40}""";

        var result = await new Call(cluster).RunAsync("demote-cluster", "batman", "--host", "10.9.9.9", "--force");

        Assert.Equal((1, 0), (result.Code, cluster.Writes));
        Assert.Contains("changed concurrently", result.Error, Ordinal);
    }
}
