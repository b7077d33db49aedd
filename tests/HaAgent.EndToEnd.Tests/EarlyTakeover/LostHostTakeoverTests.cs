using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.EarlyTakeover;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.EarlyTakeover;

public class LostHostTakeoverTests : TakeoverTestBase
{
    [Fact]
    public async Task AllClientsFollowAndOldPrimaryRejoins_AfterPowerCut()
    {
        await PrepareAsync(useFloatingIp: true);
        await using var routes = new TakeoverRoutes(Fixture);
        await routes.StartAsync();
        await Fixture.StartAsync();
        Assert.Contains("would be replaced by an early takeover", await RunCtlAsync("why"), StringComparison.Ordinal);
        var roles = await Fixture.WaitUntilArmedAsync();
        await Fixture.MoveEtcdLeaderAsync(roles.Leader);
        var writers = routes.GetTargets(roles.Replica).Select(route => Fixture.StartWriter(route.Target)).ToList();
        await Task.WhenAll(writers.Select(writer => writer.WaitForCommitAsync(Timeout)));

        await Fixture.CutPowerAsync(roles.Leader);

        var change = await WaitForTakeoverAsync(roles);
        var phases = change["phases"]!.AsArray();
        Assert.Equal(["detection", "challenge", "promotion"], phases.Take(3).Select(phase => $"{phase!["name"]}"));
        await Task.WhenAll(writers.Select(writer => writer.WaitForCommitAsync(Timeout)));
        Assert.Equal(0, await Fixture.StopWritersAndCountLostRowsAsync(roles.Standby));
        await Eventually.HoldsAsync("why predicts the loss of the quorum", Timeout, async () =>
            (await RunCtlAsync("why")).Contains("the DCS would lose its quorum", StringComparison.Ordinal)
        );

        await Fixture.RepairAsync();
        Assert.Equal(roles.Standby, (await Fixture.WaitUntilArmedAsync()).Leader);
        Assert.Contains($"{change["message"]}", await RunCtlAsync("events"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task StrictClusterAcceptsWrites_AfterAgentServerAndArchiveDie()
    {
        await PrepareAsync();
        var outage = Path.Join(Cluster.RootDirectory, "outage");
        Fixture.Configure("bootstrap.dcs.synchronous_mode_strict", true);
        Fixture.Configure("postgresql.recovery_conf.restore_command", $"test -e {outage} && sleep 600");
        var roles = await Fixture.StartAsync();
        var postmaster = roles.Standby.FindPostmasterPid();
        var writer = Fixture.StartWriter(Cluster.Nodes);
        await writer.WaitForCommitAsync(Timeout);

        // A replica that is ahead of the standby would be rewound, and could not start while the archive hangs.
        Assert.True(LinuxProcesses.Send(await roles.Leader.GetWalSenderPidAsync(roles.Replica), Signal.Stop));
        await writer.WaitForCommitAsync(Timeout);

        File.WriteAllText(outage, "");
        await roles.Leader.KillHostAsync();

        await WaitForTakeoverAsync(roles);
        await writer.WaitForCommitAsync(Timeout);
        Assert.Equal(0, await Fixture.StopWritersAndCountLostRowsAsync(roles.Standby));
        Assert.Equal(postmaster, roles.Standby.FindPostmasterPid());
    }

    [Fact]
    public async Task OnlyRecordsTakeovers_InObserveMode()
    {
        await PrepareAsync();
        Fixture.Configure("bootstrap.dcs.haagent.early_takeover", "observe");
        var (leader, standby, replica) = await Fixture.StartAsync();
        await Fixture.MoveEtcdLeaderAsync(replica);

        await Fixture.FreezeAsync(leader);
        await standby.WaitForEventAsync($"would have taken over from {leader.Name}", Timeout);
        await Fixture.RepairAsync();
        await standby.WaitForEventAsync("no takeover was needed", Timeout);
        Assert.Equal(leader, (await Fixture.WaitUntilArmedAsync()).Leader);

        await Fixture.CutPowerAsync(leader);
        await standby.WaitForEventAsync("the takeover would have helped", Timeout);
        await standby.WaitForEventAsync($"failover from {leader.Name} to {standby.Name}", Timeout);
        Assert.Contains(
            "would have helped",
            await RunCtlAsync("events", "--kind", "early_takeover"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task IsolatedLeaderTurnsClientsAway_UntilNetworkReturns()
    {
        await PrepareAsync(useFloatingIp: true);
        await using var routes = new TakeoverRoutes(Fixture);
        await routes.StartAsync();
        var leader = (await Fixture.StartAsync()).Leader;
        var postmaster = leader.FindPostmasterPid();
        await WaitUntilServingAsync(routes, leader, isServing: true);

        // No host reaches another, so no standby can take over. A new lease outlasts the outage.
        await Cluster.Dcs.WaitForRenewalAsync(await Cluster.ReadLeaderKeyAsync(), Timeout);
        await Task.WhenAll(Cluster.Nodes.Select(node => Network.IsolateAsync(node.Name)));
        await WaitUntilServingAsync(routes, leader, isServing: false);
        await Fixture.RepairAsync();
        await WaitUntilServingAsync(routes, leader, isServing: true);
        Assert.Equal((postmaster, 1), (leader.FindPostmasterPid(), await GetTimelineAsync(leader)));

        var roles = await Fixture.WaitUntilArmedAsync();
        await Cluster.Dcs.WaitForRenewalAsync(await Cluster.ReadLeaderKeyAsync(), Timeout);
        await Fixture.PartitionAsync(leader);
        await WaitUntilServingAsync(routes, leader, isServing: false);
        Assert.True(await leader.IsWritableAsync());
        await WaitForTakeoverAsync(roles);
        await WaitUntilServingAsync(routes, roles.Standby, isServing: true);
        await Eventually.HoldsAsync($"{leader.Name} is fenced", Timeout, async () =>
        {
            var isPaused = (await routes.GetPooler(leader).GetDatabaseAsync()).IsPaused;
            var isWritable = await leader.IsWritableAsync();
            Assert.True(isPaused || !isWritable, "The pooler of the deposed primary was resumed.");
            return !isWritable;
        });
    }

    private async Task WaitUntilServingAsync(TakeoverRoutes routes, TestNode node, bool isServing)
    {
        var status = isServing ? 200 : 503;
        await Eventually.HoldsAsync($"{node.Name} answers {status}", Timeout, async () =>
            await node.Rest.CheckHealthAsync("/primary") == status
        );
        await Eventually.HoldsAsync($"{node.Name} has the floating IP address: {isServing}", Timeout, async () =>
            (await Network[node.Name].RunIpAsync("address")).Contains(Network.FloatingAddress, StringComparison.Ordinal)
            == isServing
        );
        await Eventually.HoldsAsync($"the pooler of {node.Name} serves: {isServing}", Timeout, async () =>
            (await routes.GetPooler(node).GetDatabaseAsync()).IsPaused != isServing
        );
    }
}
