using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Rejoin;

public class ReinitializeEndpointTests : ClusterTestBase
{
    [Fact]
    public async Task ReinitializesReplicaButNotLeader()
    {
        var leader = await StartAsync(new ClusterOptions());
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        var replica = Cluster.Nodes.First(node => node != leader);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);
        var refused = await leader.Rest.PostAsync("/reinitialize", new() { ["force"] = true });
        Assert.Equal((503, "I am the leader, can not reinitialize"), (refused.StatusCode, refused.Body));

        var markerFile = Path.Combine(replica.DataDirectory, "left behind");
        await File.WriteAllTextAsync(markerFile, "", TestContext.Current.CancellationToken);
        var response = await replica.Rest.PostAsync("/reinitialize", []);
        Assert.Equal((200, "reinitialize started"), (response.StatusCode, response.Body));
        await Eventually.HoldsAsync("the old data directory is removed", LongTimeout, () => !File.Exists(markerFile));
        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);
        await AssertWritableAsync(leader.Name);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task ReinitializesReplica_WhenDataDirectoryIsInvalid()
    {
        var leader = await StartAsync(new ClusterOptions());
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        var replica = Cluster.Nodes.First(node => node != leader);
        Assert.Equal(0, await replica.StopAsync(LongTimeout));
        File.Delete(Path.Combine(replica.DataDirectory, "global", "pg_control"));
        replica.Start();
        await Eventually.HoldsAsync("the agent reports the invalid data directory", LongTimeout, async () =>
            await replica.GetDecisionReasonAsync() is { } reason
            && reason.Contains("consider doing reinitialize", StringComparison.Ordinal)
        );

        var response = await replica.Rest.PostAsync("/reinitialize", new() { ["from_leader"] = true });
        Assert.Equal((200, "reinitialize started"), (response.StatusCode, response.Body));
        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);
        await AssertWritableAsync(leader.Name);
    }

    [Fact]
    public async Task RestartsRunningReinitialize_OnlyWhenForced()
    {
        var leader = await StartAsync(new ClusterOptions());
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        var replica = Cluster.Nodes.First(node => node != leader);
        using (SuspendedProcess.SuspendCheckpointer(leader))
        {
            Assert.Equal(200, (await replica.Rest.PostAsync("/reinitialize", [])).StatusCode);
            var first = await WaitForBaseBackupAsync(otherThan: 0);
            var secondResponse = await replica.Rest.PostAsync("/reinitialize", []);
            Assert.Equal((503, "reinitialize already in progress"), (secondResponse.StatusCode, secondResponse.Body));
            Assert.Equal(
                200,
                (await replica.Rest.PostAsync("/reinitialize", new JsonObject { ["force"] = true })).StatusCode
            );
            await WaitForBaseBackupAsync(otherThan: first.Pid);
        }

        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);
        await AssertWritableAsync(leader.Name);

        Task<LinuxProcess> WaitForBaseBackupAsync(int otherThan) =>
            Eventually.FindAsync("a new pg_basebackup is running", LongTimeout, async () =>
                (string?)(await replica.Rest.GetStatusAsync())?["state"] != "creating replica"
                    ? null
                    : replica.FindToolProcesses("pg_basebackup").FirstOrDefault(process => process.Pid != otherThan)
            );
    }
}
