using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>A synchronous standby whose data was replaced by older data must not win the next election.</summary>
public class RebuiltStandbyTests : DataLossTest
{
    private static readonly ClusterOptions Strict = TwoNodes with
    {
        MoreDcs = new() { ["synchronous_mode"] = true, ["synchronous_mode_strict"] = true },
    };

    [Fact]
    public async Task DoesNotPromoteStandby_WhenReinitRestoredAnOlderBackup()
    {
        using var folder = TempFolder.Create("backup");
        var primary = await StartAsync(Strict with { MoreLocal = CreateRestoreMethod(folder) });
        var standby = OtherThan(primary);
        await WaitForSynchronousStandbyAsync(primary);
        await TakeBaseBackupAsync(primary, folder.File("backup"));
        await using var writer = Cluster.StartWriter(Pace);
        await writer.WaitForRowsAsync(Rows, Patience);

        await RunCtlAsync(Cluster, "reinit", Cluster.Scope, standby.Name, "--force");
        await Eventually.HoldsAsync("the backup is restored", Patience, () => File.Exists(folder.File("restored")));
        var lease = await Cluster.LeaderKeyAsync();
        await primary.LoseHostAsync();
        File.Delete(folder.File("restored"));
        await Cluster.Store.EndLeaseAsync(lease);

        await AssertStandbyWaitsForPrimaryAsync(writer, primary, standby);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task DoesNotPromoteStandby_WhenItsDataWasReplacedByHand(bool wholeDisk)
    {
        var primary = await StartAsync(Strict);
        var standby = OtherThan(primary);
        await WaitForSynchronousStandbyAsync(primary);
        using var snapshot = await DiskSnapshot.TakeAsync(standby);
        await using var writer = Cluster.StartWriter(Pace);
        await writer.WaitForRowsAsync(Rows, Patience);
        await WaitUntilLsnIsPublishedAsync(primary);

        Assert.Equal(0, await standby.StopAsync(Patience));
        await (wholeDisk ? snapshot.RevertDiskAsync() : snapshot.RevertDataDirectoryAsync());
        await Cluster.LoseHostAndLeaseAsync(primary);
        standby.Start();

        await AssertStandbyWaitsForPrimaryAsync(writer, primary, standby);
    }

    private async Task AssertStandbyWaitsForPrimaryAsync(
        WriterClient writer,
        AgentProcess primary,
        AgentProcess standby
    )
    {
        await WaitUntilAcceptingConnectionsAsync(standby);
        var wasPromoted = await BecomesWritableAsync(standby);
        primary.Start();
        await Cluster.WaitForReplicasAsync(1, RecoveryTimeout);
        await writer.NextAcknowledgementAsync(Patience);

        var leader = await AssertLeaderHasAllRowsAsync(writer);
        Assert.False(wasPromoted, $"{standby.Name} was promoted with old data.");
        Assert.Equal(primary.Name, leader.Name);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
    }

    /// <summary>
    /// Configures a replica method that restores <c>backup</c>, creates <c>restored</c>, and ends when the test deletes
    /// that file. Until then the standby cannot catch up. Without a backup, <c>pg_basebackup</c> is used.
    /// </summary>
    private static JsonObject CreateRestoreMethod(TempFolder folder)
    {
        var script = folder.File("restore");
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
        ServiceUser.Own(script);
        return new()
        {
            ["postgresql"] = new JsonObject
            {
                ["create_replica_methods"] = new JsonArray("restore", "basebackup"),
                ["restore"] = new JsonObject { ["command"] = ShellText.Quote(script) },
            },
        };
    }

    private static async Task TakeBaseBackupAsync(AgentProcess source, string target)
    {
        var server = source.Configuration;
        var result = await Command.RunAsync(
            Path.Combine(server.BinFolder, "pg_basebackup"),
            ["--pgdata", target, "--dbname", server.ReplicationConninfo, "--checkpoint=fast", "--no-sync"],
            Patience,
            environment: new Dictionary<string, string?> { ["PGPASSWORD"] = server.ReplicationPassword },
            unprivileged: true
        );
        result.OrThrow();
    }
}
