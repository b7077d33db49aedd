using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class FlushSwitchoverTests
{
    private const string Request = """{"leader":"n0","member":"n1","scheduled_at":"2098-01-01T00:00:00+00:00"}""";

    [Theory]
    [InlineData(null)]
    [InlineData("{}")]
    [InlineData("""{"leader":"n0"}""")] // an immediate switchover is not a scheduled one
    public async Task DoesNothing_WhenNoSwitchoverIsScheduled(string? stored)
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["failover"] = stored;
        var result = await new InProcessCtl(cluster).RunAsync("flush", "batman", "switchover");
        Assert.Equal((0, "No pending scheduled switchover\n", ""), (result.ExitCode, result.Out, result.Error));
    }

    [Theory]
    [InlineData(200, "scheduled switchover deleted", "Success: scheduled switchover deleted\n")]
    [InlineData(404, "no switchover is scheduled", "Failed: no switchover is scheduled\n")]
    public async Task ContactsOnlyLeader(int code, string body, string expectedOutput)
    {
        await using var leader = new FakeMemberApi((code, body));
        await using var other = new FakeMemberApi();
        var cluster = SampleClusters.ThreeMembers(other.Url);
        cluster["failover"] = Request;
        cluster["leader"] = "n2";
        cluster["members/n2"] = SampleClusters.ReplicaMemberJson("10.0.0.3", leader.Url);
        var result = await new InProcessCtl(cluster).RunAsync("flush", "batman", "switchover");
        Assert.Equal((code == 200 ? 0 : 1, expectedOutput, ""), (result.ExitCode, result.Out, result.Error));
        Assert.Equal(["DELETE /switchover"], leader.Requests);
        Assert.Empty(other.Requests);
        Assert.Equal(Request, cluster["failover"]);
    }

    [Fact]
    public async Task TriesNextMember_AfterRefusal()
    {
        await using var member = new FakeMemberApi((409, "conflict"), (200, ""));
        var cluster = SampleClusters.ThreeMembers(member.Url);
        cluster["failover"] = Request;
        var result = await new InProcessCtl(cluster).RunAsync("flush", "batman", "switchover");
        Assert.Equal(
            (0, "Failed: member=n0, status_code=409, (conflict)\nSuccess: scheduled switchover deleted\n"),
            (result.ExitCode, result.Out)
        );
        Assert.Equal(2, member.Requests.Count);
    }

    [Fact]
    public async Task ClearsFailoverKey_WhenNoMemberAccepts()
    {
        await using var member = new FakeMemberApi((503, "no"));
        var cluster = SampleClusters.ThreeMembers(FakeMemberApi.UnreachableUrl);
        cluster["members/n2"] = SampleClusters.ReplicaMemberJson("10.0.0.3", member.Url);
        cluster["failover"] = Request;
        var result = await new InProcessCtl(cluster).RunAsync("flush", "batman", "switchover");
        Assert.Equal(
            (
                0,
                "Failed: member=n2, status_code=503, (no)\n2023-09-13 17:30:15.12345 Could not find any accessible member of cluster batman\n"
            ),
            (result.ExitCode, result.Out)
        );
        Assert.Contains(" - WARNING - Member n0 is not accessible: ", result.Error, Ordinal);
        Assert.Equal("{}", cluster["failover"]);
    }

    [Fact]
    public async Task KeepsFailoverKey_WhenItChangedConcurrently()
    {
        var cluster = SampleClusters.ThreeMembers(FakeMemberApi.UnreachableUrl);
        cluster["failover"] = Request;
        cluster.BeforeWrite = stored => stored["failover"] = """{"leader":"n0"}""";
        var result = await new InProcessCtl(cluster).RunAsync("flush", "batman", "switchover");
        Assert.Equal(1, result.ExitCode);
        Assert.EndsWith(
            "Error: The DCS did not confirm that the switchover was canceled. Check with the list command, then try again.\n",
            result.Error,
            Ordinal
        );
        Assert.Equal("""{"leader":"n0"}""", cluster["failover"]);
    }
}
