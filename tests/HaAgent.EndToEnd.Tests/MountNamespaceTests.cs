using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>Two members share a PID namespace and the path in <c>data_dir</c>, but not their mounts.</summary>
public class MountNamespaceTests : ClusterTest
{
    private const string StartTime = "SELECT pg_postmaster_start_time()";

    [Fact]
    public async Task KeepsPrimaryAndItsGuard_WhenAnotherMemberHasTheSameDataDirectoryPath()
    {
        var canUnshare = ServiceUser.IsRoot && (await Command.RunAsync("unshare", ["-m", "true"], Soon)).ExitCode == 0;
        Assert.SkipUnless(canUnshare, "This user cannot create a mount namespace.");
        var leader = await StartAsync(new ClusterOptions { Nodes = 2 });
        var replica = Cluster.Nodes.Single(node => node != leader);
        var (postmaster, guard) = (leader.PostmasterPid(), GuardOf(leader));
        await using var writer = Cluster.StartWriter(Pace);
        await replica.LoseHostAsync();
        replica.WriteConfiguration(replica.Configuration with { DataDirectory = leader.DataDirectory });
        var ownMounts = WithBindMount(replica.Folder, leader.Folder);

        replica.Start(wrapper: ownMounts);
        await WaitUntilReplicaAsync();

        // The next agent is in a third mount namespace, and must find the server that was left in the second one.
        var started = await replica.QueryAsync(StartTime);
        await replica.KillAgentAsync();
        replica.Start(wrapper: ownMounts);
        await WaitUntilReplicaAsync();

        Assert.Equal(started, await replica.QueryAsync(StartTime));
        Assert.Equal((postmaster, guard), (leader.PostmasterPid(), GuardOf(leader)));
        await AssertNothingLostAsync(writer, leader, replica);
        await AssertOneWriterAtMostAsync();

        Task WaitUntilReplicaAsync() => Eventually.HoldsAsync("the replica streams", Patience, async () =>
            {
                Assert.Equal(postmaster, leader.PostmasterPid());
                return (await Cluster.StreamingAsync()).Contains(replica.Name);
            });
    }

    private static string[] WithBindMount(string source, string target) =>
        ["unshare", "-m", "sh", "-c", """mount --bind "$0" "$1" && shift && exec "$@" """, source, target];

    private static int GuardOf(AgentProcess node) =>
        LinuxProcesses
            .All()
            .Single(process =>
                process.Title.Contains($" guard {node.Configuration.RunFolder}/", StringComparison.Ordinal)
            )
            .Pid;
}
