using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Doctor;

/// <summary>Causes faults of the network, the logins, a disk and the DCS in a cluster of two hosts.</summary>
public class HostFindingTests : DoctorTestBase
{
    [Fact]
    public async Task AdvisesLongerTtl_WhenPatroniJoinsOnConsul()
    {
        await StartAsync(
            new ClusterOptions
            {
                Nodes = 1,
                Dcs = TestDcsKind.Consul,
                TtlSeconds = 30,
                LoopWaitSeconds = 2,
                RetryTimeoutSeconds = 14,
            }
        );

        const string Member = """{"state":"stopped","api_url":"http://127.0.0.1:1/patroni"}""";
        await Cluster.Dcs.WriteAsync($"/service/{Cluster.Scope}/members/patroni", Member);

        await FollowAdviceAsync(await WaitForProblemsAsync("timing_blocked"), "timing_blocked", "--force");
        await WaitForProblemsOfCheckAsync("timing_blocked", []);
    }

    [Theory]
    [InlineData(TestDcsKind.Etcd)]
    [InlineData(TestDcsKind.Consul)]
    public async Task NamesEachCauseFirst(TestDcsKind dcs)
    {
        Assert.SkipWhen(await TestNetwork.GetUnavailableReasonAsync() is not null, "This test must create a network.");
        await using var network = await TestNetwork.CreateAsync(["a", "b"]);

        // Without these timeouts, PostgreSQL never notices that packets are dropped.
        var parameters = """{"wal_receiver_timeout": 0, "wal_sender_timeout": 0, "wal_receiver_status_interval": 1}""";
        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                Dcs = dcs,
                Network = network,
                UseWitness = false,
                VolumeMebibytes = 300,
                TtlSeconds = 30,
                LoopWaitSeconds = 2,
                RetryTimeoutSeconds = 14,
                DcsOverrides = Json($$"""{"postgresql": {"parameters": {{parameters}} } }"""),
            }
        );
        var replica = Cluster[leader.Name == "a" ? "b" : "a"];
        var report = await WaitForOnlyProblemsAsync(
            "dcs_open",
            "tls_off .*the connections to",
            "dcs_no_redundancy",
            "tls_off .*REST API",
            "tls_off .*PostgreSQL"
        );
        Assert.DoesNotMatch("warning (trust_authentication|api_open)", $"{report}");
        await WaitForProblemsOfCheckAsync("timing_blocked", []);
        await CutOffAsync(network, leader, replica);
        await BreakLoginsAsync(leader, replica);
        await FillDiskAsync(leader);

        await Cluster.Dcs.KillAllAsync();
        await WaitForProblemsAsync($"dcs_(connection|no_quorum) {replica.Name}", @"dcs_(connection|no_quorum) \*");
    }

    private async Task CutOffAsync(TestNetwork network, TestNode leader, TestNode replica)
    {
        await network.IsolateFromHostAsync(replica.Name, leader.Name);
        await Eventually.HoldsAsync("the replica reports the stall by itself", LongTimeout, async () =>
            (await replica.Rest.GetAsync("/why")).Body.Contains("are not acknowledged", StringComparison.Ordinal)
        );

        var report = await AssertCauseAsync("upstream_unreachable", "times out");
        Assert.Matches("not_streaming", $"{report.Report["problems"]![0]!["symptoms"]}");
        Assert.True((bool)report.Report["problems"]![1]!["is_about_setup"]!, $"{report}");

        await network.ReconnectAsync(replica.Name);
        await WaitForOnlyProblemsAsync();
    }

    private async Task BreakLoginsAsync(TestNode leader, TestNode replica)
    {
        await leader.QueryAsync("ALTER ROLE replicator NOREPLICATION");
        await FollowAdviceAsync(await WaitForCauseAsync("role_disabled"), "role_disabled");
        await leader.QueryAsync("ALTER ROLE replicator REPLICATION PASSWORD 'changed'");
        await AssertCauseAsync("replication_login", "the password is rejected");
        await leader.QueryAsync($"ALTER ROLE replicator PASSWORD '{leader.Configuration.ReplicationPassword}'");

        const string Rules = "local all all trust\nhost all all 127.0.0.1/32 trust\nhost all all all trust";
        replica.WriteConfiguration(replica.Configuration.WithSetting("postgresql.pg_hba", Rules));
        await replica.Rest.PostAsync("/reload", []);
        await Eventually.HoldsAsync("the rules are written", LongTimeout, async () =>
            await replica.QueryAsync("SELECT bool_and(auth_method = 'trust')::text FROM pg_hba_file_rules") == "true"
        );
        await WaitForProblemsAsync("replication_login .*pg_hba.conf does not allow it .*after a failover");
        var report = await WaitForCauseAsync("replication_login");
        Assert.Matches(@"trust_authentication .*: trust in line 6 \(all\)", $"{report}");
    }

    private async Task FillDiskAsync(TestNode node)
    {
        var file = Path.Combine(node.DataDirectory, "pg_wal", "filler");
        var size = new DriveInfo(node.RootDirectory).AvailableFreeSpace - (40 << 20);
        (await CommandRunner.RunAsync("fallocate", ["-l", $"{size}", file], ShortTimeout)).EnsureSuccess();
        await AssertCauseAsync("disk_full", "is full .* are free; [0-9]+ MB in pg_wal, [0-9]+ MB in tables");
    }

    private async Task<DoctorResult> AssertCauseAsync(string id, string pattern)
    {
        var report = await WaitForCauseAsync(id);
        TestContext.Current.TestOutputHelper?.WriteLine($"{report}");
        Assert.Matches(pattern, report.Problems[0]);
        return report;
    }
}
