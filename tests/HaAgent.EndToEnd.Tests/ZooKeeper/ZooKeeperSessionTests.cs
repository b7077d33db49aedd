using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.ZooKeeper;

namespace HaAgent.EndToEnd.Tests.ZooKeeper;

public class ZooKeeperSessionTests : ClusterTestBase
{
    [Fact]
    public async Task KeepsSessions_WhenGrantedTimeoutIsBelowLoopWait()
    {
        await using var servers = await ZooKeeperServers.StartAsync(new(), "maxSessionTimeout=10000");
        await StartAsync(
            new()
            {
                Nodes = 2,
                Dcs = TestDcsKind.ZooKeeper,
                SharedDcs = servers,
                TtlSeconds = 30,
                LoopWaitSeconds = 15,
                DcsOverrides = new() { ["synchronous_mode"] = true },
            }
        );
        var standby = (await WaitForSyncStandbysAsync(1))[0];
        var session = (await Cluster.ReadDcsKeyAsync($"members/{standby.Name}"))!.Lease;
        var sync = await Cluster.ReadDcsKeyAsync("sync");

        var ticks = standby.CountLogged(LogId.Heartbeat, "no action");
        await Eventually.HoldsAsync("three ticks pass", LongTimeout, () =>
            standby.CountLogged(LogId.Heartbeat, "no action") >= ticks + 3
        );

        Assert.Equal(session, (await Cluster.ReadDcsKeyAsync($"members/{standby.Name}"))?.Lease);
        Assert.Equal(sync, await Cluster.ReadDcsKeyAsync("sync"));
    }

    [Fact]
    public async Task DoesNotLogEachAttempt_WhileClosedSessionMayStillWrite()
    {
        var leader = await StartAsync(new() { Nodes = 2, Dcs = TestDcsKind.ZooKeeper });
        var standby = Cluster.Nodes.Single(node => node != leader);
        var linesBefore = standby.ReadAgentLog().Count();
        var entriesBefore = standby.ReadLog().Count;

        await leader.KillHostAsync();
        await Cluster.Dcs.RevokeLeaseAsync(await Cluster.ReadLeaderKeyAsync());
        await Cluster.WaitForLeaderAsync(standby, LongTimeout);

        var lines = standby.ReadAgentLog().Skip(linesBefore).ToList();
        Assert.Contains(standby.ReadLog().Skip(entriesBefore), entry =>
            entry.Is(LogId.LeaseNotHeld, $"{leader.Name} did not release")
        );
        Assert.True(lines.Count < 60, string.Join('\n', lines));
    }
}
