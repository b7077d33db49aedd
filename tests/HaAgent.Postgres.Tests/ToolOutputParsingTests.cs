using HaAgent.Model.Formats;
using HaAgent.Postgres.Server.Lifecycle;
using HaAgent.Postgres.Server.Processes;
using HaAgent.Postgres.Wal.Archiving;
using HaAgent.Postgres.Wal.Files;

namespace HaAgent.Postgres.Tests;

public class ToolOutputParsingTests
{
    [Fact]
    public void FindsMissingSegmentInRewindError() =>
        Assert.Equal(
            "00000001000000000000000A",
            ToolMessages.ParseMissingSegment(
                "pg_rewind: error: could not open file \"/data/a/pg_wal/00000001000000000000000A\": No such file or directory"
            )
        );

    [Fact]
    public void ExpandsArchiveCommandPlaceholders() =>
        Assert.Equal(
            "cp 00 pg_wal/00 000000010000000000000001 % %x %",
            WalArchiveCommands.ExpandPlaceholders("cp %f %p %r %% %x %", "00", "pg_wal/00")
        );

    [Fact]
    public void ParsesPostmasterOpts() =>
        Assert.Equal(
            [("config_file", "/a b/postgresql.conf"), ("max_connections", "100"), ("cluster_name", "it's")],
            SingleUserRecovery.ParseOptions(
                "/bin/postgres \"-D\" \"/a b\" \"--config-file=/a b/postgresql.conf\" \"--max_connections=100\" \"--cluster_name=it's\"\n"
            )
        );

    [Fact]
    public void ParsesHistoryFileWithComments()
    {
        var lines = TimelineHistory.Parse("# comment\n\n1\t0/3000148\tno recovery target specified\n2\t1/A\n");
        Assert.Equal(
            [(1u, "0/3000148"), (2u, "1/A")],
            lines.Select(line => (line.ParentTimeline.Value, line.SwitchPoint.ToString()))
        );
        Assert.Equal("0000000A.history", TimelineHistory.GetFileName(new(10)));
    }

    [Theory]
    [InlineData("a 'b c' \"d \\\" e\" f\\ g ''", new[] { "a", "b c", "d \" e", "f g", "" })]
    [InlineData("  ", new string[0])]
    public void SplitsCommandLikeShell(string command, string[] arguments) =>
        Assert.Equal(arguments, ShellArguments.Split(command));

    [Fact]
    public void RejectsCommandWithUnclosedQuote() => Assert.Throws<FormatException>(() => ShellArguments.Split("a 'b"));

    [Fact]
    public void FindsParameterNameInEachErrorFormat() =>
        Assert.Equal(
            ["work_mem", "foo", "fsync", "max_connections", "a.1"],
            ToolMessages.ParseParameterNames(
                """
                LOG:  invalid value for parameter "work_mem": "1 parsec"
                LOG:  unrecognized configuration parameter "foo" in file "/tmp/trial.conf" line 8
                LOG:  parameter "fsync" requires a Boolean value
                LOG:  999999 is outside the valid range for parameter "max_connections" (1 .. 262143)
                LOG:  invalid configuration parameter name "a.1"
                FATAL:  configuration file "/tmp/trial.conf" contains errors
                """
            )
        );
}
