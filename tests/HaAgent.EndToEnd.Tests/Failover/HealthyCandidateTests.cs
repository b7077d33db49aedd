using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Failover;

/// <summary>Tests that a replica with every acknowledged commit takes over, or keeps the primary writable.</summary>
public class HealthyCandidateTests : ClusterTestBase
{
    private const int MinBulkLoadWalBytes = 25_000_000;

    /// <summary>Writes more WAL than <c>maximum_lag_on_failover</c> allows and than the socket buffers hold.</summary>
    private const string BulkLoad =
        "SELECT count(pg_logical_emit_message(false, '', repeat('x', 1000000))) FROM generate_series(1, 30)";

    /// <summary>Shorter than the minute that PostgreSQL would wait, but long enough for a busy machine.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(40);

    [Theory]
    [InlineData(false)] // The WAL sender waits for the standby after the shutdown checkpoint.
    [InlineData(true)] // The WAL sender blocks on its socket, and so delays the shutdown checkpoint.
    public async Task TakesOverAfterCleanStop_WhenOtherQuorumStandbyHangs(bool isSocketFull)
    {
        var oldLeader = await StartAsync(
            new ClusterOptions { DcsOverrides = new() { ["synchronous_mode"] = "quorum" } }
        );
        var standbys = await WaitForSyncStandbysAsync(2);
        var healthy = standbys[0];
        var hung = standbys[1];
        await using var writer = Cluster.StartWriter(WriteInterval);
        using (SuspendedProcess.SuspendWalReceiver(hung))
        {
            hung.Agent.Send(Signal.Stop);
            await oldLeader.QueryAsync(isSocketFull ? BulkLoad : "SELECT 1");
            await writer.WaitForCommitAsync(ShortTimeout);

            Assert.Equal(0, await oldLeader.StopAsync(StopTimeout));

            await Eventually.HoldsAsync($"{healthy.Name} is promoted", ShortTimeout, healthy.IsWritableAsync);
            hung.Agent.Send(Signal.Continue);
        }

        await writer.WaitForCommitAsync(LongTimeout);
        await AssertNoRowsLostAsync(writer, healthy);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task PromotesSynchronousStandby_WhenItLacksUncommittedBulkLoad()
    {
        var oldLeader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                LoopWaitSeconds = 1,

                // Without strict mode, the primary could give up its stalled standby before it is killed.
                DcsOverrides = new() { ["synchronous_mode"] = true, ["synchronous_mode_strict"] = true },
            }
        );
        var standby = (await WaitForSyncStandbysAsync(1))[0];
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        using (SuspendedProcess.SuspendWalReceiver(standby))
        {
            var before = await GetOptimeAsync();
            await oldLeader.QueryAsync(BulkLoad);
            await Eventually.HoldsAsync("/status shows the bulk load", ShortTimeout, async () =>
                await GetOptimeAsync() > before + MinBulkLoadWalBytes
            );
            await Cluster.KillHostAndRevokeLeaseAsync(oldLeader);
        }

        await Cluster.WaitForLeaderAsync(standby, LongTimeout);
        await standby.Rest.PatchConfigAsync(new() { ["synchronous_mode_strict"] = false });
        await AssertNoRowsLostAsync(writer, standby);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task TakesOverAgain_WhenSuccessorCrashesAndCannotStart()
    {
        // The first leader would abstain for longer than the test waits.
        var first = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                TtlSeconds = 300,
                LoopWaitSeconds = 2,
                DcsOverrides = new() { ["primary_start_timeout"] = 0 },
            }
        );
        first.KillPostgres();
        var second = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: first);
        await Cluster.WaitUntilStreamingAsync(first, LongTimeout);

        // The abstention ends only when the first leader has read that its successor runs as primary.
        await Eventually.HoldsAsync($"{second.Name} publishes its role", LongTimeout, async () =>
            await Cluster.ReadDcsKeyAsync($"members/{second.Name}") is { } member
            && (string?)JsonNode.Parse(member.Value)!["role"] is "primary" or "master"
        );
        await TestCluster.WaitForCyclesAsync(first, 1, LongTimeout);

        second.PreventPostgresStart();
        second.KillPostgres();

        await Cluster.WaitForLeaderAsync(first, LongTimeout);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task RestartsSynchronousStandby_WhenItCrashesInFailsafeMode()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                DcsOverrides = new() { ["synchronous_mode"] = true, ["failsafe_mode"] = true },
            }
        );
        var standby = (await WaitForSyncStandbysAsync(1))[0];
        await using var writer = Cluster.StartWriter(WriteInterval);
        await Eventually.HoldsAsync("the failsafe key lists the standby", ShortTimeout, async () =>
        {
            var response = await leader.Rest.GetAsync("/failsafe");
            return response.StatusCode == 200 && response.Json is JsonObject { Count: 2 };
        });
        await Cluster.Dcs.KillAllAsync();
        await Eventually.HoldsAsync("the standby has given a promise", LongTimeout, async () =>
            (await standby.Rest.GetStatusAsync())?["failsafe_mode_is_active"] is not null
        );

        standby.KillPostgres();

        await writer.WaitForCommitAsync(LongTimeout);
        await AssertWritableAsync(leader.Name);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    private async Task<long> GetOptimeAsync() =>
        (long?)JsonNode.Parse((await Cluster.ReadDcsKeyAsync("status"))?.Value ?? "{}")?["optime"] ?? 0;
}
