using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Faults;

/// <summary>
/// Makes the leader fail repeatedly in a cluster of three hosts and three DCS members, and checks that synchronous
/// replication loses no acknowledged commit.
/// </summary>
public class SynchronousLeaderFaultTests : ClusterTestBase, IAsyncLifetime
{
    private static readonly TimeProvider Clock = TimeProvider.System;

    private TestNetwork? _network;

    [Theory]
    [InlineData("on")]
    [InlineData("quorum")]
    public async Task KeepsAcknowledgedRows_WhenLeaderFails(string mode)
    {
        var skipReason = await TestNetwork.GetUnavailableReasonAsync();
        Assert.SkipWhen(skipReason is not null, skipReason ?? "");
        _network = await TestNetwork.CreateAsync(["a", "b", "c"]);
        await StartAsync(
            new ClusterOptions
            {
                Network = _network,
                DcsMembers = 3,
                DcsOverrides = new JsonObject { ["synchronous_mode"] = mode },
            }
        );
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);
        foreach (var fault in LeaderFault.Shuffle(LeaderFault.All))
        {
            await InjectFaultAsync(fault, mode, writer);
        }

        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        var violations = await Cluster.StopWitnessAndGetViolationsAsync();
        SoakReport.AddCount(
            $"synchronous_mode {mode}: acknowledged rows",
            LeaderFault.Count,
            writer.AcknowledgedRows.Count,
            "none lost"
        );
        SoakReport.AddCount(
            $"synchronous_mode {mode}: split-brain violations",
            LeaderFault.Count,
            violations.Count,
            "none"
        );
        Assert.Empty(violations);
    }

    async ValueTask IAsyncDisposable.DisposeAsync()
    {
        await DisposeAsync();
        if (_network is not null)
        {
            await _network.DisposeAsync();
        }
    }

    private async Task InjectFaultAsync(LeaderFault fault, string mode, WriterClient writer)
    {
        await WaitForSynchronousStandbyAsync();
        var context = new LeaderFaultContext(Cluster, _network!, await Cluster.WaitForLeaderAsync(ShortTimeout));
        var started = Clock.GetTimestamp();
        await fault.Inject(context);
        await fault.WaitForReaction(context);
        await fault.Repair(context);
        await writer.WaitForCommitAsync(LongTimeout);
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        SoakReport.Add(
            $"synchronous_mode {mode}: {fault.Name}",
            1,
            $"{writer.GetLongestInterruption(started).Duration.TotalSeconds:0.0} s without a commit",
            "no limit"
        );
    }

    /// <summary>Waits until commits are synchronous. Before that, a failover may legitimately lose commits.</summary>
    private Task WaitForSynchronousStandbyAsync() =>
        Eventually.HoldsAsync("commits wait for a standby", LongTimeout, async () =>
            await Cluster.ReadDcsKeyAsync("sync") is { Value: var text }
            && JsonNode.Parse(text)!["sync_standby"] is not null
        );
}
