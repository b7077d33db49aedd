using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>Another replication client acknowledges commits under the name of the synchronous standby.</summary>
public class DuplicateApplicationNameTests : DataLossTest
{
    [Fact]
    public async Task KeepsRows_WhenPgReceivewalUsesTheNameOfADisconnectedStandby()
    {
        var primary = await StartAsync(TwoNodes with { MoreDcs = new() { ["synchronous_mode"] = true } });
        var standby = OtherThan(primary);
        await WaitForSynchronousStandbyAsync(primary);
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Patience);
        var walsender = await primary.QueryAsync("SELECT pid FROM pg_stat_replication");

        await using var impostor = StartPgReceivewal(primary, standby.Name);
        await Eventually.HoldsAsync("pg_receivewal streams", Patience, async () =>
            await primary.QueryAsync("SELECT count(flush_lsn) FROM pg_stat_replication") == "2"
        );
        using (StoppedProcess.ReceiverOf(standby)) // so that it cannot reconnect
        {
            await primary.QueryAsync($"SELECT pg_terminate_backend({walsender})");
            var target = writer.Acknowledged.Count + Rows;
            await Eventually.HoldsAsync("the leader reports the client or acknowledges more rows", Patience, () =>
                CountLogLines(primary, "application_name") > 0 || writer.Acknowledged.Count >= target
            );
            await TestCluster.WaitForCyclesAsync(primary, 3, Patience);
            Assert.False(impostor.HasExited, impostor.LastOutput());
            await Cluster.LoseHostAndLeaseAsync(primary);
        }

        await impostor.KillAsync();
        if (!await BecomesWritableAsync(standby))
        {
            primary.Start();
        }

        await AssertLeaderHasAllRowsAsync(writer);
        AssertLogged("application_name", primary);
    }

    private ChildProcess StartPgReceivewal(AgentProcess source, string applicationName)
    {
        var server = source.Configuration;
        var conninfo = $"{server.ReplicationConninfo} application_name={applicationName}";
        var archive = TempFolder.CreateIn(Cluster.Folder, "archive");

        // Commits that waited for the real standby are released by the next status message, so send one every second.
        return ChildProcess.Start(
            new ChildProcessSpec(
                Path.Combine(server.BinFolder, "pg_receivewal"),
                ["--synchronous", "--status-interval=1", "--directory", archive, "--dbname", conninfo]
            )
            {
                LogFile = Path.Combine(Cluster.Folder, "pg_receivewal.log"),
                Environment = new Dictionary<string, string?> { ["PGPASSWORD"] = server.ReplicationPassword },
            }
        );
    }
}
