using System.Globalization;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Failover;

/// <summary>
/// Loses hosts under the fast failover profile. A lost host neither responds nor refuses connections.
/// </summary>
public class FastProfileHostLossTests : ClusterTestBase
{
    private static readonly TimeProvider Clock = TimeProvider.System;

    [Theory]
    [InlineData("off", "async,async")]
    [InlineData("on", "async,sync")]
    [InlineData("quorum", "quorum,quorum")]
    public async Task UsesShortLeaseOnEachLeader_WhenTwoHostsAreLostInTurn(string mode, string standbyStates)
    {
        await using var network = await CreateNetworkAsync();
        var options = ClusterOptions.FastProfile with { Dcs = TestDcsKind.Etcd, Network = network };
        options.DcsOverrides["synchronous_mode"] = mode;
        await StartAsync(options);
        await using var writer = StartWriterOnEachNode();

        var lost = await LoseLeaderAsync($"first lost host, synchronous_mode {mode}");
        await network.ReconnectAsync(lost.Name);
        lost.Start();
        await LoseLeaderAsync($"second lost host, synchronous_mode {mode}");

        await AssertNoSplitBrainAsync();
        if (mode != "off")
        {
            await AssertNoRowsLostAsync(writer, Cluster.Nodes.Where(node => node.IsRunning).ToList());
        }

        async Task<TestNode> LoseLeaderAsync(string label)
        {
            var leader = await WaitForShortLeaseAsync(standbyStates);
            await writer.WaitForCommitAsync(ShortTimeout);
            await LoseHostAsync(network, leader);
            await MeasureFailoverAsync(writer, leader, label, "6 s");
            return leader;
        }
    }

    [Fact]
    public async Task FailsOver_WhenLostHostAlsoRanEtcdLeader()
    {
        await using var network = await CreateNetworkAsync();
        await StartAsync(ClusterOptions.FastProfile with { Dcs = TestDcsKind.Etcd, Network = network, DcsMembers = 3 });
        var leader = await WaitForShortLeaseAsync("async,async");
        await using var writer = StartWriterOnEachNode();
        await writer.WaitForCommitAsync(ShortTimeout);

        (await Cluster.Etcd.GetLeaderAsync()).Freeze();
        await LoseHostAsync(network, leader);
        await MeasureFailoverAsync(writer, leader, "lost host with the etcd leader", "none; etcd renews all leases");

        await AssertNoSplitBrainAsync();
    }

    private static async Task<TestNetwork> CreateNetworkAsync()
    {
        var skipReason = await TestNetwork.GetUnavailableReasonAsync();
        Assert.SkipWhen(skipReason is not null, skipReason ?? "");
        return await TestNetwork.CreateAsync(["a", "b", "c"]);
    }

    private static async Task LoseHostAsync(TestNetwork network, TestNode node)
    {
        // The processes are suspended first, so that the network is down before their connections are closed.
        foreach (var process in LinuxProcesses.FindByWorkingDirectory(node.RootDirectory))
        {
            LinuxProcesses.Send(process.Pid, Signal.Stop);
        }

        await network.IsolateAsync(node.Name);
        await node.KillHostAsync();
    }

    private WriterClient StartWriterOnEachNode() =>
        WriterClient.StartOnEach(
            [.. Cluster.Nodes.Select(node => node.ConnectionString)],
            TimeSpan.FromMilliseconds(20)
        );

    /// <summary>Waits for a healthy cluster, and asserts that the leader's lease is that of the profile.</summary>
    private async Task<TestNode> WaitForShortLeaseAsync(string standbyStates)
    {
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        var leader = await Cluster.WaitForLeaderAsync(ShortTimeout);
        await Eventually.HoldsAsync($"the standbys are {standbyStates}", ShortTimeout, async () =>
            await leader.QueryAsync("SELECT string_agg(sync_state, ',' ORDER BY sync_state) FROM pg_stat_replication")
            == standbyStates
        );
        await Cluster.WaitForTtlAsync(5, ShortTimeout);
        await Cluster.WaitForCyclesAsync(2, ShortTimeout); // The leader records the synchronous standbys.
        Assert.InRange(
            (await Cluster.Etcd.GetRemainingTtlAsync(await Cluster.ReadLeaderKeyAsync())).TotalSeconds,
            0,
            5
        );
        return leader;
    }

    private async Task MeasureFailoverAsync(WriterClient writer, TestNode lost, string label, string goal)
    {
        var lostAt = Clock.GetTimestamp();
        await writer.WaitForCommitAsync(LongTimeout);
        await writer.WaitForRowsAsync(20, LongTimeout);
        await Cluster.WaitForLeaderAsync(ShortTimeout, otherThan: lost);
        var gap = writer.GetLongestInterruption(since: lostAt).Duration;
        TestArtifacts.RecordMeasurement(
            $"write gap with the fast profile, {label}",
            string.Create(CultureInfo.InvariantCulture, $"{gap.TotalSeconds:0.00} s"),
            goal
        );
    }
}
