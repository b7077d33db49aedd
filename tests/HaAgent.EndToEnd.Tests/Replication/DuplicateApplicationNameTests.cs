using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Replication;

/// <summary>
/// Tests what happens when another replication client confirms WAL under the <c>application_name</c> of the synchronous
/// standby.
/// </summary>
public class DuplicateApplicationNameTests : DataLossTestBase
{
    [Fact]
    public async Task KeepsRows_WhenPgReceivewalUsesTheNameOfADisconnectedStandby()
    {
        var primary = await StartAsync(TwoNodes with { DcsOverrides = new() { ["synchronous_mode"] = true } });
        var standby = GetOtherNode(primary);
        await WaitForSynchronousStandbyAsync(primary);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(LongTimeout);
        var walsender = await primary.QueryAsync("SELECT pid FROM pg_stat_replication");

        await using var impostor = StartPgReceivewal(primary, standby.Name);
        await Eventually.HoldsAsync("pg_receivewal streams", LongTimeout, async () =>
            await primary.QueryAsync("SELECT count(flush_lsn) FROM pg_stat_replication") == "2"
        );
        using (SuspendedProcess.SuspendWalReceiver(standby)) // so that the standby cannot reconnect
        {
            await primary.QueryAsync($"SELECT pg_terminate_backend({walsender})");
            var target = writer.AcknowledgedRows.Count + Rows;
            await Eventually.HoldsAsync("the leader reports the client or acknowledges more rows", LongTimeout, () =>
                primary.HasLogged(LogId.StandbyNameAmbiguous) || writer.AcknowledgedRows.Count >= target
            );
            await TestCluster.WaitForCyclesAsync(primary, 3, LongTimeout);
            Assert.False(impostor.HasExited, impostor.ReadOutputTail());
            await Cluster.KillHostAndRevokeLeaseAsync(primary);
        }

        await impostor.KillAsync();
        if (!await BecomesWritableAsync(standby))
        {
            primary.Start();
        }

        await AssertLeaderHasAllRowsAsync(writer);
        primary.AssertLogged(LogId.StandbyNameAmbiguous);
    }

    private ChildProcess StartPgReceivewal(TestNode source, string applicationName)
    {
        var server = source.Configuration;
        var conninfo = $"{server.ReplicationConninfo} application_name={applicationName}";
        var archive = TempDirectory.CreateIn(Cluster.RootDirectory, "archive");

        // The next status message from pg_receivewal releases the commits that wait for the real standby, so make it
        // send one every second.
        return ChildProcess.Start(
            new ChildProcessSpec(
                Path.Combine(server.BinDirectory, "pg_receivewal"),
                ["--synchronous", "--status-interval=1", "--directory", archive, "--dbname", conninfo]
            )
            {
                LogFile = Path.Combine(Cluster.RootDirectory, "pg_receivewal.log"),
                Environment = new Dictionary<string, string?> { ["PGPASSWORD"] = server.ReplicationPassword },
            }
        );
    }
}
