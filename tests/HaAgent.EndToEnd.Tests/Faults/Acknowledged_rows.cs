using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.GuardFigures;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Faults;

/// <summary>Three hosts, three members of etcd, a client that remembers what it was promised, and one fault of the leader after the other.</summary>
public class Acknowledged_rows : ClusterTest, IAsyncLifetime
{
    /// <summary>How many faults: one by default, more with <c>./build.sh soak faults</c>. <c>COUNT,SEED</c>.</summary>
    internal static readonly int[] Wanted =
    [
        .. (Environment.GetEnvironmentVariable("HAAGENT_FAULTS") is { Length: > 0 } given ? given : "1,4")
            .Split(',')
            .Select(number => int.Parse(number, CultureInfo.InvariantCulture)),
    ];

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
        foreach (var fault in LeaderFault.Draw(LeaderFault.All, count: Wanted[0], seed: Wanted[1]))
        {
            await PlayAsync(fault, mode, writer);
        }

        await AssertNothingLostAsync(writer, Cluster.Nodes);
        var violations = await Cluster.SecondWriterAsync();
        FigureTable.Count(
            $"synchronous_mode {mode}: acknowledged rows",
            Wanted[0],
            writer.Acknowledged.Count,
            "none lost"
        );
        FigureTable.Count(
            $"synchronous_mode {mode}: writes on two servers at a time",
            Wanted[0],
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
        var scene = new Scene(Cluster, _network!, await Cluster.WaitForLeaderAsync(Soon)); // the test has made it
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
            "printed only"
        );
    }

    /// <summary>A commit waits for a standby: before that, a lost leader may take with it what it alone has.</summary>
    private Task PromisedAsync() =>
        Eventually.HoldsAsync("commits wait for a standby", Patience, async () =>
            await Cluster.ReadStoreAsync("sync") is { Value: var text }
            && JsonNode.Parse(text)!["sync_standby"] is not null
        );
}
