using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

/// <summary>
/// Tests the fallback of <c>demote-cluster</c>. If the leader refuses the change only because its REST API has no
/// authentication, the command writes the change directly to the DCS.
/// </summary>
public class DemoteClusterFallbackTests
{
    private const string UnprotectedApiError = "standby_cluster.host ... Set restapi.authentication";

    [Fact]
    public async Task WritesToDcs_WhenUnauthenticatedApiRefuses()
    {
        await using var leader = new FakeMemberApi((403, UnprotectedApiError));
        var cluster = SampleClusters.ThreeMembers(leader.Url);
        cluster.QueueChangeBeforeRead(_ => { });
        cluster.QueueChangeBeforeRead(dcs => dcs["config"] = """{"ttl":40}""");
        cluster.QueueChangeBeforeRead(dcs =>
            dcs["members/n0"] = SampleClusters
                .PrimaryMemberJson("10.0.0.1")
                .Replace("\"primary\"", "\"standby_leader\"", Ordinal)
        );

        var result = await new InProcessCtl(cluster).RunAsync(
            "demote-cluster",
            "batman",
            "--host",
            "10.9.9.9",
            "--force"
        );

        Assert.Equal((0, ""), (result.ExitCode, result.Error));
        Assert.Equal("""{"ttl":40,"standby_cluster":{"host":"10.9.9.9"}}""", cluster["config"]);
    }

    [Theory]
    [InlineData("Access is denied", "10.9.9.9", "status code=403, (Access is denied)")]
    [InlineData("haagent.commands_from_dcs is false", "10.9.9.9", "commands_from_dcs")]
    [InlineData(UnprotectedApiError, "not a host", "standby_cluster.host = ")]
    public async Task WritesNothing_WhenTheRefusalIsDeliberateOrAValueIsInvalid(string body, string host, string error)
    {
        await using var leader = new FakeMemberApi((403, body));
        var cluster = SampleClusters.ThreeMembers(leader.Url);

        var result = await new InProcessCtl(cluster).RunAsync("demote-cluster", "batman", "--host", host, "--force");

        Assert.Equal((1, 0), (result.ExitCode, cluster.Writes));
        Assert.Contains(error, result.Error, Ordinal);
    }

    [Fact]
    public async Task Fails_WhenTheConfigurationChangesConcurrently()
    {
        await using var leader = new FakeMemberApi((403, UnprotectedApiError));
        var cluster = SampleClusters.ThreeMembers(leader.Url);
        cluster.BeforeWrite = dcs => dcs["config"] = """{"ttl":40}""";

        var result = await new InProcessCtl(cluster).RunAsync(
            "demote-cluster",
            "batman",
            "--host",
            "10.9.9.9",
            "--force"
        );

        Assert.Equal((1, 0), (result.ExitCode, cluster.Writes));
        Assert.Contains("changed concurrently", result.Error, Ordinal);
    }
}
