using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Restore;

/// <summary>
/// Tests that a synchronous standby does not win the next election after its data has been replaced by older data.
/// </summary>
public class RebuiltStandbyTests : DataLossTestBase
{
    private static readonly ClusterOptions StrictSynchronousOptions = TwoNodes with
    {
        DcsOverrides = new() { ["synchronous_mode"] = true, ["synchronous_mode_strict"] = true },
    };

    [Fact]
    public async Task DoesNotPromoteStandby_WhenReinitRestoredAnOlderBackup()
    {
        using var directory = TempDirectory.Create("backup");
        var primary = await StartAsync(
            StrictSynchronousOptions with
            {
                LocalOverrides = CreateRestoreMethod(directory),
            }
        );
        var standby = GetOtherNode(primary);
        await WaitForSynchronousStandbyAsync(primary);
        await TakeBaseBackupAsync(primary, directory.GetFilePath("backup"));
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForRowsAsync(Rows, LongTimeout);

        await RunCtlAsync(Cluster, "reinit", Cluster.Scope, standby.Name, "--force");
        await Eventually.HoldsAsync("the backup is restored", LongTimeout, () =>
            File.Exists(directory.GetFilePath("restored"))
        );
        var leaderKey = await Cluster.ReadLeaderKeyAsync();
        await primary.KillHostAsync();
        File.Delete(directory.GetFilePath("restored"));
        await Cluster.Dcs.RevokeLeaseAsync(leaderKey);

        await AssertStandbyWaitsForPrimaryAsync(writer, primary, standby);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task DoesNotPromoteStandby_WhenItsDataWasReplacedByHand(bool wholeDisk)
    {
        var primary = await StartAsync(StrictSynchronousOptions);
        var standby = GetOtherNode(primary);
        await WaitForSynchronousStandbyAsync(primary);
        using var snapshot = await NodeDiskSnapshot.TakeAsync(standby);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForRowsAsync(Rows, LongTimeout);
        await WaitUntilLsnIsPublishedAsync(primary);

        Assert.Equal(0, await standby.StopAsync(LongTimeout));
        await (wholeDisk ? snapshot.RevertDiskAsync() : snapshot.RevertDataDirectoryAsync());
        await Cluster.KillHostAndRevokeLeaseAsync(primary);
        standby.Start();

        await AssertStandbyWaitsForPrimaryAsync(writer, primary, standby);
    }

    private async Task AssertStandbyWaitsForPrimaryAsync(WriterClient writer, TestNode primary, TestNode standby)
    {
        await WaitUntilAcceptingConnectionsAsync(standby);
        var wasPromoted = await BecomesWritableAsync(standby);
        primary.Start();
        await Cluster.WaitForReplicasAsync(1, RecoveryTimeout);
        await writer.WaitForCommitAsync(LongTimeout);

        var leader = await AssertLeaderHasAllRowsAsync(writer);
        Assert.False(wasPromoted, $"{standby.Name} was promoted with old data.");
        Assert.Equal(primary.Name, leader.Name);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
    }

    /// <summary>
    /// Configures a replica creation method that restores the directory <c>backup</c>, creates the file
    /// <c>restored</c>, and then waits until the test deletes that file. Until then, the standby cannot catch up. If
    /// <c>backup</c> does not exist, the method fails and the agent falls back to <c>pg_basebackup</c>.
    /// </summary>
    private static JsonObject CreateRestoreMethod(TempDirectory directory)
    {
        var script = directory.GetFilePath("restore");
        File.WriteAllText(
            script,
            """
            #!/bin/sh -e
            cd "$(dirname "$0")"
            test -d backup
            for argument; do case $argument in --datadir=*) cp -a backup/. "${argument#*=}" ;; esac; done
            touch restored
            while test -e restored; do sleep 0.1; done
            """
        );
        File.SetUnixFileMode(script, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        ServiceUser.TakeOwnership(script);
        return new()
        {
            ["postgresql"] = new JsonObject
            {
                ["create_replica_methods"] = new JsonArray("restore", "basebackup"),
                ["restore"] = new JsonObject { ["command"] = ShellText.Quote(script) },
            },
        };
    }

    private static async Task TakeBaseBackupAsync(TestNode source, string target)
    {
        var server = source.Configuration;
        var result = await CommandRunner.RunAsync(
            Path.Combine(server.BinDirectory, "pg_basebackup"),
            ["--pgdata", target, "--dbname", server.ReplicationConninfo, "--checkpoint=fast", "--no-sync"],
            LongTimeout,
            environment: new Dictionary<string, string?> { ["PGPASSWORD"] = server.ReplicationPassword },
            unprivileged: true
        );
        result.EnsureSuccess();
    }
}
