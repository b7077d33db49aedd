using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Switchover;

[Collection(nameof(NonParallel))]
public class SynchronousSwitchoverSoakTests : ClusterTestBase
{
    private const int Rounds = 5;

    private static readonly TimeProvider Clock = TimeProvider.System;

    /// <summary>
    /// Uses the same cluster and client for all modes. <c>./build.sh soak switchovers</c> prints the results.
    /// </summary>
    [Fact(Explicit = true)]
    public async Task KeepsRowsAndOneWriter_InEachSynchronousMode()
    {
        await StartAsync(new ClusterOptions { LoopWaitSeconds = 10 });
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);
        foreach (var mode in (string[])["off", "on", "quorum"])
        {
            var patched = await (await Cluster.WaitForLeaderAsync(ShortTimeout)).Rest.PatchConfigAsync(
                new() { ["synchronous_mode"] = mode }
            );
            Assert.True(patched.StatusCode == 200, patched.Body);
            var gaps = new List<TimeSpan>();
            for (var round = 0; round < Rounds; round++)
            {
                gaps.Add(await MeasureSwitchoverAsync(writer, mode));
            }

            TestArtifacts.RecordMeasurement(
                $"write interruption during a switchover, synchronous_mode {mode}",
                string.Join(", ", gaps.Select(gap => gap.TotalSeconds.ToString("0.00", CultureInfo.InvariantCulture)))
                    + " s",
                "none"
            );
        }

        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    private async Task<TimeSpan> MeasureSwitchoverAsync(WriterClient writer, string mode)
    {
        var leader = await Cluster.WaitForLeaderAsync(ShortTimeout);
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        var candidate = await Eventually.FindAsync("a standby is eligible for the switchover", LongTimeout, async () =>
        {
            var syncStandbys =
                mode == "off"
                    ? null
                    : (string?)JsonNode.Parse((await Cluster.ReadDcsKeyAsync("sync"))?.Value ?? "{}")!["sync_standby"];
            return Cluster.Nodes.FirstOrDefault(node =>
                node != leader && (mode == "off" || (syncStandbys ?? "").Split(',').Contains(node.Name))
            );
        });
        var started = Clock.GetTimestamp();
        var response = await leader.Rest.PostAsync(
            "/switchover",
            new() { ["leader"] = leader.Name, ["candidate"] = candidate.Name }
        );
        Assert.True(response.StatusCode == 200, response.Body);
        await writer.WaitForCommitAsync(LongTimeout);
        return writer.GetLongestInterruption(started).Duration;
    }
}
