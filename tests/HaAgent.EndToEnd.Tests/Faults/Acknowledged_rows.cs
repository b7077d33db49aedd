using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.GuardFigures;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Faults;

/// <summary>
/// Injects a series of leader faults into a cluster of three hosts and three etcd members, and checks that synchronous
/// replication loses no acknowledged commit.
/// </summary>
public class Acknowledged_rows : ClusterTest, IAsyncLifetime
{
    private static readonly TimeProvider Clock = TimeProvider.System;

    private TestNetwork? _network;

    [Theory]
    [InlineData("on")]
    [InlineData("quorum")]
    public async Task Survive_whatever_happens_to_the_leader(string mode)
    {
        var refused = await TestNetwork.RefusedAsync();
        Assert.SkipWhen(refused is not null, refused ?? "");
        _network = await TestNetwork.CreateAsync(["a", "b", "c"]);
        await StartAsync(
            new ClusterOptions
            {
                Network = _network,
                EtcdMembers = 3,
                MoreDcs = new JsonObject { ["synchronous_mode"] = mode },
            }
        );
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);
        foreach (var fault in LeaderFault.Draw(LeaderFault.All))
        {
            await PlayAsync(fault, mode, writer);
        }

        await AssertNothingLostAsync(writer, Cluster.Nodes);
        var violations = await Cluster.SecondWriterAsync();
        FigureTable.Count(
            $"synchronous_mode {mode}: acknowledged rows",
            LeaderFault.Count,
            writer.Acknowledged.Count,
            "none lost"
        );
        FigureTable.Count(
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

    private async Task PlayAsync(LeaderFault fault, string mode, WriterClient writer)
    {
        await PromisedAsync();
        var scene = new Scene(Cluster, _network!, await Cluster.WaitForLeaderAsync(Soon));
        var began = Clock.GetTimestamp();
        await fault.Begin(scene);
        await fault.Until(scene);
        await fault.End(scene);
        await writer.NextAcknowledgementAsync(Patience);
        await Cluster.WaitForReplicasAsync(2, Patience);
        FigureTable.Add(
            $"synchronous_mode {mode}: {fault.Name}",
            1,
            $"{writer.LongestInterruption(began).Length.TotalSeconds:0.0} s without a commit",
            "no limit"
        );
    }

    /// <summary>Waits until commits are synchronous. Before that, a failover may legitimately lose commits.</summary>
    private Task PromisedAsync() =>
        Eventually.HoldsAsync("commits wait for a standby", Patience, async () =>
            await Cluster.ReadStoreAsync("sync") is { Value: var text }
            && JsonNode.Parse(text)!["sync_standby"] is not null
        );
}
