using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class PromoteClusterCommandTests
{
    [Fact]
    public async Task Takes_the_section_away()
    {
        await using var leader = new RestMember((200, "all received"), (200, "{}"));
        var cluster = Standby(leader.Url);
        cluster.BeforeRead(_ => { });
        cluster.BeforeRead(_ => { });
        cluster.BeforeRead(_ => { });
        cluster.BeforeRead(seen => seen["members/n0"] = Given.Primary("10.0.0.1", leader.Url));
        var result = await new Call(cluster).RunAsync("promote-cluster", "batman", "--force");
        Assert.Equal(["POST /check-promotion", """PATCH /config {"standby_cluster":null}"""], leader.Asked);
        Assert.Contains(
            """
            2023-09-13 17:30:15 cluster is unlocked: False, leader role: standby_leader, leader state: running
            2023-09-13 17:30:15 cluster is successfully promoted
            + Cluster: batman 
            """.TrimEnd('\n'),
            result.Out,
            Ordinal
        );
        Assert.Equal((0, ""), (result.Code, result.Error));
    }

    [Theory]
    [InlineData(null, 0, "Cluster has no leader, promotion is not possible")]
    [InlineData("n1", 0, "Aborted cluster promotion")]
    [InlineData("n0", 409, "Failed to promote batman cluster: status code=409, (no)")]
    public async Task Is_refused_in_one_sentence(string? leads, int code, string error)
    {
        await using var leader = new RestMember((200, "all received"), (code, "no"));
        var cluster = Standby(leader.Url);
        cluster["leader"] = leads;
        var result = await new Call(cluster) { Input = code == 0 ? "\n" : "y\n" }.RunAsync("promote-cluster", "batman");
        Assert.Equal((1, $"Error: {error}\n"), (result.Code, result.Error));
    }

    [Fact]
    public async Task Is_refused_in_maintenance_mode_before_anything_is_changed()
    {
        await using var leader = new RestMember((200, "{}"));
        var cluster = Standby(leader.Url);
        cluster["config"] = """{"standby_cluster":{"host":"x"},"pause":true}""";
        var result = await new Call(cluster).RunAsync("promote-cluster", "batman", "--force");
        Assert.Equal(
            (1, "", "Error: Cannot change the cluster's role in maintenance mode. Run \"haagentctl resume\" first.\n"),
            (result.Code, result.Out, result.Error)
        );
        Assert.Empty(leader.Asked);
    }

    [Fact]
    public async Task Is_refused_where_it_is_no_standby()
    {
        var result = await new Call(Given.Three()).RunAsync("promote-cluster", "batman", "--force");
        Assert.Equal(
            (1, "", "Error: Cluster is already in the required state\n"),
            (result.Code, result.Out, result.Error)
        );
    }

    [Fact]
    public async Task Says_so_when_the_leader_cannot_be_reached()
    {
        var result = await new Call(Standby(RestMember.Nobody)).RunAsync(
            "promote-cluster",
            "batman",
            "--force",
            "--accept-data-loss"
        );
        Assert.Equal(1, result.Code);
        Assert.StartsWith("Error: Failed to promote batman cluster: ", result.Error, Ordinal);
    }

    [Theory]
    [InlineData(412, "the source x still accepts writes", "not promoted: the source x still accepts writes.")]
    [InlineData(501, "Unsupported method ('POST')", "n0 cannot check for missing commits. It runs Patroni")]
    [InlineData(503, "restart already in progress", "failed on n0: status code=503, (restart already in progress)")]
    public async Task ChangesNothing_WhenLossIsNotRuledOut(int code, string answer, string error)
    {
        await using var leader = new RestMember((code, answer));

        var result = await new Call(Standby(leader.Url)).RunAsync("promote-cluster", "batman", "--force");

        Assert.Equal(1, result.Code);
        Assert.Contains(error, result.Error, Ordinal);
        Assert.Contains("--accept-data-loss", result.Error, Ordinal);
        Assert.Equal(["POST /check-promotion"], leader.Asked);
    }

    [Fact]
    public async Task ChangesNothing_WhenLeaderChangesDuringCheck()
    {
        await using var leader = new RestMember((200, "all received"));
        var cluster = Standby(leader.Url);
        cluster.BeforeRead(_ => { });
        cluster.BeforeRead(seen => seen["leader"] = "n1");

        var result = await new Call(cluster).RunAsync("promote-cluster", "batman", "--force");

        Assert.Equal(1, result.Code);
        Assert.Equal(["POST /check-promotion"], leader.Asked);
    }

    [Fact]
    public async Task SkipsCheck_WhenLossIsAccepted()
    {
        await using var leader = new RestMember((200, "{}"));
        var cluster = Standby(leader.Url);
        cluster.BeforeRead(_ => { });
        cluster.BeforeRead(seen => seen["members/n0"] = Given.Primary("10.0.0.1", leader.Url));

        var result = await new Call(cluster).RunAsync("promote-cluster", "batman", "--force", "--accept-data-loss");

        Assert.Equal((0, ""), (result.Code, result.Error));
        Assert.Equal(["""PATCH /config {"standby_cluster":null}"""], leader.Asked);
    }

    private static StoredCluster Standby(string api)
    {
        var cluster = Given.Three(api);
        cluster["config"] = """{"standby_cluster":{"host":"x"}}""";
        cluster["members/n0"] = Given.Primary("10.0.0.1", api).Replace("\"primary\"", "\"standby_leader\"", Ordinal);
        return cluster;
    }
}
