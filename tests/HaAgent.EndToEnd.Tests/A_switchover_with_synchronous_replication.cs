using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

[Collection(nameof(Undisturbed))]
public class A_switchover_with_synchronous_replication : ClusterTest
{
    private const int Rounds = 5;

    private static readonly TimeProvider Clock = TimeProvider.System;

    /// <summary>
    /// Uses the same cluster and client for all modes. <c>./build.sh soak switchovers</c> prints the results.
    /// </summary>
    [Fact(Explicit = true)]
    public async Task Interrupts_writing_a_little_longer_than_one_without()
    {
        await StartAsync(new ClusterOptions { LoopWaitSeconds = 10 });
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);
        foreach (var mode in (string[])["off", "on", "quorum"])
        {
            var answer = await (await Cluster.WaitForLeaderAsync(Soon)).Rest.PatchConfigAsync(
                new() { ["synchronous_mode"] = mode }
            );
            Assert.True(answer.Code == 200, answer.Body);
            var gaps = new List<TimeSpan>();
            for (var round = 0; round < Rounds; round++)
            {
                gaps.Add(await SwitchOverAsync(writer, mode));
            }

            Measured.Note(
                $"write interruption during a switchover, synchronous_mode {mode}",
                string.Join(", ", gaps.Select(gap => gap.TotalSeconds.ToString("0.00", CultureInfo.InvariantCulture)))
                    + " s",
                "none"
            );
        }

        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }

    private async Task<TimeSpan> SwitchOverAsync(WriterClient writer, string mode)
    {
        var leader = await Cluster.WaitForLeaderAsync(Soon);
        await Cluster.WaitForReplicasAsync(2, Patience);
        var candidate = await Eventually.YieldsAsync("a standby is eligible for the switchover", Patience, async () =>
        {
            var named =
                mode == "off"
                    ? null
                    : (string?)JsonNode.Parse((await Cluster.ReadStoreAsync("sync"))?.Value ?? "{}")!["sync_standby"];
            return Cluster.Nodes.FirstOrDefault(node =>
                node != leader && (mode == "off" || (named ?? "").Split(',').Contains(node.Name))
            );
        });
        var began = Clock.GetTimestamp();
        var asked = await leader.Rest.PostAsync(
            "/switchover",
            new() { ["leader"] = leader.Name, ["candidate"] = candidate.Name }
        );
        Assert.True(asked.Code == 200, asked.Body);
        await writer.NextAcknowledgementAsync(Patience);
        return writer.LongestInterruption(began).Length;
    }
}
