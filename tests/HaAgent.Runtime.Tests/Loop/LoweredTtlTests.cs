using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Loop;

/// <summary>
/// Tests lowering <c>ttl</c>, which moves the leader key to a shorter lease. The agent must fence the primary before
/// that lease ends, even if the DCS's response is lost.
/// </summary>
public class LoweredTtlTests
{
    private const string LongTtlConfig = """{"ttl":120,"loop_wait":10,"retry_timeout":10}""";
    private const string ShorterTtlConfig = """{"ttl":30,"loop_wait":10,"retry_timeout":10}""";

    [Fact]
    public void MovesLeaderKeyToShorterLeaseImmediately()
    {
        using var node = new VirtualNode(LongTtlConfig).StartAsLeader();
        node.Time.Run(TimeSpan.FromSeconds(1), () => node.Dcs.WriteConfig(ShorterTtlConfig));
        Assert.Equal(30, node.Dcs.LockTtl.TotalSeconds);
        Assert.InRange(node.Dcs.LockExpiresAt - node.Time.Now, TimeSpan.FromSeconds(28), TimeSpan.FromSeconds(30));
        Assert.Null(node.Server.StoppedAt);
    }

    [Fact]
    public void FencesBeforeNewLeaseEnds_WhenResponseIsLost()
    {
        using var node = new VirtualNode(LongTtlConfig).StartAsLeader();
        node.Time.Run(TimeSpan.FromSeconds(1), () =>
        {
            node.Dcs.NetworkState = NetworkState.ResponsesAreLost;
            node.Dcs.WriteConfig(ShorterTtlConfig);
        });
        Assert.Equal(30, node.Dcs.LockTtl.TotalSeconds);
        node.Dcs.NetworkState = NetworkState.CutOff;
        node.Time.Run(TimeSpan.FromMinutes(3));
        Assert.True(
            node.Server.StoppedAt < node.Dcs.LockExpiresAt,
            $"stopped at {node.Server.StoppedAt}, but the lease ended at {node.Dcs.LockExpiresAt}"
        );
    }

    /// <summary>The agent may freeze at any point, including right after it has sent the request.</summary>
    [Fact]
    public void ShortensGuardDeadlineBeforeKeyMovesToShorterLease()
    {
        using var node = new VirtualNode(LongTtlConfig).StartAsLeader();

        // After 1 ms, no request has reached the DCS yet.
        node.Time.Run(TimeSpan.FromMilliseconds(1), () => node.Dcs.WriteConfig(ShorterTtlConfig));
        Assert.Equal(120, node.Dcs.LockTtl.TotalSeconds);
        Assert.True(
            node.Guard.FiresAt < node.Time.Now + TimeSpan.FromSeconds(30),
            $"the guard fires at {node.Guard.FiresAt}"
        );
    }

    [Fact]
    public void KeepsPrimary_WhenDcsRecoversInTime()
    {
        using var node = new VirtualNode(LongTtlConfig).StartAsLeader();
        node.Time.Run(TimeSpan.FromSeconds(5), () =>
        {
            node.Dcs.NetworkState = NetworkState.ResponsesAreLost;
            node.Dcs.WriteConfig(ShorterTtlConfig);
        });
        node.Dcs.NetworkState = NetworkState.Healthy;
        node.Time.Run(TimeSpan.FromMinutes(10));
        Assert.Null(node.Server.StoppedAt);
        Assert.True(node.Dcs.LockExpiresAt > node.Time.Now);
    }
}
