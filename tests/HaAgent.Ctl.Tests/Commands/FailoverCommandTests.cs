using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class FailoverCommandTests
{
    [Fact]
    public async Task Goes_to_the_candidate_that_is_named()
    {
        await using var leader = new RestMember((200, """Successfully failed over to "n1"."""));
        var result = await new Call(Given.Three(leader.Url)) { Input = "n1\ny\n" }.RunAsync("failover", "batman");
        Assert.Contains(
            "+\nCandidate ['n1', 'n2'] []: Are you sure you want to failover cluster batman, demoting current leader n0? [y/N]: ",
            result.Out,
            Ordinal
        );
        Assert.Equal(["""POST /failover {"candidate":"n1"}"""], leader.Asked);
        Assert.Equal(0, result.Code);
    }

    [Fact]
    public async Task Asks_the_candidate_itself_when_nobody_leads()
    {
        await using var other = new RestMember();
        await using var candidate = new RestMember((200, "done"));
        var cluster = Given.Three(other.Url);
        cluster["leader"] = null;
        cluster["members/n1"] = Given.Replica("10.0.0.2", candidate.Url);
        var result = await new Call(cluster) { Input = "y\n" }.RunAsync("failover", "batman", "--candidate", "n1");
        Assert.Contains("Are you sure you want to failover cluster batman? [y/N]: ", result.Out, Ordinal);
        Assert.Equal(["""POST /failover {"candidate":"n1"}"""], candidate.Asked);
        Assert.Empty(other.Asked);
    }

    [Theory]
    [InlineData("--force")]
    [InlineData("--candidate=")]
    public async Task Needs_a_candidate(string word)
    {
        var result = await new Call(Given.Three()).RunAsync("failover", "batman", word);
        Assert.Equal(
            (1, "Error: Failover could be performed only to a specific candidate\n"),
            (result.Code, result.Error)
        );
    }

    [Fact]
    public async Task Warns_before_it_goes_to_an_asynchronous_member()
    {
        var result = await new Call(Synchronous()) { Input = "n\n" }.RunAsync(
            "failover",
            "batman",
            "--candidate",
            "n2"
        );
        Assert.EndsWith("Are you sure you want to failover to the asynchronous node n2? [y/N]: ", result.Out, Ordinal);
        Assert.Equal((1, "Error: Aborting failover\n"), (result.Code, result.Error));
    }

    [Fact]
    public async Task Does_not_warn_about_a_synchronous_member()
    {
        var result = await new Call(Synchronous()) { Input = "n\n" }.RunAsync(
            "failover",
            "batman",
            "--candidate",
            "n1"
        );
        Assert.DoesNotContain("asynchronous", result.Out, Ordinal);
        Assert.Equal((1, "Error: Aborting failover\n"), (result.Code, result.Error));
    }

    [Fact]
    public async Task Is_left_in_the_store_when_nobody_can_be_reached()
    {
        var cluster = Given.Three(RestMember.Nobody);
        var result = await new Call(cluster).RunAsync("failover", "batman", "--force", "--candidate", "n2");
        Assert.Equal((0, """{"member":"n2"}"""), (result.Code, cluster["failover"]));
    }

    private static StoredCluster Synchronous()
    {
        var cluster = Given.Three();
        cluster["config"] = """{"synchronous_mode":true}""";
        cluster["sync"] = """{"leader":"n0","quorum":0,"sync_standby":"n1"}""";
        return cluster;
    }
}
