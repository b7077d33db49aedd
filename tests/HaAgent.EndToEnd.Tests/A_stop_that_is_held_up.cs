using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// During a shutdown, PostgreSQL waits indefinitely for <c>archive_command</c>, and one minute for an unresponsive
/// replica.
/// </summary>
public class A_stop_that_is_held_up : ClusterTest
{
    /// <summary>Shorter than the minute that PostgreSQL would wait, but long enough for a busy machine.</summary>
    private static readonly TimeSpan Bound = TimeSpan.FromSeconds(40);

    [Fact]
    public async Task By_an_archiver_or_a_replica_that_hangs_keeps_clients_waiting_for_seconds_only_and_loses_nothing()
    {
        using var folder = TempFolder.Create("h");
        var hang = folder.File("hang");
        var command = $"while test -e {ShellText.Quote(hang)}; do sleep 0.1; done";
        var archiving = new JsonObject { ["archive_mode"] = "on", ["archive_command"] = command };
        var old = await StartAsync(
            new ClusterOptions { MoreDcs = new() { ["postgresql"] = new JsonObject { ["parameters"] = archiving } } }
        );
        var (candidate, hung) = (Cluster.Nodes.First(n => n != old), Cluster.Nodes.Last(n => n != old));
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);

        await File.WriteAllTextAsync(hang, "");
        await old.QueryAsync("SELECT pg_switch_wal()");
        await Eventually.HoldsAsync("the archiver hangs", Soon, () =>
            old.PostgresProcesses()
                .Any(process => process.Title.Contains("archiver archiving", StringComparison.Ordinal))
        );
        var restarted = await old.Rest.PostAsync("/restart", []);
        Assert.Equal((200, "restarted successfully"), (restarted.Code, restarted.Body));
        await Cluster.WaitForReplicasAsync(2, Patience);

        using (StoppedProcess.ReceiverOf(hung))
        {
            // This is more WAL than the socket buffers hold, so the walsender blocks and cannot finish at shutdown.
            await old.QueryAsync(
                "SELECT count(pg_logical_emit_message(false, '', repeat('x', 1000000))) FROM generate_series(1, 30)"
            );
            var answer = old.Rest.PostAsync(
                "/switchover",
                new() { ["leader"] = old.Name, ["candidate"] = candidate.Name }
            );
            await Cluster.WaitForLeaderAsync(candidate, Bound);
            await writer.NextAcknowledgementAsync(Soon);
            await answer;
        }

        Measured.Note(
            "write interruption with a hung archiver and a hung replica",
            writer.LongestInterruption().Length,
            "15 s"
        );
        File.Delete(hang);
        await Cluster.WaitForReplicasAsync(2, Patience);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }
}
