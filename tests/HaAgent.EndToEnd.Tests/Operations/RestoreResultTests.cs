using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Operations;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Operations;

/// <summary>Tests that a restore that reports success has left a cluster that works.</summary>
[Trait("Tier", "Slow")]
public class RestoreResultTests : OperationsTestBase
{
    private const string RestorePoint = "SELECT pg_create_restore_point('one')::text";
    private const string Restore = "restore --force --to-name one";

    [Fact]
    public async Task RestoresADroppedDatabase_AndStopsBeforeTheCutoverIfItIsUnusable()
    {
        var node = await StartWithBackupAsync();
        await node.QueryAsync("CREATE DATABASE shop");
        await node.QueryAsync("INSERT INTO t SELECT generate_series(2, 400000)"); // This fills more than a segment.
        var time = await node.QueryAsync("SELECT clock_timestamp()::text");
        var inBerlin = await node.QueryAsync($"SELECT (timestamptz '{time}' AT TIME ZONE 'Europe/Berlin')::text");
        var lsn = await node.QueryAsync("SELECT pg_current_wal_insert_lsn()::text");
        await node.QueryAsync("DROP DATABASE shop");
        await node.QueryAsync("CREATE EXTENSION pg_walinspect");
        var insideDrop = await node.QueryAsync(
            $"SELECT start_lsn::text FROM pg_get_wal_records_info('{lsn}', pg_current_wal_flush_lsn()) WHERE record_type = 'DROP'"
        );

        await RunAsync($"restore --force --to-time '{time}'");

        Assert.Equal("-1", await node.QueryAsync("SELECT datconnlimit FROM pg_database WHERE datname = 'shop'"));
        Assert.Equal("400000", await node.QueryAsync("SELECT count(*) FROM t"));
        await RunAsync(
            $"restore --dry-run --to-time '{inBerlin} Europe/Berlin'",
            expected: "the last commit before the target is from"
        );

        var pid = node.FindPostmasterPid();
        await RunAsync(
            $"restore --force --to-lsn {insideDrop} --timeline 1",
            exitCode: 1,
            "the database shop is unusable"
        );
        await RunAsync("operation abort --force", expected: "was rolled back");
        Assert.Equal(pid, node.FindPostmasterPid());
    }

    [Fact]
    public async Task LeavesNoLinkOfADroppedTablespace()
    {
        var node = await StartWithBackupAsync(options: new() { UseTablespace = true });
        await node.QueryAsync("DROP SCHEMA public CASCADE; ALTER DATABASE postgres RESET default_tablespace");
        await node.QueryAsync("DROP TABLESPACE space");
        await node.QueryAsync(RestorePoint);

        await RunAsync(Restore);

        Assert.Empty(Directory.GetFileSystemEntries(Path.Join(node.DataDirectory, "pg_tblspc")));
        await RunAsync("backup verify --force");
    }

    [Fact]
    public async Task InstallsALaterTablespace_AndArchivesItsCreation()
    {
        const string Location = "SELECT pg_tablespace_location(oid) FROM pg_tablespace WHERE spcname = 'later'";
        var node = await StartWithBackupAsync();
        var location = Path.Join(Cluster.RootDirectory, "later");
        ServiceUser.CreateDirectory(
            location,
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
        );
        await node.QueryAsync($"CREATE TABLESPACE later LOCATION '{location}'");
        await node.QueryAsync("CREATE TABLE late TABLESPACE later AS SELECT 1 AS n");
        await node.QueryAsync(RestorePoint);
        await node.QueryAsync("INSERT INTO late VALUES (2)");

        await RunAsync(Restore);

        Assert.Equal("1", await node.QueryAsync("SELECT sum(n) FROM late"));
        Assert.Equal(location, await node.QueryAsync(Location));

        // The first segment of the new timeline begins with a copy of the old WAL, which must have the real record.
        var first = (await Cluster.Ctl.RunAsync(["backup", "list", "--format", "tsv"])).Out.Split('\n')[1].Split('\t')[
            0
        ];
        await node.QueryAsync("SELECT pg_create_restore_point('again')::text");
        await RunAsync($"restore --to-name again --backup {first} --force");
        Assert.Equal(location, await node.QueryAsync(Location));
    }

    [Fact]
    public async Task DisablesSubscriptions_WithoutCallingTheFunctionsOfAUser()
    {
        var node = await StartWithBackupAsync();
        await node.QueryAsync(
            "CREATE SUBSCRIPTION feed CONNECTION 'host=127.0.0.1 port=1' PUBLICATION p WITH (connect = false)"
        );
        await node.QueryAsync("ALTER SUBSCRIPTION feed ENABLE");
        await node.QueryAsync("CREATE FUNCTION quote_ident(name) RETURNS text LANGUAGE sql AS $$ SELECT 'trap' $$");
        await node.QueryAsync(RestorePoint);

        await RunAsync(Restore, expected: "feed in postgres");

        await AssertEverywhereAsync("SELECT subenabled FROM pg_subscription", "f");
    }

    [Fact]
    public async Task NamesTheSubscribersOfExtensions_AndRevertedPasswords()
    {
        var node = await StartWithBackupAsync();
        await node.QueryAsync("SELECT pg_replication_origin_create('pgl_shop')::text");
        await node.QueryAsync("CREATE USER same PASSWORD 'old'; CREATE USER shop PASSWORD 'old'");
        await node.QueryAsync(RestorePoint);
        await node.QueryAsync("ALTER USER shop PASSWORD 'new'");

        var result = await Cluster.Ctl.RunAsync(Restore.Split(' '));

        result.EnsureSuccess();
        Assert.Matches(@"(?s)pgl_shop.*earlier\s+password.*again:\s+shop", result.Out + result.Err);
    }

    [Fact]
    public async Task RefusesTheCutoverToTheEnd_AfterALeaderChange()
    {
        await StartWithBackupAsync(DefaultCluster with { Nodes = 2 });
        await RunAsync("restore --to-end --inspect --force");
        await RunAsync("switchover --force");
        await Fixture.WaitUntilHealthyAsync();

        await RunAsync("operation resume --force", exitCode: 1, "the leader has changed since the recovery");

        await Fixture.WaitUntilHealthyAsync();
    }

    [Fact]
    public async Task NamesPreparedTransactions_AndCanBeUndone()
    {
        var node = await StartWithBackupAsync(
            DefaultCluster with
            {
                Nodes = 1,
                DcsOverrides = Json("""{"postgresql": {"parameters": {"max_prepared_transactions": 5}}}"""),
            }
        );
        await node.QueryAsync("BEGIN; UPDATE t SET n = 2; PREPARE TRANSACTION 'open'");
        await node.QueryAsync(RestorePoint);
        await node.QueryAsync("COMMIT PREPARED 'open'");
        await RunAsync($"{Restore} --inspect");
        var beforeCutover = await node.QueryAsync("SELECT clock_timestamp()::text");

        await RunAsync("operation resume --force", expected: "ROLLBACK PREPARED: 'open' in postgres");
        await RunAsync($"restore --force --to-time '{beforeCutover}'");

        await AssertEverywhereAsync("TABLE t", "2");
    }

    [Fact]
    public async Task KeepsTheBackupThatItCameFrom()
    {
        var node = await StartWithBackupAsync();
        await File.AppendAllTextAsync(Path.Join(node.RootDirectory, "pgbackrest.conf"), "\nrepo1-retention-full=2\n");

        // The repository has the end of a backup only to the second.
        var time = await node.QueryAsync("SELECT clock_timestamp()::text FROM pg_sleep(1)");
        await node.QueryAsync("DROP TABLE t");
        await RunAsync("backup create --force");
        await RunAsync($"restore --force --to-time '{time}'");

        (await Fixture.Repository.RunAsync(node, "--type=incr", "backup")).EnsureSuccess();
        await RunAsync("backup create --force");

        await RunAsync($"restore --dry-run --to-time '{time}'");
        await AssertEverywhereAsync("TABLE t", "1");
    }

    [Fact]
    public async Task FailsAndCanBeResumed_WhenNoBackupFollows()
    {
        var node = await StartWithBackupAsync(new() { Nodes = 1, UseWitness = false });
        await node.QueryAsync(RestorePoint);
        await ReconfigureAsync(node, "haagent.backup.create_command", "/bin/true");

        await RunAsync(Restore, exitCode: 1, "These steps are not done:\n  back up a");
        await RunAsync("operation abort --force", exitCode: 1, "the cluster keeps the new data");

        (await Fixture.Repository.RunAsync(node, "backup")).EnsureSuccess();
        await RunAsync("operation resume --force", expected: "the repository has a backup of the new data");
    }

    [Fact]
    public async Task LeavesTheOperatorsServerOnTheKeptDataRunning()
    {
        var node = await StartWithBackupAsync();
        await node.QueryAsync(RestorePoint);
        await RunAsync(Restore);
        var old = Path.Join(Directory.GetDirectories(node.DataDirectory + ".haagent-work").Single(), "old");
        var options =
            $"-c config_file=/dev/null -c hba_file={node.DataDirectory}/pg_hba.conf -c listen_addresses= -k {node.RootDirectory}";
        (await RunPgCtlAsync("start", "-l", old + ".log", "-o", options)).EnsureSuccess();
        try
        {
            await node.KillAgentAsync();
            node.Start();
            await TestCluster.WaitForCyclesAsync(node, 2, LongTimeout);
            await RunAsync("restore --discard-old --force", exitCode: 1, "stop it first");
        }
        finally
        {
            (await RunPgCtlAsync("stop")).EnsureSuccess();
        }

        await RunAsync("restore --discard-old --force");

        Task<CommandResult> RunPgCtlAsync(params string[] arguments) =>
            CommandRunner.RunAsync(
                Path.Join(PostgresInstallation.BinDirectory, "pg_ctl"),
                ["-D", old, .. arguments],
                LongTimeout,
                unprivileged: true
            );
    }

    [Fact]
    public async Task ReturnsToTheOldData_WhenTheNewPrimaryIsLost()
    {
        var survivor = await StartWithBackupAsync(new() { Nodes = 2, UseWitness = false });
        var lost = Cluster["b"];
        await survivor.QueryAsync(RestorePoint);
        await survivor.QueryAsync("UPDATE t SET n = 2");
        var restore = RunAsync(Restore, exitCode: 1);
        await WaitForStepAsync("end_recovery");
        await Cluster.KillHostAndRevokeLeaseAsync(survivor);
        await Eventually.HoldsAsync("the restored server runs", LongTimeout * 2, lost.IsWritableAsync);
        await Eventually.HoldsAsync("the new timeline is archived", LongTimeout * 2, () =>
            Directory.GetFiles(Fixture.Repository.ArchiveDirectory, "*.history", SearchOption.AllDirectories) is [_]
        );
        await Cluster.KillHostAndRevokeLeaseAsync(lost);
        survivor.Start();
        await TestCluster.WaitForCyclesAsync(survivor, 2, LongTimeout);

        await RunAsync("operation abort --force", expected: "was rolled back");
        await restore;

        Assert.Equal("2", await survivor.QueryAsync("TABLE t"));
        lost.Start();
        await WaitForListedProblemAsync(lost, "a restore, an upgrade or its rollback");
        await RunAsync($"reinit {Cluster.Scope} b --force --from-leader");
        await AssertEverywhereAsync("TABLE t", "2");
    }

    private async Task<TestNode> StartWithBackupAsync(ClusterOptions? cluster = null, OperationsOptions? options = null)
    {
        var leader = await StartAsync(cluster ?? DefaultCluster with { Nodes = 1 }, options ?? new());
        await leader.QueryAsync("CREATE TABLE t AS SELECT 1 AS n");
        await RunAsync("backup create --force");
        return leader;
    }
}
