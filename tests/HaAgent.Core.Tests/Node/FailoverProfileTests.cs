using System.Text.Json.Nodes;
using HaAgent.Core.State.Dcs;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Settings;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Node;

public class FailoverProfileTests
{
    private const string Fast = """{"ttl":40,"haagent":{"failover_profile":"Fast"}}""";

    [Fact]
    public void DefaultProfileLeavesSettingsUnchanged() =>
        Assert.Equal(
            (FailoverProfile.Default, null, false),
            Summarize(Read("""{"haagent":{"failover_profile":"default"}}"""))
        );

    [Fact]
    public void FastProfileTakesPrecedenceOverShortTtl() =>
        Assert.Equal(
            (FailoverProfile.Fast, FailoverProfile.Fast.Timing, true),
            Summarize(Read("""{"ttl":8,"failsafe_mode":false,"haagent":{"failover_profile":"fast"}}"""))
        );

    [Fact]
    public void DoesNotUseFailsafeMode_InStandbyCluster() =>
        Assert.False(
            Read("""{"standby_cluster":{"host":"h"},"haagent":{"failover_profile":"fast"}}""").IsFailsafeConfigured
        );

    /// <summary>An agent that has restarted during a DCS outage must be able to acknowledge the leader.</summary>
    [Fact]
    public void UsesFailsafeModeButLongTtl_BeforeFirstSnapshot()
    {
        var inForce = ShortTimingState.Unknown.ApplyTo(Read(Fast));
        Assert.Equal((40, true), (inForce.Ttl.TotalSeconds, inForce.Failsafe));
    }

    [Fact]
    public void LeavesTimeForOneFullRetryBeforeFencing()
    {
        var timing = FailoverProfile.Fast.Timing!;
        var lease = LeaseTimes.From(Given.Now, timing.Ttl);
        Assert.Equal(timing.LoopWait, lease.GetRenewalInterval(timing.LoopWait, timing.RetryTimeout));
    }

    [Fact]
    public void RejectsProfileInLocalConfiguration()
    {
        var local = new LocalSettings(
            null,
            null,
            HasBootstrap: false,
            new JsonObject { ["failover_profile"] = "fast" }
        );
        var rejected = Assert.IsType<HaSettingsResult.Rejected>(HaSettingsReader.Read(dynamic: null, local));
        Assert.Contains("haagentctl edit-config", rejected.Problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("unwritable_timeout")]
    [InlineData("min_failover_interval")]
    [InlineData("failover_profile unwritable_timeout min_failover_interval")]
    public void NamesEveryClusterWideSettingInLocalConfiguration(string names)
    {
        var section = new JsonObject();
        foreach (var name in names.Split(' '))
        {
            section[name] = "10";
        }

        var local = new LocalSettings(null, null, HasBootstrap: false, section);
        var rejected = Assert.IsType<HaSettingsResult.Rejected>(HaSettingsReader.Read(dynamic: null, local));
        Assert.All(section, pair => Assert.Contains($"haagent.{pair.Key}", rejected.Problem, StringComparison.Ordinal));
    }

    private static (FailoverProfile, Timing?, bool) Summarize(HaSettings settings) =>
        (settings.Profile, settings.ShortTiming, settings.IsFailsafeConfigured);

    private static HaSettings Read(string json)
    {
        var result = HaSettingsReader.Read(
            JsonNode.Parse(json)!.AsObject(),
            new LocalSettings(null, null, HasBootstrap: false)
        );
        return Assert.IsType<HaSettingsResult.Accepted>(result).Settings;
    }
}
