using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

public class A_new_copy : ClusterTest
{
    [Fact]
    public async Task Of_a_replica_is_made_when_asked_for_and_not_of_a_leader()
    {
        var leader = await StartAsync(new ClusterOptions());
        await Cluster.WaitForReplicasAsync(2, Patience);
        var replica = Cluster.Nodes.First(node => node != leader);
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);
        var refused = await leader.Rest.PostAsync("/reinitialize", new() { ["force"] = true });
        Assert.Equal((503, "I am the leader, can not reinitialize"), (refused.Code, refused.Body));

        var mark = Path.Combine(replica.DataDirectory, "left behind");
        await File.WriteAllTextAsync(mark, "", TestContext.Current.CancellationToken);
        var answer = await replica.Rest.PostAsync("/reinitialize", []);
        Assert.Equal((200, "reinitialize started"), (answer.Code, answer.Body));
        await Eventually.HoldsAsync("the old data directory is removed", Patience, () => !File.Exists(mark));
        await Cluster.WaitUntilStreamingAsync(replica, Patience);
        await AssertWritableAsync(leader.Name);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    public async Task In_place_of_what_is_no_database_is_made_when_asked_for()
    {
        var leader = await StartAsync(new ClusterOptions());
        await Cluster.WaitForReplicasAsync(2, Patience);
        var replica = Cluster.Nodes.First(node => node != leader);
        Assert.Equal(0, await replica.StopAsync(Patience));
        File.Delete(Path.Combine(replica.DataDirectory, "global", "pg_control"));
        replica.Start();
        await Eventually.HoldsAsync("the agent reports the invalid data directory", Patience, async () =>
            await replica.ReasonAsync() is { } reason
            && reason.Contains("consider doing reinitialize", StringComparison.Ordinal)
        );

        var answer = await replica.Rest.PostAsync("/reinitialize", new() { ["from_leader"] = true });
        Assert.Equal((200, "reinitialize started"), (answer.Code, answer.Body));
        await Cluster.WaitUntilStreamingAsync(replica, Patience);
        await AssertWritableAsync(leader.Name);
    }

    [Fact]
    public async Task That_is_being_made_is_begun_again_only_by_force()
    {
        var leader = await StartAsync(new ClusterOptions());
        await Cluster.WaitForReplicasAsync(2, Patience);
        var replica = Cluster.Nodes.First(node => node != leader);
        using (StoppedProcess.CheckpointerOf(leader))
        {
            Assert.Equal(200, (await replica.Rest.PostAsync("/reinitialize", [])).Code);
            var first = await CopyAsync(otherThan: 0);
            var again = await replica.Rest.PostAsync("/reinitialize", []);
            Assert.Equal((503, "reinitialize already in progress"), (again.Code, again.Body));
            Assert.Equal(
                200,
                (await replica.Rest.PostAsync("/reinitialize", new JsonObject { ["force"] = true })).Code
            );
            await CopyAsync(otherThan: first.Pid);
        }

        await Cluster.WaitUntilStreamingAsync(replica, Patience);
        await AssertWritableAsync(leader.Name);

        Task<LinuxProcess> CopyAsync(int otherThan) =>
            Eventually.YieldsAsync("a new pg_basebackup is running", Patience, async () =>
                (string?)(await replica.Rest.StatusAsync())?["state"] != "creating replica"
                    ? null
                    : replica.ToolProcesses("pg_basebackup").FirstOrDefault(process => process.Pid != otherThan)
            );
    }
}
