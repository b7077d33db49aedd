using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Doctor;

public class DoctorSessionTests : DoctorTestBase
{
    private const string ReadOnly = "default_transaction_read_only";

    [Fact]
    public async Task NamesAndCures_ReadOnlyPrimaryMissingLibraryAndBlockedReplay()
    {
        var settings = Json("""{"postgresql": {"parameters": {"max_standby_streaming_delay": -1}}}""");
        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                UseWitness = false,
                DcsOverrides = settings,
            }
        );
        Assert.Equal("no", (await WaitForProblemsAsync("warning archive_off")).GetAnswer("restore"));

        await leader.QueryAsync($"ALTER SYSTEM SET {ReadOnly} = on; SELECT pg_reload_conf()");
        await CureReadOnlyAsync(leader);
        await SetParameterAsync($"{ReadOnly}=on");
        await CureReadOnlyAsync(leader, "--force");

        await CureBlockedReplayAsync(leader, Cluster.Nodes.Single(node => node != leader));

        await SetParameterAsync("shared_preload_libraries=pg_stat_statement");
        await FollowAdviceAsync(await WaitForCauseAsync("config_file_error"), "config_file_error", "--force");
        await WaitForOnlyProblemsAsync();
    }

    [Fact]
    public async Task NamesWhatOnlyAFailoverWouldShow()
    {
        var leader = await StartAsync(new ClusterOptions { Nodes = 2, UseWitness = false });
        var overrides = Json("""{"postgresql": {"pg_hba": null, "pre_promote": "/missing/fence"}}""");
        foreach (var node in Cluster.Nodes)
        {
            Reload(node, node.Configuration with { LocalOverrides = overrides });
        }

        var report = await WaitForProblemsAsync("warning pre_promote_unusable a", "warning pre_promote_unusable b");
        Assert.DoesNotContain("pg_hba.conf differs", $"{report}", StringComparison.Ordinal);

        await File.AppendAllTextAsync(Path.Join(leader.DataDirectory, "pg_hba.conf"), "host app app 10.9.0.0/16 md5\n");
        await WaitForProblemsAsync("warning member_drift .: pg_hba.conf differs");
    }

    private async Task SetParameterAsync(string assignment) =>
        (await Cluster.Ctl.RunAsync(["edit-config", "--force", "-p", assignment])).EnsureSuccess();

    private async Task CureReadOnlyAsync(TestNode leader, params string[] options)
    {
        await WaitForProblemsAsync("critical read_only");
        var report = await WaitForCauseAsync("read_only");
        Assert.Equal("no", report.GetAnswer("writes"));
        Assert.DoesNotContain("member_drift", $"{report}", StringComparison.Ordinal);

        await FollowAdviceAsync(report, "read_only", options);
        await WaitForOnlyProblemsAsync();
        Assert.Equal("off", await leader.QueryAsync($"SHOW {ReadOnly}"));
    }

    private async Task CureBlockedReplayAsync(TestNode leader, TestNode replica)
    {
        await leader.QueryAsync("CREATE TABLE sales ()");
        await TestCluster.WaitUntilCaughtUpAsync(leader, [replica], LongTimeout);
        await using var session = await replica.ConnectAsync();
        await using var query = new NpgsqlCommand("BEGIN; SELECT count(*) FROM sales", session);
        await query.ExecuteNonQueryAsync();
        await leader.QueryAsync("DROP TABLE sales");

        var report = await WaitForCauseAsync("replay_blocked");
        Assert.Matches($@"process {session.ProcessID} \(user postgres.*transaction age 00:", report.Problems[0]);

        await FollowAdviceAsync(report, "replay_blocked");
        await Eventually.HoldsAsync("the replica has dropped the table", LongTimeout, async () =>
            await replica.QueryAsync("SELECT count(*) FROM pg_class WHERE relname = 'sales'") == "0"
        );
    }
}
