using HaAgent.EndToEnd.Tests.Doctor;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.DcsFailures;

public class SeparateEtcdTests : DoctorTestBase
{
    private static ClusterOptions Options =>
        new()
        {
            Nodes = 2,
            Dcs = TestDcsKind.Etcd,
            UseWitness = false,
        };

    private TestNode A => Cluster["a"];
    private TestNode B => Cluster["b"];

    [Fact]
    public async Task KeepsToOneOfThreeEtcds_AndReportsASecondPrimary()
    {
        await PrepareAsync(Options with { Etcd = EtcdSetup.Standalone });
        await using var second = await EtcdServers.StartAsync(EtcdSetup.Standalone);
        await using var third = await EtcdServers.StartAsync(EtcdSetup.Standalone);
        await using var link = new ResponseDroppingProxy(Cluster.Etcd.Members[0].ClientPort);
        Start(B, $"{second.Hosts},{third.Hosts},{link.Endpoint}");
        await WaitForLogAsync(B, "do not belong to one etcd cluster");

        Start(A, Cluster.Etcd.Hosts);
        await Cluster.WaitForLeaderAsync(A, LongTimeout);
        await Cluster.WaitUntilStreamingAsync(B, LongTimeout);
        await WaitForProblemsAsync("critical dcs_split");

        link.DropResponses();
        await WaitForExpiryAsync("members/b");
        Assert.Empty(await second.ReadAllAsync("/"));
        Assert.Empty(await third.ReadAllAsync("/"));

        // The node record shows a restarted agent that the only etcd within reach is not the one that it has used.
        await B.StopAsync(LongTimeout);
        Start(B, $"{second.Hosts},{link.Endpoint}");
        await WaitForLogAsync(B, $"the cluster may still use {link.Endpoint}");
        Assert.Empty(await second.ReadAllAsync("/"));

        // With only its own etcd, b cannot know of the other one. A restart does not make a forget b.
        await B.KillHostAsync();
        await A.StopAsync(LongTimeout);
        Start(B, second.Hosts);
        await Eventually.HoldsAsync("b is promoted", 2 * LongTimeout, B.IsWritableAsync);
        A.Start();
        await Cluster.WaitForLeaderAsync(A, LongTimeout);
        await WaitForProblemsAsync("critical primary_without_lock b: the member runs as a second primary");
    }

    [Fact]
    public async Task DoesNotPromoteOutdatedStandby_AfterEtcdIsForced()
    {
        await PrepareAsync(
            Options with
            {
                DcsMembers = 3,
                DcsOverrides = new() { ["synchronous_mode"] = true },
            }
        );
        var survivor = Cluster.Etcd.Members[2];
        await Cluster.Etcd.MoveLeaderAsync(Cluster.Etcd.Members[0]);
        A.Start();
        await Cluster.WaitForLeaderAsync(A, LongTimeout);
        B.WriteConfiguration(B.Configuration.WithSetting("etcd3.use_proxies", true));
        Start(B, survivor.Endpoint);
        await WaitForSyncStandbysAsync(1);
        await TestCluster.WaitForCyclesAsync(B, 2, LongTimeout);

        // The standby and its etcd member miss that the primary continues alone.
        await survivor.KillAsync();
        await B.QueryAsync("ALTER SYSTEM SET primary_conninfo = 'host=127.0.0.1 port=1'");
        await B.QueryAsync("SELECT pg_reload_conf()");
        await WaitForExpiryAsync("members/b");
        await A.QueryAsync("CREATE TABLE acknowledged AS SELECT generate_series(1, 50)", LongTimeout);
        await A.KillHostAsync();
        await Cluster.Etcd.KillAllAsync();
        await survivor.ForceNewClusterAsync();

        await WaitForExpiryAsync("leader");
        await TestCluster.WaitForCyclesAsync(B, 6, LongTimeout);
        Assert.Equal("0", await B.QueryAsync("SELECT count(*) FROM pg_class WHERE relname = 'acknowledged'"));
        Assert.False(await B.IsWritableAsync());
        await WaitForLogAsync(B, "only one of its servers is left");
        Assert.DoesNotContain("b would", (await Cluster.Ctl.RunAsync(["doctor"])).Out, StringComparison.Ordinal);
        await WaitForAdviceAsync("failover batman --candidate b");

        (await Cluster.Ctl.RunAsync(["failover", "--candidate", "b", "--force"])).EnsureSuccess();
        await Cluster.WaitForLeaderAsync(B, LongTimeout);
    }

    [Fact]
    public async Task KeepsPrimary_WhenRemovalsLookLikeAForcedEtcd()
    {
        await StartAsync(
            Options with
            {
                DcsMembers = 3,
                DcsOverrides = new() { ["synchronous_mode"] = true },
            }
        );
        var leader = await Cluster.WaitForLeaderAsync(LongTimeout);
        await Cluster.Etcd.MoveLeaderAsync(Cluster.Etcd.Members[1]);
        await WaitForSyncStandbysAsync(1);
        await TestCluster.WaitForCyclesAsync(leader, 3, LongTimeout);
        var pid = leader.FindPostmasterPid();

        // The agent sees neither the change of the term nor the cluster of two members.
        leader.Agent.Send(Signal.Stop);
        await Cluster.Etcd.MoveLeaderAsync(Cluster.Etcd.Members[0]);
        await Cluster.Etcd.RemoveAsync(Cluster.Etcd.Members[2]);
        await Cluster.Etcd.RemoveAsync(Cluster.Etcd.Members[1]);
        leader.Agent.Send(Signal.Continue);

        await WaitForLogAsync(leader, "has repaired the DCS");
        await WaitForSyncStandbysAsync(1);
        Assert.Equal(pid, leader.FindPostmasterPid());
        await AssertWritableAsync(leader.Name);
    }

    [Fact]
    public async Task RefusesEmptyServer_ButUsesRestoredOne()
    {
        await StartAsync(
            Options with
            {
                DcsMembers = 3,
                DcsOverrides = new() { ["synchronous_mode"] = true },
            }
        );
        await WaitForSyncStandbysAsync(1);
        using var directory = TempDirectory.Create("snapshot");
        var snapshot = Path.Combine(directory.Path, "snapshot");
        await Cluster.Etcd.SaveSnapshotAsync(snapshot);
        await Cluster.Etcd.KillAllAsync();

        await Cluster.Etcd.Members[0].RestartAloneAsync();
        await WaitForLogAsync(A, "has become an etcd cluster of its own");
        Assert.Contains("haagentctl recover", (await Cluster.Ctl.RunAsync(["why"])).Err, StringComparison.Ordinal);
        Assert.Contains(
            "the DCS has no cluster",
            (await Cluster.Ctl.RunAsync(["doctor"])).Out,
            StringComparison.Ordinal
        );
        Assert.Empty(await Cluster.Etcd.ReadAllAsync("/"));

        await Cluster.Etcd.Members[0].RestartAloneAsync(snapshot);
        await WaitForLogAsync(A, "has repaired the DCS");
        await AssertWritableAsync((await Cluster.WaitForLeaderAsync(LongTimeout)).Name);
        await WaitForProblemsAsync("critical dcs_replaced");
    }

    /// <summary>Waits until both <c>why</c> and <c>doctor</c> print the command.</summary>
    private async Task WaitForAdviceAsync(string command)
    {
        foreach (var verb in new[] { "why", "doctor" })
        {
            await Eventually.HoldsAsync($"{verb} prints {command}", LongTimeout, async () =>
            {
                var result = await Cluster.Ctl.RunAsync([verb]);
                return (result.Out + result.Err).Contains(command, StringComparison.Ordinal);
            });
        }
    }

    private static void Start(TestNode node, string hosts)
    {
        node.WriteConfiguration(node.Configuration.WithSetting("etcd3.hosts", hosts));
        node.Start();
    }

    private static async Task WaitForLogAsync(TestNode node, string text) =>
        await Eventually.HoldsAsync($"{node.Name} logs: {text}", LongTimeout, () => CountLogLines(node, text) > 0);

    private async Task WaitForExpiryAsync(string key) =>
        await Eventually.HoldsAsync($"{key} expires", LongTimeout, async () =>
            await Cluster.ReadDcsKeyAsync(key) is null
        );
}
