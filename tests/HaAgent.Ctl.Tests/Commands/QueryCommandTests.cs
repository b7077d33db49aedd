using HaAgent.Ctl.Sql;
using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class QueryCommandTests
{
    private static readonly QueryOutcome.Rows SampleRows = new(
        ["id", "note"],
        [
            [1, "a"],
            [2, null],
            [true, "ü"],
        ]
    );

    [Theory]
    [InlineData("id\tnote\n1\ta\n2\tNone\nTrue\tü\n")]
    [InlineData("id|note\n1|a\n2|None\nTrue|ü\n", "--delimiter", "|")]
    [InlineData("id\tnote\n1\ta\n2\tNone\nTrue\tü\n", "--format", "whatever")] // an unknown format means tsv
    [InlineData(
        "+------+------+\n| id   | note |\n+------+------+\n| 1    | a    |\n| 2    | None |\n| True | ü    |\n+------+------+\n",
        "--format",
        "pretty"
    )]
    [InlineData(
        """[{"id": 1, "note": "a"}, {"id": 2, "note": null}, {"id": true, "note": "\u00fc"}]""" + "\n",
        "--format",
        "json"
    )]
    [InlineData("- id: 1\n  note: a\n- id: 2\n  note: null\n- id: true\n  note: ü\n\n", "--format=yaml")]
    public async Task PrintsRows(string expectedOutput, params string[] arguments)
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers())
        {
            Sql = new FakeQueryRunner(SampleRows),
        }.RunAsync(["query", "batman", "-c", "select", .. arguments]);
        Assert.Equal((0, expectedOutput, ""), (result.ExitCode, result.Out, result.Error));
    }

    [Theory]
    [InlineData("2023-09-13 17:30:15\tERROR, SQLSTATE: 42601\n")]
    [InlineData("2023-09-13 17:30:15;ERROR, SQLSTATE: 42601\n", "--delimiter", ";")]
    [InlineData("[{}]\n", "--format", "json")]
    [InlineData("- {}\n\n", "--format", "yml")]
    [InlineData(
        """
            +---------------------+------------------------+
            | Field 1             | Field 2                |
            +---------------------+------------------------+
            | 2023-09-13 17:30:15 | ERROR, SQLSTATE: 42601 |
            +---------------------+------------------------+

            """,
        "--format",
        "pretty"
    )]
    public async Task PrintsErrorAndExitsWithZero_AsPatronictl(string expectedOutput, params string[] arguments)
    {
        var sql = new FakeQueryRunner(new QueryOutcome.Failed("42601"));
        var result = await new InProcessCtl(SampleClusters.ThreeMembers())
        {
            ProgramName = "patronictl",
            Sql = sql,
        }.RunAsync(["query", "batman", "-c", "selec", .. arguments]);
        Assert.Equal((0, expectedOutput, ""), (result.ExitCode, result.Out, result.Error));
    }

    [Theory]
    [InlineData("", "tsv")]
    [InlineData("", "pretty")]
    [InlineData("[]\n", "json")]
    [InlineData("[]\n\n", "yaml")]
    public async Task PrintsEmptyResult_WhenStatementHasNoResultSet(string expectedOutput, string format)
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers())
        {
            Sql = new FakeQueryRunner(new QueryOutcome.Rows([], [])),
        }.RunAsync("query", "batman", "-c", "set x", "--format", format);
        Assert.Equal((0, expectedOutput), (result.ExitCode, result.Out));
    }

    [Theory]
    [InlineData("10.0.0.1", null)]
    [InlineData("10.0.0.1", null, "-r", "leader")]
    [InlineData("10.0.0.1", false, "-r", "primary")]
    [InlineData("10.0.0.1", null, "-r", "any")]
    [InlineData("10.0.0.2", true, "-r", "replica")]
    [InlineData("10.0.0.2", true, "-r", "standby")]
    [InlineData("10.0.0.3", null, "-m", "n2")]
    public async Task ConnectsToSelectedMember(string host, bool? inRecovery, params string[] arguments)
    {
        var sql = new FakeQueryRunner(SampleRows);
        await new InProcessCtl(SampleClusters.ThreeMembers()) { Sql = sql }.RunAsync([
            "query",
            "batman",
            "-c",
            "select",
            .. arguments,
        ]);
        Assert.Equal(
            [(new SqlTarget(host, 5432, User: null, Password: null, Database: null, inRecovery), "select")],
            sql.Queries
        );
    }

    [Fact]
    public async Task PassesUserDatabaseAndPassword()
    {
        var sql = new FakeQueryRunner(SampleRows);
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()) { Sql = sql, Input = "\nsecret\n" }.RunAsync(
            "query",
            "batman",
            "-c",
            "select",
            "-U",
            "u",
            "-d",
            "db",
            "--password"
        );
        Assert.Equal(
            new SqlTarget("10.0.0.1", 5432, "u", "secret", "db", ExpectedInRecovery: null),
            Assert.Single(sql.Queries).Target
        );
        Assert.StartsWith("Password: \nPassword: \nid\t", result.Out, Ordinal);
        Assert.DoesNotContain("secret", sql.Queries[0].Target.ToString(), Ordinal);
    }

    [Fact]
    public async Task ReadsSqlFromFileOrStdin()
    {
        using var directory = new CtlTestDirectory();
        var sql = new FakeQueryRunner(SampleRows, SampleRows);
        await new InProcessCtl(SampleClusters.ThreeMembers()) { Sql = sql }.RunAsync(
            "query",
            "batman",
            "-f",
            directory.Write("q.sql", "select 'file'")
        );
        await new InProcessCtl(SampleClusters.ThreeMembers()) { Sql = sql, Input = "select\n1" }.RunAsync(
            "query",
            "batman",
            "--file",
            "-"
        );
        Assert.Equal(["select 'file'", "select\n1"], sql.Queries.Select(query => query.Sql));
    }

    [Theory]
    [InlineData("No connection to member n9 is available", "-m", "n9")]
    [InlineData("No connection to role 'standby-leader' is available", "-r", "standby-leader")]
    // In the next case, the server reports the wrong role.
    [InlineData("No connection to role 'replica' is available", "-r", "replica")]
    [InlineData("No connection to role 'leader' is available", "nowhere")]
    public async Task ReportsNoConnection_WhenNoServerMatches(string message, params string[] arguments)
    {
        string[] cluster = arguments[0] == "nowhere" ? [] : ["batman"];
        var result = await new InProcessCtl(SampleClusters.ThreeMembers())
        {
            Sql = new FakeQueryRunner(new QueryOutcome.WrongRole()),
        }.RunAsync(["query", .. cluster, "-c", "select", .. arguments]);
        Assert.Equal((1, $"2023-09-13 17:30:15\t{message}\n"), (result.ExitCode, result.Out));
    }

    [Theory]
    [InlineData("--role and --member are mutually exclusive options", "-c", "x", "-r", "any", "-m", "n0")]
    [InlineData("--file and --command are mutually exclusive options", "-c", "x", "-f", "y")]
    [InlineData("You need to specify either --command or --file")]
    [InlineData("Cannot read /nowhere.sql: Could not find file '/nowhere.sql'.", "-f", "/nowhere.sql")]
    public async Task Fails_WhenOptionsAreInvalid(string error, params string[] arguments)
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync(["query", "batman", .. arguments]);
        Assert.Equal((1, "", $"Error: {error}\n"), (result.ExitCode, result.Out, result.Error));
    }

    [Theory]
    [InlineData("-W")]
    [InlineData("-w", "0.5")]
    public async Task RepeatsUntilInterrupted(params string[] arguments)
    {
        var sql = new FakeQueryRunner(SampleRows, new QueryOutcome.Failed("57P01"), SampleRows);
        var cluster = SampleClusters.ThreeMembers();
        var runner = new InProcessCtl(cluster)
        {
            ProgramName = "patronictl",
            Sql = sql,
            OutputIsTerminal = true,
        };
        sql.OnQuery = () =>
        {
            if (sql.Queries.Count == 3)
            {
                runner.Interrupts.Interrupt();
            }
        };
        var result = await runner.RunAsync(["query", "batman", "-c", "select", .. arguments]);
        Assert.Equal((1, "Aborted!\n"), (result.ExitCode, result.Error));
        Assert.Matches("^id\t.*\n1\t(.|\n)*SQLSTATE: 57P01\nid\t", result.Out);
        Assert.DoesNotContain('\u001b', result.Out); // the screen is not cleared
        Assert.Equal((3, 1), (sql.Queries.Count, cluster.Reads));
    }
}
