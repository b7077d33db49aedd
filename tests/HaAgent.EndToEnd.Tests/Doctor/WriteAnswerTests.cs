using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Doctor;

/// <summary>Stops the writes of an application whose credentials the agent does not know.</summary>
public class WriteAnswerTests : DoctorTestBase
{
    [Fact]
    public async Task AgreesWithAClient_WhenLoginsFailOrStatementsWait()
    {
        var leader = await StartWithAddressAsync();
        await leader.QueryAsync($"CREATE ROLE app LOGIN PASSWORD 'app'; GRANT ALL ON {WriterClient.Table} TO app");
        await using var writer = WriterClient.StartOnEach(
            [$"{leader.ConnectionString};Username=app;Password=app;Command Timeout=120"],
            TimeSpan.FromMilliseconds(200),
            sessionLifetime: TimeSpan.FromSeconds(1)
        );
        await writer.WaitForCommitAsync(LongTimeout);
        await using var answers = new AnswerWitness(Cluster.Ctl, writer);
        Assert.Equal("yes", (await answers.WaitForComparisonAsync(couldWrite: true, LongTimeout)).GetAnswer("writes"));

        await QueueMigrationBehindDumpAsync(leader, answers);

        await leader.QueryAsync("ALTER ROLE app NOLOGIN");
        await answers.WaitForComparisonAsync(couldWrite: false, LongTimeout);
        var refused = await WaitForCauseAsync("role_disabled");
        Assert.Equal("at_risk", refused.GetAnswer("writes"));
        Assert.Null(refused.FirstCause?["command"]); // The log, which a stranger can forge, is the only evidence.
        await leader.QueryAsync("ALTER ROLE app LOGIN");
        await answers.WaitForComparisonAsync(couldWrite: true, LongTimeout);

        // No rule classifies this error.
        await leader.QueryAsync($"ALTER TABLE {WriterClient.Table} ADD CONSTRAINT closed CHECK (false) NOT VALID");
        await answers.WaitForComparisonAsync(couldWrite: false, LongTimeout);
        await WaitForProblemsAsync("warning writes_stopped .*violates check constraint");
        await leader.QueryAsync($"ALTER TABLE {WriterClient.Table} DROP CONSTRAINT closed");
        await answers.WaitForComparisonAsync(couldWrite: true, LongTimeout);

        await FailEveryLoginAsync(leader, answers);
        await AssertAnswersAgreedAsync(answers);
    }

    [Fact]
    public async Task DoesNotAnswerNo_WhenAStrangerKeepsFailingAfterTheLastCommits()
    {
        var leader = await StartWithAddressAsync();
        await WaitForOnlyProblemsAsync();
        await leader.QueryAsync("DO $$BEGIN FOR n IN 1..9 LOOP PERFORM txid_current(); COMMIT; END LOOP; END$$");

        await using var stranger = WriterClient.StartOnEach(
            [$"{leader.ConnectionString};Username=stranger;Password=wrong"],
            TimeSpan.FromMilliseconds(200)
        );

        var report = await WaitForProblemsAsync("warning logins_refused");
        Assert.Equal((1, "at_risk"), (report.ExitCode, report.GetAnswer("writes")));
    }

    private async Task<TestNode> StartWithAddressAsync()
    {
        var leader = await StartAsync(new ClusterOptions { Nodes = 1, UseWitness = false });
        var address = $"{leader.Configuration.Address}:{leader.Configuration.PostgresPort}";
        Reload(leader, leader.Configuration.WithSetting("haagent.client_addresses", new JsonArray(address)));
        await WaitForAsync(report => report.GetAnswer("writes") == "yes" ? [] : ["the address is checked"]);
        return leader;
    }

    private async Task QueueMigrationBehindDumpAsync(TestNode leader, AnswerWitness answers)
    {
        await using var dump = await leader.ConnectAsync();
        await using var read = new NpgsqlCommand($"BEGIN; SELECT FROM {WriterClient.Table}", dump);
        await read.ExecuteNonQueryAsync();
        var migration = leader.QueryAsync($"ALTER TABLE {WriterClient.Table} ADD note text", 2 * LongTimeout);

        var report = await answers.WaitForComparisonAsync(couldWrite: false, LongTimeout);
        Assert.Equal((2, "lock_queue"), (report.ExitCode, (string?)report.FirstCause?["id"]));

        await FollowAdviceAsync(report, "lock_queue");
        await migration;
        await answers.WaitForComparisonAsync(couldWrite: true, LongTimeout);
    }

    private async Task FailEveryLoginAsync(TestNode leader, AnswerWitness answers)
    {
        await leader.QueryAsync("ALTER SYSTEM SET session_preload_libraries = typo; SELECT pg_reload_conf()");
        await answers.WaitForComparisonAsync(couldWrite: false, LongTimeout);
        await WaitForProblemsAsync("critical server_login .*could not access file");
        await Eventually.HoldsAsync("the metrics show the fault", LongTimeout, async () =>
            (await leader.Rest.GetAsync("/metrics")).Body.Contains("id=\"server_login\"", StringComparison.Ordinal)
        );

        // ALTER SYSTEM would need a login, so the advice is to correct the file.
        var report = await WaitForCauseAsync("config_file_error");
        Assert.Contains("set in postgresql.auto.conf", report.Problems[0], StringComparison.Ordinal);
        await File.WriteAllTextAsync(Path.Join(leader.DataDirectory, "postgresql.auto.conf"), "");
        await leader.RunPgCtlAsync("reload");
        await answers.WaitForComparisonAsync(couldWrite: true, LongTimeout);
    }
}
