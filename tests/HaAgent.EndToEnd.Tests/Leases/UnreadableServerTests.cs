using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Leases;

/// <summary>Tests servers that /proc does not identify, such as those that run under another group.</summary>
public class UnreadableServerTests : ClusterTestBase
{
    private const string MountWithHidePid = """mount -t proc -o hidepid=2 proc /proc && exec "$@" """;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AgentsAdoptServers_AndGuardFencesOnlyItsOwn(bool hidesProcesses)
    {
        var leader = await StartPausedAsync();
        var replica = Cluster.Nodes.Single(node => node != leader);
        await RestartUnderOtherGroupAsync(leader);
        await RestartUnderOtherGroupAsync(replica);
        if (hidesProcesses)
        {
            await leader.KillAgentAndGuardAsync();
            leader.Start(wrapper: ["unshare", "-m", "sh", "-c", MountWithHidePid, "sh"]);
        }

        var postmasters = (Leader: leader.FindPostmasterPid(), Replica: replica.FindPostmasterPid());
        await ResumeWithPrimaryAsync(leader);
        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);
        Assert.Equal(postmasters.Leader, leader.FindPostmasterPid());

        await leader.KillAgentAsync();
        leader.SuspendPostgres();

        await Eventually.HoldsAsync("the guard has ended all processes", LongTimeout, () =>
            leader.GetPostgresProcesses().Count == 0
        );
        await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: leader);
        Assert.Equal(postmasters.Replica, replica.FindPostmasterPid());
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task GuardFencesServer_WhoseExecutableWasRenamed()
    {
        await PrepareAsync(new ClusterOptions { Nodes = 1, UseWitness = false });
        var node = Cluster.Nodes[0];
        var executable = PostgresInstallation.CopyServer(node.RootDirectory);
        ServiceUser.TakeOwnership(executable);
        var section = new JsonObject { ["bin_name"] = new JsonObject { ["postgres"] = executable } };
        node.WriteConfiguration(node.Configuration with { LocalOverrides = new() { ["postgresql"] = section } });
        node.Start();
        await Cluster.WaitForLeaderAsync(node, LongTimeout);
        await AssertWritableAsync(node.Name);

        File.Move(executable, $"{executable}.old");
        await node.KillAgentAsync();

        await Eventually.HoldsAsync("the guard has stopped the server", LongTimeout, async () =>
            (await Cluster.GetWritableNodesAsync()).Count == 0
        );
    }

    [Fact]
    public async Task KeepsLeader_WhenOnlyTheSocketShowsTheServer()
    {
        var leader = await StartPausedAsync();
        await RestartUnderOtherGroupAsync(leader, "unshare", "--ipc");

        await ResumeWithPrimaryAsync(leader);

        await AssertWritableAsync(leader.Name);
        Assert.NotEqual(0, CountLogLines(leader, "the agent cannot find its processes"));
        leader.KillPostgres();
        await Eventually.HoldsAsync("a server accepts writes again", LongTimeout, async () =>
            (await Cluster.GetWritableNodesAsync()).Count == 1
        );
        await AssertNoSplitBrainAsync();
    }

    private static async Task RestartUnderOtherGroupAsync(TestNode node, params string[] wrapper)
    {
        string[] user = ["setpriv", $"--reuid={ServiceUser.Name}", "--regid=54321", "--init-groups"];
        var pgCtl = Path.Combine(node.Configuration.BinDirectory, "pg_ctl");
        string[] command = [.. wrapper, .. user, pgCtl, "restart", "-D", node.DataDirectory, "-l", "/dev/null"];
        (await CommandRunner.RunAsync(command[0], command[1..], LongTimeout)).EnsureSuccess();
    }

    private async Task<TestNode> StartPausedAsync()
    {
        await RequireMountNamespacesAsync();
        var leader = await StartAsync(new ClusterOptions { Nodes = 2 });
        (await Cluster.Ctl.RunAsync(["pause", "--wait"])).EnsureSuccess();
        return leader;
    }

    private async Task ResumeWithPrimaryAsync(TestNode leader)
    {
        await Eventually.HoldsAsync("the agent reports its primary", LongTimeout, async () =>
            (await leader.Rest.GetAsync("/health")).StatusCode == 200
            && (await leader.Rest.GetAsync("/primary")).StatusCode == 200
        );
        (await Cluster.Ctl.RunAsync(["resume", "--wait"])).EnsureSuccess();
        Assert.Equal(leader, await Cluster.WaitForLeaderAsync(ShortTimeout));
    }
}
