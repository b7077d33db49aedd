using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Switchover;

/// <summary>
/// Tests a switchover whose shutdown is blocked. PostgreSQL waits indefinitely for <c>archive_command</c>, and waits
/// one minute for an unresponsive replica.
/// </summary>
public class BlockedShutdownTests : ClusterTestBase
{
    /// <summary>Shorter than the minute that PostgreSQL would wait, but long enough for a busy machine.</summary>
    private static readonly TimeSpan SwitchoverTimeout = TimeSpan.FromSeconds(40);

    [Fact]
    public async Task SwitchesOverAndKeepsRows_WhenArchiverAndReplicaHang()
    {
        using var directory = TempDirectory.Create("h");
        var hangFile = directory.GetFilePath("hang");
        var command = $"while test -e {ShellText.Quote(hangFile)}; do sleep 0.1; done";
        var archiving = new JsonObject { ["archive_mode"] = "on", ["archive_command"] = command };
        var oldLeader = await StartAsync(
            new ClusterOptions
            {
                DcsOverrides = new() { ["postgresql"] = new JsonObject { ["parameters"] = archiving } },
            }
        );
        var candidate = Cluster.Nodes.First(n => n != oldLeader);
        var hung = Cluster.Nodes.Last(n => n != oldLeader);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        await File.WriteAllTextAsync(hangFile, "");
        await oldLeader.QueryAsync("SELECT pg_switch_wal()");
        await Eventually.HoldsAsync("the archiver hangs", ShortTimeout, () =>
            oldLeader
                .GetPostgresProcesses()
                .Any(process => process.Title.Contains("archiver archiving", StringComparison.Ordinal))
        );
        var restarted = await oldLeader.Rest.PostAsync("/restart", []);
        Assert.Equal((200, "restarted successfully"), (restarted.StatusCode, restarted.Body));
        await Cluster.WaitForReplicasAsync(2, LongTimeout);

        using (SuspendedProcess.SuspendWalReceiver(hung))
        {
            // This is more WAL than the socket buffers hold, so the walsender blocks and cannot finish at shutdown.
            await oldLeader.QueryAsync(
                "SELECT count(pg_logical_emit_message(false, '', repeat('x', 1000000))) FROM generate_series(1, 30)"
            );
            var switchover = oldLeader.Rest.PostAsync(
                "/switchover",
                new() { ["leader"] = oldLeader.Name, ["candidate"] = candidate.Name }
            );
            await Cluster.WaitForLeaderAsync(candidate, SwitchoverTimeout);
            await writer.WaitForCommitAsync(ShortTimeout);
            await switchover;
        }

        TestArtifacts.RecordMeasurement(
            "write interruption with a hung archiver and a hung replica",
            writer.GetLongestInterruption().Duration,
            "15 s"
        );
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        await AssertReportsBacklogAsync(oldLeader);
        File.Delete(hangFile);
        await Eventually.HoldsAsync("the backlog is archived", LongTimeout, async () =>
            await GetMetricAsync(oldLeader, "haagent_unarchived_wal_files") == "0"
        );
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    private async Task AssertReportsBacklogAsync(TestNode node)
    {
        Assert.NotEqual("0", await GetMetricAsync(node, "haagent_unarchived_wal_files"));
        Assert.Matches($"{node.Name}: [0-9]+ WAL file", (await Cluster.Ctl.RunAsync(["list"])).ToString());
        var report = (await Cluster.Ctl.RunAsync(["doctor", "--format", "json"])).ToString();
        Assert.Contains("change of the primary are not archived yet", report, StringComparison.Ordinal);
        Assert.DoesNotContain("archive_off", report, StringComparison.Ordinal);
    }
}
