using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Loop;

/// <summary>Runs a leader in virtual time, and checks its warnings about delays that come close to a fence.</summary>
public class TimingMarginMonitorTests
{
    private const string FastProfile = """{"haagent":{"failover_profile":"fast"}}""";
    private const int WarningId = 1831;

    [Theory]
    [InlineData(FastProfile, 0.25)]
    [InlineData("""{"ttl":30}""", 1)]
    public void DoesNotWarn_WhenLatencyIsSmallForTimingInForce(string config, double oneWaySeconds)
    {
        using var node = new VirtualNode(config).StartAsLeader();
        node.Dcs.OneWayLatency = TimeSpan.FromSeconds(oneWaySeconds);
        node.Time.Run(TimeSpan.FromSeconds(30));
        Assert.Empty(node.Log.WithEventId(WarningId));
        Assert.Null(node.StatusCache.Latest!.Problem);
    }

    [Fact]
    public void WarnsOncePerMinute_WhileDcsIsSlow()
    {
        using var node = new VirtualNode(FastProfile).StartAsLeader();
        node.Dcs.OneWayLatency = TimeSpan.FromSeconds(0.4);
        node.Time.Run(TimeSpan.FromSeconds(90));
        Assert.Equal(
            2,
            node.Log.WithEventId(WarningId).Count(line => line.StartsWith("Warning", StringComparison.Ordinal))
        );
        Assert.Equal(
            "the DCS took 0.8 s to renew the lease, and a primary is fenced after a delay of 2.7 s; "
                + "check the disks, the network and the elections of the DCS, or set haagent.failover_profile to default",
            $"{node.Dcs.OwnMemberRecord!["haagent"]!["problem"]}".Split(" [dcs_latency]")[0]
        );
        Assert.InRange(node.StatusCache.Latest!.Statistics.DcsMarginWarnings, 80, 90);
        Assert.Null(node.Server.StoppedAt);
    }

    [Fact]
    public void WarnsAboutStall_AndClearsProblemAfterMinute()
    {
        using var node = new VirtualNode(FastProfile).StartAsLeader();
        node.Time.Stall(TimeSpan.FromSeconds(1.8));
        node.Time.Run(TimeSpan.FromSeconds(55));
        Assert.StartsWith("the HA loop was stalled for", node.StatusCache.Latest!.Problem, StringComparison.Ordinal);
        Assert.Single(node.Log.WithEventId(WarningId));

        node.Time.Run(TimeSpan.FromSeconds(10));
        var status = node.StatusCache.Latest!;
        Assert.Equal(
            (null, 1, 0),
            (status.Problem, status.Statistics.SchedulingMarginWarnings, status.Statistics.DcsMarginWarnings)
        );
    }

    [Fact]
    public void DoesNotUnderstateStall_WhenItExceedsTheMargin()
    {
        using var node = new VirtualNode(FastProfile).StartAsLeader();
        node.Time.Stall(TimeSpan.FromSeconds(26));
        node.Time.Run(TimeSpan.FromSeconds(5));
        Assert.Contains("or exceeded the margin", node.Log.WithEventId(WarningId)[0], StringComparison.Ordinal);
    }

    [Fact]
    public void CountsFailedAttemptsAsPartOfRenewal()
    {
        using var node = new VirtualNode("""{"ttl":5,"loop_wait":1,"retry_timeout":1}""").StartAsLeader();
        node.Dcs.NetworkState = NetworkState.ResponsesAreLost;
        node.Time.Run(TimeSpan.FromSeconds(1.1));
        node.Dcs.NetworkState = NetworkState.Healthy;
        node.Time.Run(TimeSpan.FromSeconds(5));
        var warning = Assert.Single(node.Log.WithEventId(WarningId));
        Assert.Contains("the DCS took 1.0 s", warning, StringComparison.Ordinal);
        Assert.EndsWith("or raise ttl", warning, StringComparison.Ordinal);
    }
}
