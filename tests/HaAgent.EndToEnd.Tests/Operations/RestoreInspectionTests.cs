using System.Text.RegularExpressions;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Operations;

/// <summary>Tests what the operator can read while a restore waits for the inspection.</summary>
[Trait("Tier", "Slow")]
public partial class RestoreInspectionTests : OperationsTestBase
{
    [Fact]
    public async Task DumpsTablesThatAreLockedAtTheTarget_AndCanStillCutOver()
    {
        var node = await StartAsync(
            DefaultCluster with
            {
                Nodes = 1,
                DcsOverrides = Json("""{"postgresql": {"parameters": {"max_prepared_transactions": 5}}}"""),
            },
            new() { UseTablespace = true }
        );
        await node.QueryAsync("CREATE TABLE t1 AS SELECT 101; CREATE TABLE t2 AS SELECT 102");
        await RunAsync("backup create --force");
        await node.QueryAsync("CREATE TABLE t3 AS SELECT 103");
        await node.QueryAsync("BEGIN; ALTER TABLE t3 ADD added int; PREPARE TRANSACTION 'open'");
        await node.QueryAsync("CHECKPOINT");
        await node.QueryAsync("BEGIN; DROP TABLE t1; TRUNCATE t2; SELECT pg_create_restore_point('one')::text; COMMIT");

        await RunAsync("restore --force --inspect --to-end");
        Assert.Equal(["103"], await DumpRowsAsync());
        await RunAsync("operation abort --force");
        await RunAsync("restore --force --inspect --to-name one");

        Assert.Equal(["101", "102", "103"], await DumpRowsAsync());
        Assert.Empty(Directory.GetFiles(Fixture.Repository.ArchiveDirectory, "00000002*", SearchOption.AllDirectories));
        await RunAsync("operation resume --force", expected: "ROLLBACK PREPARED: 'open' in postgres");
        await node.QueryAsync("COMMIT PREPARED 'open'");
        await AssertEverywhereAsync("SELECT count(*) FROM t1, t2, t3 WHERE added IS NULL", "1");
        Assert.Empty(FindFiles("*-inspection"));
    }

    [Fact]
    public async Task ReachesTheInspection_WhenACatalogIsLockedAtTheTarget()
    {
        var node = await StartAsync(DefaultCluster with { Nodes = 1 }, new());
        await node.QueryAsync("CREATE TABLE t1 AS SELECT 101");
        await node.QueryAsync("CREATE DATABASE other");
        await RunAsync("backup create --force");
        await using var connection = await node.ConnectAsync();
        await connection.ChangeDatabaseAsync("other", TestContext.Current.CancellationToken);
        await using var command = connection.CreateCommand();
        command.CommandText = "BEGIN; LOCK pg_class; SELECT pg_create_restore_point('one')::text; COMMIT";
        await command.ExecuteNonQueryAsync(TestContext.Current.CancellationToken);

        await RunAsync("restore --force --inspect --to-name one");

        Assert.Equal(["101"], await DumpRowsAsync());
    }

    private async Task<IEnumerable<string>> DumpRowsAsync()
    {
        var login = PrintedLogin().Match((await Cluster.ReadDcsKeyAsync("haagent/operation"))!.Value).Value;
        var dump = await CommandRunner.RunAsync(
            Path.Join(PostgresInstallation.BinDirectory, "pg_dump"),
            [.. login.Split(' '), "-t", "t?", "postgres"],
            LongTimeout,
            unprivileged: true
        );
        dump.EnsureSuccess();
        return dump.Out.Split('\n').Where(line => line.StartsWith("10", StringComparison.Ordinal));
    }

    [GeneratedRegex(@"-h \S+ -p \d+ -U \w+")]
    private static partial Regex PrintedLogin();
}
