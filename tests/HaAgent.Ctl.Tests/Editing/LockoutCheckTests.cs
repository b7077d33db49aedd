using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Editing;

public class LockoutCheckTests
{
    private const string HaAgentField = ""","haagent":{}""";
    private static readonly string[] Edit = ["edit-config", "batman", "-s", "postgresql.pg_hba=[local all all peer]"];

    [Theory]
    [InlineData(401)]
    [InlineData(404)]
    [InlineData(413)]
    [InlineData(500)]
    public async Task NeedsForce_WhenAMemberCannotCheck(int status)
    {
        await using var leader = new FakeMemberApi { ResponsesByPath = { ["/check-hba"] = (200, "") } };
        await using var replica = new FakeMemberApi { ResponsesByPath = { ["/check-hba"] = (status, "cause") } };
        var cluster = CreateClusterWithoutMembers();
        cluster["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", leader.Url, HaAgentField);
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson("10.0.0.2", replica.Url, extraFields: HaAgentField);

        await AssertNeedsForceAsync(cluster, $"could not be checked on n1 (status code={status} cause)");
    }

    [Theory]
    [InlineData(HaAgentField)]
    [InlineData("")]
    public Task NeedsForce_WhenAMemberIsUnreachableOrRunsPatroni(string fields)
    {
        var cluster = CreateClusterWithoutMembers();
        cluster["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", FakeMemberApi.UnreachableUrl, fields);
        return AssertNeedsForceAsync(cluster, "could not be checked on n0");
    }

    [Fact]
    public Task NeedsForce_WhenNoMemberIsUp() =>
        AssertNeedsForceAsync(CreateClusterWithoutMembers(), "could not be checked, because no member is up");

    [Fact]
    public async Task NeedsNoForce_WhenEveryMemberAcceptsTheRules()
    {
        await using var leader = new FakeMemberApi((200, ""), (200, ""), (200, ""));
        var cluster = CreateClusterWithoutMembers();
        cluster["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", leader.Url, HaAgentField);

        var result = await new InProcessCtl(cluster) { Input = "y\n" }.RunAsync(Edit);

        Assert.Equal((0, "", 1), (result.ExitCode, result.Error, cluster.Writes));
    }

    private static FakeClusterDcs CreateClusterWithoutMembers() => new() { ["config"] = SampleClusters.DefaultConfig };

    private static async Task AssertNeedsForceAsync(FakeClusterDcs cluster, string problem)
    {
        var refused = await new InProcessCtl(cluster) { Input = "y\n" }.RunAsync(Edit);
        Assert.Equal((1, 0), (refused.ExitCode, cluster.Writes));
        Assert.Contains(problem, refused.Error, Ordinal);
        Assert.Contains("use --force", refused.Error, Ordinal);

        var forced = await new InProcessCtl(cluster).RunAsync([.. Edit, "--force"]);
        Assert.Equal((0, 1), (forced.ExitCode, cluster.Writes));
        Assert.Contains(problem, forced.Error, Ordinal);
    }
}
