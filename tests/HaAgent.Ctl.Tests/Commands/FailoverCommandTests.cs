using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class FailoverCommandTests
{
    [Fact]
    public async Task SendsNamedCandidate()
    {
        await using var leader = new FakeMemberApi((200, """Successfully failed over to "n1"."""));
        leader.ResponsesByPath["/why"] = (503, "");
        var result = await new InProcessCtl(SampleClusters.ThreeMembers(leader.Url)) { Input = "n1\ny\n" }.RunAsync(
            "failover",
            "batman"
        );
        Assert.Contains(
            "+\nCandidate ['n1', 'n2'] []: Are you sure you want to failover cluster batman, demoting current leader n0? [y/N]: ",
            result.Out,
            Ordinal
        );
        Assert.Equal(["""POST /failover {"candidate":"n1"}"""], GetPosts(leader));
        Assert.Equal(0, result.ExitCode);
    }

    [Fact]
    public async Task SendsAllowDataLoss_WhenOptionIsGiven()
    {
        await using var leader = new FakeMemberApi((200, "done"));
        var ctl = new InProcessCtl(SampleClusters.ThreeMembers(leader.Url));

        await ctl.RunAsync("failover", "batman", "--candidate", "n1", "--force", "--allow-data-loss");

        Assert.Equal(["""POST /failover {"candidate":"n1","allow_data_loss":true}"""], leader.Requests);
    }

    [Fact]
    public async Task SendsRequestToCandidate_WhenThereIsNoLeader()
    {
        await using var other = new FakeMemberApi();
        await using var candidate = new FakeMemberApi((200, "done"));
        candidate.ResponsesByPath["/why"] = (503, "");
        var cluster = SampleClusters.ThreeMembers(other.Url);
        cluster["leader"] = null;
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson("10.0.0.2", candidate.Url);
        var result = await new InProcessCtl(cluster) { Input = "y\n" }.RunAsync(
            "failover",
            "batman",
            "--candidate",
            "n1"
        );
        Assert.Contains("Are you sure you want to failover cluster batman? [y/N]: ", result.Out, Ordinal);
        Assert.Equal(["""POST /failover {"candidate":"n1"}"""], GetPosts(candidate));
        Assert.Empty(GetPosts(other));
    }

    [Theory]
    [InlineData("--force")]
    [InlineData("--candidate=")]
    public async Task Fails_WhenNoCandidateIsNamed(string option)
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync("failover", "batman", option);
        Assert.Equal(
            (1, "Error: Failover could be performed only to a specific candidate\n"),
            (result.ExitCode, result.Error)
        );
    }

    [Fact]
    public async Task Warns_WhenCandidateIsAsynchronous()
    {
        var result = await new InProcessCtl(CreateSynchronousCluster()) { Input = "n\n" }.RunAsync(
            "failover",
            "batman",
            "--candidate",
            "n2"
        );
        Assert.EndsWith("Are you sure you want to failover to the asynchronous node n2? [y/N]: ", result.Out, Ordinal);
        Assert.Equal((1, "Error: Aborting failover\n"), (result.ExitCode, result.Error));
    }

    [Fact]
    public async Task DoesNotWarn_WhenCandidateIsSynchronous()
    {
        var result = await new InProcessCtl(CreateSynchronousCluster()) { Input = "n\n" }.RunAsync(
            "failover",
            "batman",
            "--candidate",
            "n1"
        );
        Assert.DoesNotContain("asynchronous", result.Out, Ordinal);
        Assert.Equal((1, "Error: Aborting failover\n"), (result.ExitCode, result.Error));
    }

    [Fact]
    public async Task WritesFailoverKey_WhenNoMemberIsReachable()
    {
        var cluster = SampleClusters.ThreeMembers(FakeMemberApi.UnreachableUrl);
        var result = await new InProcessCtl(cluster) { ProgramName = "patronictl" }.RunAsync(
            "failover",
            "batman",
            "--force",
            "--candidate",
            "n2"
        );
        Assert.Equal((0, """{"member":"n2"}"""), (result.ExitCode, cluster["failover"]));
    }

    private static FakeClusterDcs CreateSynchronousCluster()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["config"] = """{"synchronous_mode":true}""";
        cluster["sync"] = """{"leader":"n0","quorum":0,"sync_standby":"n1"}""";
        return cluster;
    }

    private static IEnumerable<string> GetPosts(FakeMemberApi member) =>
        member.Requests.Where(request => request.StartsWith("POST ", Ordinal));
}
