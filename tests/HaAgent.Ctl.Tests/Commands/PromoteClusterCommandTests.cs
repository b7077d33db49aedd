using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class PromoteClusterCommandTests
{
    [Fact]
    public async Task RemovesStandbyClusterSection()
    {
        await using var leader = new FakeMemberApi((200, "all received"), (200, "{}"));
        var cluster = CreateStandbyCluster(leader.Url);
        cluster.QueueChangeBeforeRead(_ => { });
        cluster.QueueChangeBeforeRead(_ => { });
        cluster.QueueChangeBeforeRead(_ => { });
        cluster.QueueChangeBeforeRead(dcs =>
            dcs["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", leader.Url)
        );
        var result = await new InProcessCtl(cluster).RunAsync("promote-cluster", "batman", "--force");
        Assert.Equal(["POST /check-promotion", """PATCH /config {"standby_cluster":null}"""], leader.Requests);
        Assert.Contains(
            """
            2023-09-13 17:30:15 cluster is unlocked: False, leader role: standby_leader, leader state: running
            2023-09-13 17:30:15 cluster is successfully promoted
            + Cluster: batman 
            """.TrimEnd('\n'),
            result.Out,
            Ordinal
        );
        Assert.Equal((0, ""), (result.ExitCode, result.Error));
    }

    [Theory]
    [InlineData(null, 0, "Cluster has no leader, promotion is not possible")]
    [InlineData("n1", 0, "Aborted cluster promotion")]
    [InlineData("n0", 409, "Failed to promote batman cluster: status code=409, (no)")]
    public async Task Fails_WhenPromotionIsImpossibleOrDeclined(string? leaderName, int code, string error)
    {
        await using var leader = new FakeMemberApi((200, "all received"), (code, "no"));
        var cluster = CreateStandbyCluster(leader.Url);
        cluster["leader"] = leaderName;
        var result = await new InProcessCtl(cluster) { Input = code == 0 ? "\n" : "y\n" }.RunAsync(
            "promote-cluster",
            "batman"
        );
        Assert.Equal((1, $"Error: {error}\n"), (result.ExitCode, result.Error));
    }

    [Fact]
    public async Task ChangesNothing_WhenPaused()
    {
        await using var leader = new FakeMemberApi((200, "{}"));
        var cluster = CreateStandbyCluster(leader.Url);
        cluster["config"] = """{"standby_cluster":{"host":"x"},"pause":true}""";
        var result = await new InProcessCtl(cluster).RunAsync("promote-cluster", "batman", "--force");
        Assert.Equal(
            (1, "", "Error: Cannot change the cluster's role in maintenance mode. Run \"haagentctl resume\" first.\n"),
            (result.ExitCode, result.Out, result.Error)
        );
        Assert.Empty(leader.Requests);
    }

    [Fact]
    public async Task Fails_WhenClusterIsNotStandby()
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync(
            "promote-cluster",
            "batman",
            "--force"
        );
        Assert.Equal(
            (1, "", "Error: Cluster is already in the required state\n"),
            (result.ExitCode, result.Out, result.Error)
        );
    }

    [Fact]
    public async Task Fails_WhenLeaderIsUnreachable()
    {
        var result = await new InProcessCtl(CreateStandbyCluster(FakeMemberApi.UnreachableUrl)).RunAsync(
            "promote-cluster",
            "batman",
            "--force",
            "--accept-data-loss"
        );
        Assert.Equal(1, result.ExitCode);
        Assert.StartsWith("Error: Failed to promote batman cluster: ", result.Error, Ordinal);
    }

    [Theory]
    [InlineData(412, "the source x still accepts writes", "not promoted: the source x still accepts writes.")]
    [InlineData(501, "Unsupported method ('POST')", "n0 cannot check for missing commits. It runs Patroni")]
    [InlineData(503, "restart already in progress", "failed on n0: status code=503, (restart already in progress)")]
    public async Task ChangesNothing_WhenLossIsNotRuledOut(int code, string body, string error)
    {
        await using var leader = new FakeMemberApi((code, body));

        var result = await new InProcessCtl(CreateStandbyCluster(leader.Url)).RunAsync(
            "promote-cluster",
            "batman",
            "--force"
        );

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(error, result.Error, Ordinal);
        Assert.Contains("--accept-data-loss", result.Error, Ordinal);
        Assert.Equal(["POST /check-promotion"], leader.Requests);
    }

    [Fact]
    public async Task ChangesNothing_WhenLeaderChangesDuringCheck()
    {
        await using var leader = new FakeMemberApi((200, "all received"));
        var cluster = CreateStandbyCluster(leader.Url);
        cluster.QueueChangeBeforeRead(_ => { });
        cluster.QueueChangeBeforeRead(dcs => dcs["leader"] = "n1");

        var result = await new InProcessCtl(cluster).RunAsync("promote-cluster", "batman", "--force");

        Assert.Equal(1, result.ExitCode);
        Assert.Equal(["POST /check-promotion"], leader.Requests);
    }

    [Fact]
    public async Task SkipsCheck_WhenLossIsAccepted()
    {
        await using var leader = new FakeMemberApi((200, "{}"));
        var cluster = CreateStandbyCluster(leader.Url);
        cluster.QueueChangeBeforeRead(_ => { });
        cluster.QueueChangeBeforeRead(dcs =>
            dcs["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", leader.Url)
        );

        var result = await new InProcessCtl(cluster).RunAsync(
            "promote-cluster",
            "batman",
            "--force",
            "--accept-data-loss"
        );

        Assert.Equal((0, ""), (result.ExitCode, result.Error));
        Assert.Equal(["""PATCH /config {"standby_cluster":null}"""], leader.Requests);
    }

    private static FakeClusterDcs CreateStandbyCluster(string api)
    {
        var cluster = SampleClusters.ThreeMembers(api);
        cluster["config"] = """{"standby_cluster":{"host":"x"}}""";
        cluster["members/n0"] = SampleClusters
            .PrimaryMemberJson("10.0.0.1", api)
            .Replace("\"primary\"", "\"standby_leader\"", Ordinal);
        return cluster;
    }
}
