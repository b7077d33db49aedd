using System.Globalization;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Switchover;

[Collection(nameof(NonParallel))]
public class ClusterSwitchoverTests : ClusterTestBase
{
    [Fact]
    public async Task KeepsRowsAndWaitsForNoCycle_WhenCandidateIsNamed()
    {
        var oldLeader = await StartAsync(
            new ClusterOptions
            {
                TtlSeconds = 30,
                LoopWaitSeconds = 10,
                RetryTimeoutSeconds = 10,
            }
        );
        var candidate = Cluster.Nodes.Last(n => n != oldLeader);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        var switched = await Cluster.Ctl.RunAsync([
            "switchover",
            "--leader",
            oldLeader.Name,
            "--candidate",
            candidate.Name,
            "--force",
        ]);
        Assert.True(switched.ExitCode == 0, switched.Err);
        Assert.Contains($"Successfully switched over to \"{candidate.Name}\"", switched.Out, StringComparison.Ordinal);
        await Cluster.WaitForLeaderAsync(candidate, ShortTimeout);
        await writer.WaitForCommitAsync(ShortTimeout);
        var interruption = writer.GetLongestInterruption().Duration;
        TestArtifacts.RecordMeasurement(
            "write interruption during a switchover with default settings",
            interruption,
            "0.3 s"
        );
        Assert.True(
            interruption < TimeSpan.FromSeconds(8),
            $"Writes were interrupted for {interruption}, as if an agent had waited for a cycle or for the lease."
        );

        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        await AssertWritableAsync(candidate.Name);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task SucceedsRepeatedly()
    {
        var leader = await StartAsync(new ClusterOptions());
        await using var writer = Cluster.StartWriter(WriteInterval);
        for (var round = 0; round < 3; round++)
        {
            await writer.WaitForCommitAsync(ShortTimeout);
            var response = await leader.Rest.PostAsync("/switchover", new() { ["leader"] = leader.Name });
            Assert.True(response.StatusCode == 200, $"round {round}: {response.StatusCode} {response.Body}");
            leader = await Cluster.WaitForLeaderAsync(ShortTimeout, otherThan: leader);
            await Cluster.WaitForReplicasAsync(2, LongTimeout);
        }

        await AssertWritableAsync(leader.Name);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task RunsAtScheduledTime()
    {
        var oldLeader = await StartAsync(new ClusterOptions());
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        var candidate = Cluster.Nodes.Last(n => n != oldLeader);
        var later = DateTimeOffset.UtcNow.AddSeconds(3).ToString("O", CultureInfo.InvariantCulture);
        var response = await oldLeader.Rest.PostAsync(
            "/switchover",
            new()
            {
                ["leader"] = oldLeader.Name,
                ["candidate"] = candidate.Name,
                ["scheduled_at"] = later,
            }
        );
        Assert.Equal((202, "Switchover scheduled"), (response.StatusCode, response.Body));
        Assert.NotNull((await oldLeader.Rest.GetAsync("/cluster")).Json["scheduled_switchover"]?["at"]);
        await Cluster.WaitForLeaderAsync(candidate, ShortTimeout);
        Assert.Null((await oldLeader.Rest.GetAsync("/cluster")).Json["scheduled_switchover"]);
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        await Eventually.HoldsAsync(
            "the metrics show the phases",
            ShortTimeout,
            async () => (await GetHandoverPhasesAsync(candidate)).Any(),
            TestContext.Current.CancellationToken
        );
        Assert.Equal(["detection", "fence", "lock", "promotion", "routing"], await GetHandoverPhasesAsync(candidate));
        await AssertWritableAsync(candidate.Name);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    [Extended]
    public async Task MovesHaProxyClientsAndClosesOldSessions()
    {
        var oldLeader = await StartAsync(new ClusterOptions { UseHaProxy = true });
        var haproxy = Cluster.HaProxy!;
        await Eventually.HoldsAsync(
            "HAProxy sends writers to the leader and readers to the replicas",
            ShortTimeout,
            async () =>
                (await haproxy.GetUpServersAsync(write: true)).SequenceEqual([oldLeader.Name])
                && (await haproxy.GetUpServersAsync(write: false)).Count == 2
        );
        await using var session = new NpgsqlConnection(
            Cluster.GetHaProxyConnectionString(haproxy.WritePort) + ";Timeout=15"
        );
        await session.OpenAsync();
        await using var writer = Cluster.StartWriterThroughHaProxy(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        var response = await oldLeader.Rest.PostAsync("/switchover", new() { ["leader"] = oldLeader.Name });
        Assert.True(response.StatusCode == 200, $"{response.StatusCode} {response.Body}");
        var leader = await Cluster.WaitForLeaderAsync(ShortTimeout, otherThan: oldLeader);
        await writer.WaitForCommitAsync(ShortTimeout);
        TestArtifacts.RecordMeasurement(
            "write interruption during a switchover, through HAProxy",
            writer.GetLongestInterruption().Duration,
            "2.5 s"
        );

        await Eventually.HoldsAsync(
            "HAProxy sends writers to the new leader and readers to the others",
            LongTimeout,
            async () =>
                (await haproxy.GetUpServersAsync(write: true)).SequenceEqual([leader.Name])
                && (await haproxy.GetUpServersAsync(write: false))
                    .Order()
                    .SequenceEqual(Cluster.Nodes.Where(n => n != leader).Select(n => n.Name).Order())
        );
        await Assert.ThrowsAnyAsync<NpgsqlException>(async () =>
        {
            await using var command = new NpgsqlCommand($"INSERT INTO {WriterClient.Table} VALUES (-2)", session);
            await command.ExecuteNonQueryAsync();
        });
        await using var readSession = new NpgsqlConnection(
            Cluster.GetHaProxyConnectionString(haproxy.ReadPort) + ";Timeout=15"
        );
        await readSession.OpenAsync();
        await using var inRecovery = new NpgsqlCommand("SELECT pg_is_in_recovery()", readSession);
        Assert.Equal(true, await inRecovery.ExecuteScalarAsync());
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task FailsAndKeepsOldPrimary_WhenShutdownHangs()
    {
        var oldLeader = await StartAsync(
            new ClusterOptions
            {
                DcsOverrides = new() { ["primary_stop_timeout"] = 2, ["synchronous_mode"] = true },
            }
        );
        await WaitForSyncStandbysAsync(1);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);
        await using var suspendedSession = await oldLeader.ConnectAsync();
        LinuxProcesses.Suspend(suspendedSession.ProcessID); // the shutdown waits for this backend

        var response = await oldLeader.Rest.PostAsync("/switchover", new() { ["leader"] = oldLeader.Name });
        Assert.True(response.StatusCode == 503, $"{response.StatusCode} {response.Body}");
        await Cluster.WaitForLeaderAsync(oldLeader, LongTimeout);
        await writer.WaitForCommitAsync(ShortTimeout);
        oldLeader.AssertDecided("H40", "did not shut down cleanly");

        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    /// <summary>Returns the phases of the last handover that the node reports in its metrics.</summary>
    private static async Task<IEnumerable<string>> GetHandoverPhasesAsync(TestNode node) =>
        (await node.Rest.GetAsync("/metrics"))
            .Body.Split('\n')
            .Where(line => line.StartsWith("haagent_last_handover_milliseconds{", StringComparison.Ordinal))
            .Select(line => line.Split("phase=\"")[1].Split('"')[0]);
}
