using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests;

public class LogicalSlotTests
{
    private const string Key = "haagent/recreated_slots";

    [Fact]
    public async Task RefusesSwitchover_WhenForcedWithoutTheFlag()
    {
        await using var leader = new RestMember((200, "done"));
        var result = await new Call(WithoutCopy(leader.Url)).RunAsync(
            "switchover",
            "batman",
            "--candidate",
            "n1",
            "--force"
        );
        Assert.Equal(1, result.Code);
        Assert.Contains("n1 has no usable copy of the logical slot cdc", result.Error, Ordinal);
        Assert.Empty(leader.Asked);
    }

    [Fact]
    public async Task SendsTheFlag_WhenTheLossIsAllowed()
    {
        await using var leader = new RestMember((200, "done"));
        await new Call(WithoutCopy(leader.Url)).RunAsync(
            "switchover",
            "batman",
            "--candidate",
            "n1",
            "--force",
            "--allow-slot-loss"
        );
        Assert.Equal(["""POST /switchover {"candidate":"n1","leader":"n0","allow_slot_loss":true}"""], leader.Asked);
    }

    [Fact]
    public async Task AcknowledgesOnlyTheNamedSlot()
    {
        var cluster = Given.Three();
        cluster[Key] = """{"cdc":{"member":"n0","at":"then"},"other":{"member":"n1","at":"now"}}""";
        Assert.Equal(0, (await new Call(cluster).RunAsync("acknowledge-slot", "batman", "cdc")).Code);
        Assert.Equal("""{"other":{"member":"n1","at":"now"}}""", cluster[Key]);
        Assert.Equal(1, (await new Call(cluster).RunAsync("acknowledge-slot", "batman", "cdc")).Code);

        var list = await new Call(cluster).RunAsync("list", "batman", "-f", "json");
        Assert.Matches("\"Recreated slots\": ?\"other\"", list.Out);
    }

    private static StoredCluster WithoutCopy(string api)
    {
        var cluster = Given.Three(api);
        cluster["config"] = """{"slots":{"cdc":{"database":"app","plugin":"pgoutput"}}}""";
        cluster["status"] = """{"optime":67108960,"slots":{"cdc":67108960}}""";
        cluster["members/n1"] = Given.Replica("10.0.0.2", api, more: ",\"haagent\":{}");
        return cluster;
    }
}
