using HaAgent.Features.Health.Server;
using HaAgent.Model.Values;

namespace HaAgent.Features.Tests.Health.Server;

public class LogClassifierTests
{
    private const string Login = "FATAL:  password authentication failed for user \"app\"";
    private const string PrevLink = "LOG:  record with incorrect prev-link 0/3000060 at 0/4000028";

    private static readonly LogCondition[] Healthy = [LogCondition.Once, LogCondition.Repeated];

    private readonly LogClassifier _classifier = new();

    [Theory]
    [InlineData(Login, 4, "")]
    [InlineData(Login, 5, "logins_refused")]
    [InlineData("FATAL:  no pg_hba.conf entry for user \"postgres\", database \"app\"", 5, "logins_refused")]
    [InlineData("FATAL:  no pg_hba.conf entry for user \"postgres\", database \"haagent_ping\"", 5, "")]
    [InlineData("LOG:  server process (PID 7) was terminated by signal 9: Killed", 1, "server_crashed")]
    [InlineData("ERROR:  duplicate key value violates unique constraint", 50, "")]
    [InlineData("STATEMENT:  SELECT 'PANIC:  x'", 50, "")]
    [InlineData("LOG:  statement: SELECT 'PANIC:  x'", 50, "")]
    [InlineData("ERROR:  invalid input syntax for type integer: \"PANIC:  x\"", 50, "")]
    [InlineData("FATAL:  invalid value for parameter \"replication\": \") was terminated by signal 9", 1, "")]
    [InlineData("ERROR:  42501: permission denied for table t", 5, "queries_failing")]
    [InlineData("LOG:  00000: statement: SELECT 'PANIC:  x'", 50, "")]
    [InlineData("3/7,0,ERROR,42501,\"permission denied for table t\",,,,,,\"SELECT 'PANIC:  '\"", 5, "queries_failing")]
    [InlineData("""{"error_severity":"ERROR","message":"could not open file \"base/5/9\""}""", 1, "queries_failing")]
    [InlineData("ERROR:  12 invalid pages among blocks 3..14 of relation \"base/5/9\"", 1, "queries_failing")]
    [InlineData("LOG:  zeroing out 2 invalid pages among blocks 1..2 of relation \"base/5/9\"", 50, "")]
    [InlineData("ERROR:  could not open file \"pg_xact/0000\": No such file or directory", 1, "queries_failing")]
    [InlineData("ERROR:  could not read from file \"pg_multixact/members/0000\" at offset 0", 1, "queries_failing")]
    [InlineData("LOG:  could not accept SSL connection: sslv3 alert certificate expired", 5, "logins_refused")]
    [InlineData("LOG:  could not accept SSL connection: ssl/tls alert certificate expired", 5, "logins_refused")]
    [InlineData("LOG:  could not accept SSL connection: tls alert certificate expired", 5, "logins_refused")]
    [InlineData(PrevLink, 50, "")]
    public void ClassifiesTheMessagesOfARunningServer(string message, int count, string expected)
    {
        Add(message, count, Healthy);

        Assert.Equal(expected, GetIds(afterSeconds: 0));
    }

    [Theory]
    [InlineData(Login, false)]
    [InlineData("\nERROR:  x violates y\n@app " + Login, false)]
    [InlineData("ERROR:  (INSERT x@app " + Login, false)]
    [InlineData("ERROR:  denied\nSTATEMENT:  SELECT 1\nLOG:  statement: BEGIN; INSERT INTO t", false)]
    [InlineData("ERROR:  denied\nSTATEMENT:  insert into t", true)]
    [InlineData("ERROR:  denied\nHINT:  x\nSTATEMENT:  -- job\n\t  UPDATE t SET", true)]
    [InlineData("ERROR:  denied\nCONTEXT:  SQL statement \"DELETE FROM t\"\nSTATEMENT:  SELECT f()", true)]
    [InlineData("3/7,0,ERROR,42501,\"denied\",,,,,,\"INSERT INTO t\"", true)]
    [InlineData("""{"error_severity":"ERROR","message":"denied","statement":"UPDATE t"}""", true)]
    public void DistinguishesFailedWritesFromOtherErrors(string entry, bool isWrite)
    {
        _classifier.Add(Enumerable.Repeat(entry, 5).SelectMany(text => text.Split('\n')), Healthy, Instant.Zero);

        Assert.Equal(isWrite ? 5 : null, _classifier.FailedWrites?.Count);
    }

    [Fact]
    public void EndsAFinding_WhenItsMessageStops()
    {
        Add(Login, 5, Healthy);

        Assert.Equal(("logins_refused", ""), (GetIds(afterSeconds: 19), GetIds(afterSeconds: 20)));
    }

    [Theory]
    [InlineData("")]
    [InlineData("streaming replication receiver \"demo\" ")]
    public void AdvisesNoReinit_WhileTheReplicaCannotConnectOrStreamsAgain(string subject)
    {
        Add(PrevLink, 3, [LogCondition.NotStreaming]);
        Assert.Equal("wal_unusable", GetIds(afterSeconds: 0));

        Add($"FATAL:  {subject}could not connect to the primary server: timeout", 3, [LogCondition.NotStreaming]);
        Assert.Equal("server_error", GetIds(afterSeconds: 0));

        Add("", 0, Healthy);
        Assert.Equal("", GetIds(afterSeconds: 0));
    }

    [Fact]
    public void KeepsTheOutputOfArchiveCommand()
    {
        _classifier.Add(
            [
                "cp: No space left",
                "   HINT: skip the check",
                "P00   INFO: command end",
                "[7] LOG:  archive command failed with exit code 1",
                "[7] DETAIL:  secret",
            ],
            Healthy,
            Instant.Zero
        );

        Assert.Equal("cp: No space left; LOG:  archive command failed with exit code 1", _classifier.ArchiveError);
    }

    private void Add(string message, int count, LogCondition[] conditions) =>
        _classifier.Add(Enumerable.Repeat($"2026-01-01 12:00:00 UTC [7] {message}", count), conditions, Instant.Zero);

    private string GetIds(int afterSeconds) =>
        string.Join(
            ' ',
            _classifier.GetFindings(Instant.Zero + TimeSpan.FromSeconds(afterSeconds)).Select(finding => finding.Id)
        );
}
