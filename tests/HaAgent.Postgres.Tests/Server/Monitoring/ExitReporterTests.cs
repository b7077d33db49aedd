using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Postgres.Tests.Server.Monitoring;

public class ExitReporterTests
{
    [Fact]
    public void SelectsCausesOfLastRun_WithoutSqlText()
    {
        const string Log = """
            [1] LOG:  received fast shutdown request
            [2] LOG:  database system is ready to accept connections
            [3] LOG:  statement: select 'was terminated by signal'
            [4] PANIC:  could not write to file "pg_wal/xlogtemp.4": No space left on device
            [4] STATEMENT:  insert into t values ('private')
            [2] LOG:  server process (PID 4) was terminated by signal 6: Aborted
            [5] FATAL:  the database system is in recovery mode
            [2] LOG:  shutting down due to startup process failure
            """;
        var lines = Log.Split('\n');
        Assert.Equal([lines[3], lines[5], lines[7]], ExitReporter.SelectLogLines(Log));
    }

    [Fact]
    public void MasksArgumentsOfFailedCommand()
    {
        const string Log = """FATAL:  recovery_end_command "notify.sh "a" hunter2": command not found""";

        Assert.Equal(
            ["""FATAL:  recovery_end_command "<masked>": command not found"""],
            ExitReporter.SelectLogLines(Log)
        );
    }
}
