using System.Text.Json.Nodes;
using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class LogicalSlotCommandTests
{
    private const string RecreatedSlotsKey = "haagent/recreated_slots";

    [Fact]
    public async Task RefusesForcedSwitchover_WhenSlotLossIsNotAllowed()
    {
        await using var leader = new FakeMemberApi((200, "done"));
        var result = await new InProcessCtl(CreateClusterWithoutSlotCopy(leader.Url)).RunAsync(
            "switchover",
            "batman",
            "--candidate",
            "n1",
            "--force"
        );
        Assert.Equal(1, result.ExitCode);
        Assert.Contains("n1 has no usable copy of the logical slot cdc", result.Error, Ordinal);
        Assert.Empty(leader.Requests);
    }

    [Theory]
    [InlineData("--candidate=n1")]
    [InlineData("--scheduled=2099-01-01T00:00:00+00:00")]
    public async Task RefusesSwitchover_WhenSlotInUseWouldBeLost(string option)
    {
        await using var leader = new FakeMemberApi((200, "done"));
        var cluster = SampleClusters.ThreeMembers(leader.Url);
        var member = JsonNode.Parse(cluster["members/n0"]!)!;
        member["haagent"] = JsonNode.Parse(
            """{"slots_in_use":[{"name":"cdc","database":"app","plugin":"pgoutput"}]}"""
        );
        cluster["members/n0"] = member.ToJsonString();

        var result = await new InProcessCtl(cluster).RunAsync("switchover", "batman", option, "--force");

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(
            """-s 'slots.cdc={type: logical, database: "app", plugin: "pgoutput"}'""",
            result.Error,
            Ordinal
        );
        Assert.Empty(leader.Requests);

        await new InProcessCtl(cluster).RunAsync("switchover", "batman", option, "--force", "--allow-slot-loss");
        Assert.NotEmpty(leader.Requests);
    }

    [Fact]
    public async Task SendsAllowSlotLoss_WhenOptionIsGiven()
    {
        await using var leader = new FakeMemberApi((200, "noted"), (200, "done"));
        await new InProcessCtl(CreateClusterWithoutSlotCopy(leader.Url)).RunAsync(
            "switchover",
            "batman",
            "--candidate",
            "n1",
            "--force",
            "--allow-slot-loss"
        );
        Assert.Collection(
            leader.Requests,
            note => Assert.StartsWith("POST /events/notes ", note, StringComparison.Ordinal),
            request =>
                Assert.Equal("""POST /switchover {"candidate":"n1","leader":"n0","allow_slot_loss":true}""", request)
        );
    }

    [Fact]
    public async Task AcknowledgesOnlyTheNamedSlot()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster[RecreatedSlotsKey] = """{"cdc":{"member":"n0","at":"then"},"other":{"member":"n1","at":"now"}}""";
        Assert.Equal(0, (await new InProcessCtl(cluster).RunAsync("acknowledge-slot", "batman", "cdc")).ExitCode);
        Assert.Equal("""{"other":{"member":"n1","at":"now"}}""", cluster[RecreatedSlotsKey]);
        Assert.Equal(1, (await new InProcessCtl(cluster).RunAsync("acknowledge-slot", "batman", "cdc")).ExitCode);

        var list = await new InProcessCtl(cluster).RunAsync("list", "batman", "-f", "json");
        Assert.Matches("\"Recreated slots\": ?\"other\"", list.Out);
    }

    private static FakeClusterDcs CreateClusterWithoutSlotCopy(string api)
    {
        var cluster = SampleClusters.ThreeMembers(api);
        cluster["config"] = """{"slots":{"cdc":{"database":"app","plugin":"pgoutput"}}}""";
        cluster["status"] = """{"optime":67108960,"slots":{"cdc":67108960}}""";
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson("10.0.0.2", api, extraFields: ",\"haagent\":{}");
        return cluster;
    }
}
