using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Features.Health.Server;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.Features.Tests.Health.Server;

[Slow]
public sealed class ServerCheckerTests : IAsyncLifetime
{
    private const string ReadOnly = "SET default_transaction_read_only";
    private const string SwitchWal = "SELECT pg_logical_emit_message(false, '', '')::text, pg_switch_wal()::text";

    private TestServer _server = null!;
    private CheckedMember _member = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await TestServer.StartPrimaryAsync(
            change: configuration =>
            {
                var parameters = configuration["postgresql"]!["parameters"]!;
                parameters["archive_mode"] = "on";
                parameters["work_mem"] = "8MB";
                parameters["autovacuum_freeze_max_age"] = 100_000;
            },
            dynamicConfig: JsonNode.Parse("""{"postgresql": {"parameters": {"max_connections": 25}}}""")!.AsObject()
        );
        _member = new(new("demo", new("a")), _server.Server.Configuration, IsLeader: true);
        await SetAsync("archive_command = 'test -f %p'");
        await _server.ProbeAsync();
    }

    public ValueTask DisposeAsync() => _server?.DisposeAsync() ?? default;

    [Fact]
    public async Task AdvisedStatementsCureSettings()
    {
        await _server.QueryAsync("""CREATE ROLE "a'; b" LOGIN PASSWORD 'x'""");
        await _server.QueryAsync("CREATE DATABASE shop");
        (string Statement, string Expected)[] cases =
        [
            ($"ALTER SYSTEM {ReadOnly} = on", "Critical read_only: .*set by ALTER SYSTEM"),
            ($"ALTER DATABASE shop {ReadOnly} = on", "Critical read_only: .*DATABASE shop"),
            ($"ALTER ROLE ALL {ReadOnly} = 1", "Critical read_only: .*ROLE ALL"),
            ("ALTER ROLE \"a'; b\" CONNECTION LIMIT 0", "connections_exhausted: the role a'; b .*0 of 0"),
            ("ALTER DATABASE shop CONNECTION LIMIT 0", "connections_exhausted: the database shop"),
            ("ALTER DATABASE shop ALLOW_CONNECTIONS false", "shop accepts no connections"),
            ("ALTER SYSTEM SET full_page_writes = off", "durability_off: full_page_writes"),
            ("ALTER SYSTEM SET work_mem = '9MB'", "parameter_overridden: the configured work_mem"),
            ("ALTER SYSTEM SET shared_preload_libraries = 'plpgsql,pgoutput'", "file_error: plpgsql,pgoutput in"),
            ("ALTER SYSTEM SET shared_preload_libraries = plpgsql, typo, '$libdir/pgoutput'", "file_error: typo in"),
        ];
        foreach (var (statement, expected) in cases)
        {
            await _server.QueryAsync($"{statement}; SELECT pg_reload_conf()");
            await CureAsync(expected);
        }

        var fault = Assert.Single(await CheckAsync(), finding => finding.IsFault);
        Assert.Equal("a restart is pending for shared_preload_libraries", fault.Cause);
        await _server.QueryAsync("ALTER SYSTEM RESET shared_preload_libraries");
        Assert.DoesNotContain(await CheckAsync(), finding => finding.IsFault);
    }

    [Fact]
    public async Task ReportsNoOverride_WhenAlterSystemHasTheConfiguredValue()
    {
        await _server.QueryAsync("ALTER SYSTEM SET wal_log_hints = on");

        Assert.DoesNotContain(await CheckAsync(), finding => finding.IsFault);
    }

    [Fact]
    public async Task ReportsOnlyTheRolesThatAreInUse()
    {
        await _server.QueryAsync("CREATE ROLE retired LOGIN PASSWORD 'x' VALID UNTIL '2020-01-01'");
        await _server.QueryAsync($"CREATE ROLE app LOGIN PASSWORD 'x'; ALTER ROLE app {ReadOnly} = on");
        await using var source = _server.CreateDataSource();
        await using var session = new NpgsqlConnection(
            $"{source.ConnectionString};Username=app;Password=x;Database=postgres;Pooling=false"
        );
        await session.OpenAsync(TestServer.Cancellation);
        Assert.DoesNotContain(await CheckAsync(), finding => finding.IsFault);

        await _server.QueryAsync("ALTER ROLE app NOLOGIN VALID UNTIL '2020-01-01'");

        var fault = await WaitForAsync("role_disabled: the role app lacks the attribute LOGIN and .* expired");
        Assert.Null(fault.Command);
    }

    [Fact]
    public async Task ReportsACorruptPage()
    {
        await _server.QueryAsync("CREATE TABLE t AS SELECT 1");
        var file = Path.Join(
            _server.Options.DataDirectory,
            await _server.QueryAsync("SELECT pg_relation_filepath('t')")
        );
        await _server.StopAsync();

        // The program fails if the cluster already has checksums, as by default since PostgreSQL 18.
        var program = _member.Configuration.GetToolPath("pg_checksums");
        await CommandRunner.RunAsync(
            program,
            ["--enable", "--no-sync", _server.Options.DataDirectory],
            TestServer.WaitTimeout
        );
        var page = await File.ReadAllBytesAsync(file, TestServer.Cancellation);
        page[^1] ^= 1;
        await File.WriteAllBytesAsync(file, page, TestServer.Cancellation);
        await _server.StartAsync(asPrimary: true);
        await _server.ProbeAsync();

        await Assert.ThrowsAsync<PostgresException>(() => _server.QueryAsync("TABLE t"));

        await WaitForAsync("Critical checksum_failure: .*database postgres");
    }

    [Fact]
    public async Task AcceptsAStandbyLeaderThatArchivesNothing()
    {
        await using var standby = await _server.StartReplicaAsync("b");
        await standby.ProbeAsync();
        var member = _member with { IsInStandbyCluster = true };

        var findings = await new ServerChecker(standby.Server.Storage).CheckActivityAsync(member);

        Assert.DoesNotContain(findings, finding => finding.Question == Question.Restore);
    }

    [Fact]
    public async Task NamesAReadOnlyRoleWithoutACommand_WhileWritesAreRefused()
    {
        await _server.QueryAsync($"CREATE ROLE reports LOGIN; ALTER ROLE reports {ReadOnly} = on");
        Assert.DoesNotContain(await CheckAsync(), finding => finding.Id == "read_only");

        const string Cause = "clients keep trying to write in read-only sessions";
        _member = _member with { Faults = [FindingCatalog.QueriesFailing.Warning(Cause, "", command: null)] };

        var finding = Assert.Single(await CheckAsync(), finding => finding.Id == "read_only");
        Assert.Equal(Severity.Warning, finding.Severity);
        Assert.EndsWith("ROLE reports", finding.Cause, StringComparison.Ordinal);
        Assert.Null(finding.Command);
    }

    [Fact]
    public async Task ReportsTheReadOnlyDefaultInEffect_NotTheOneInTheFiles()
    {
        await SetAsync("default_transaction_read_only = on");
        await WaitForAsync("Critical read_only");
        await _server.QueryAsync("ALTER SYSTEM RESET default_transaction_read_only");
        await CureAsync("Critical read_only");
    }

    [Fact]
    public async Task ReportsDelayOnlyOnCandidates_AndErrorsInFiles()
    {
        _member = _member with { IsLeader = false };
        await SetAsync("recovery_min_apply_delay = '1h'");
        await WaitForAsync("replay_delayed: recovery_min_apply_delay is 1h");
        _member = _member with { NoFailover = true };
        await AppendAsync("pg_hba.conf", "hostssl all all ::1/128 md5");
        Assert.DoesNotContain(await CheckAsync(), finding => finding.IsFault);

        await AppendAsync("pg_hba.conf", "host all all ::1/128 md6");
        await AppendAsync("postgresql.auto.conf", "wal_buffers = lots");
        await WaitForAsync("config_file_error: pg_hba.conf .*md6");
        await WaitForAsync("config_file_error: postgresql.auto.conf .*wal_buffers");

        Task AppendAsync(string file, string line) =>
            File.AppendAllLinesAsync(
                Path.Combine(_server.Options.DataDirectory, file),
                [line],
                TestServer.Cancellation
            );
    }

    [Fact]
    public async Task ReportsArchiverAndSlots()
    {
        await _server.QueryAsync("SELECT pg_create_physical_replication_slot('old', true)::text");
        await _server.QueryAsync(string.Join(';', Enumerable.Repeat(SwitchWal, 11)));
        await WaitUntilArchivedAsync();
        Assert.Equal("old", (await WaitForAsync("Warning slot_retains_wal: the inactive physical slot old")).Peer);
        _member = _member with { OversizedSlot = "old" };
        await WaitForAsync("Critical slot_fills_disk");
        _member = _member with { OversizedSlot = null };
        await SetAsync("max_slot_wal_keep_size = 0");
        await _server.QueryAsync("CHECKPOINT");
        await WaitForAsync("slot_lost");
        await _server.QueryAsync("SELECT pg_create_physical_replication_slot('s' || generate_series(1, 9))::text");
        await WaitForAsync("replication_limit: max_replication_slots .*10 of 10");

        await SetAsync("archive_command = '/bin/true'");
        await WaitForAsync("archive_off: archive_command discards");
        await SetAsync("archive_command = ''");
        await WaitForAsync("Warning archive_failing: .* is empty");
        await SetAsync("archive_command = 'cd . && false'");
        await _server.QueryAsync(SwitchWal);
        await WaitForAsync("Critical archive_failing: archiving fails for 0000");
    }

    [Fact]
    public async Task StatesTheAgeOfTheOldestCommitThatIsNotArchived()
    {
        await _server.QueryAsync($"{SwitchWal}; CHECKPOINT");
        await WaitUntilArchivedAsync();

        var commits = new UnarchivedCommits(Path.Join(_server.Options.DataDirectory, "pg_wal"));
        var before = DateTimeOffset.UtcNow;
        await _server.QueryAsync("CREATE TABLE first AS SELECT generate_series(1, 10000)");
        var after = DateTimeOffset.UtcNow;
        await _server.QueryAsync("CREATE TABLE second ()");
        Assert.InRange(after - commits.GetAge(after)!.Value, before, after.AddTicks(-1));

        await SetAsync("archive_command = 'false'");
        await Eventually.HoldsAsync(
            "the parameter is in force",
            TestServer.WaitTimeout,
            async () => await _server.QueryAsync("SHOW archive_command") == "false",
            TestContext.Current.CancellationToken
        );
        await _server.QueryAsync(SwitchWal);
        await _server.QueryAsync("CREATE TABLE third ()");
        Assert.Null(new UnarchivedCommits(Path.Join(_server.Options.DataDirectory, "pg_twophase")).GetAge(after));
        Assert.InRange(after - commits.GetAge(after)!.Value, before, after.AddTicks(-1));
    }

    [Theory]
    [InlineData(9, false, false)]
    [InlineData(15, true, false)]
    [InlineData(15, false, true)]
    public void WarnsOfOldCommits_OnlyWithoutArchiveTimeout(int minutes, bool hasTimeout, bool warns)
    {
        var member = _member with { UnarchivedFor = TimeSpan.FromMinutes(minutes) };
        var findings = ArchiverChecks.Archiver.Judge([true, "cp", null, 0L, 0.0, 1.0, false, hasTimeout], member);

        Assert.Equal(warns, findings.Any(finding => finding?.Id == "archive_lag"));
    }

    [Fact]
    public async Task ReportsASubscription_ThatDoesNotWaitForTheStandbys()
    {
        await _server.QueryAsync("CREATE SUBSCRIPTION feed CONNECTION 'port=1' PUBLICATION p WITH (connect = false)");
        Assert.False(await HasOverrideAsync());
        await _server.QueryAsync("ALTER SUBSCRIPTION feed ENABLE");
        Assert.True(await HasOverrideAsync());

        // The advised statement must commit without a standby.
        await SetAsync("synchronous_commit = local");
        await SetAsync("synchronous_standby_names = 'b'");
        await CureAsync("subscription_not_synchronous: .* feed");
        Assert.False(await HasOverrideAsync());

        async Task<bool> HasOverrideAsync() => (await _server.ProbeAsync()).HasLocalCommitOverride;
    }

    [Fact]
    public async Task NamesTheHeadOfALockQueue_AndWaitingCommits()
    {
        await _server.QueryAsync("CREATE TABLE t ()");
        await using var source = _server.CreateDataSource();
        await using var head = await source.OpenConnectionAsync(TestServer.Cancellation);
        await using var read = new NpgsqlCommand("BEGIN; SELECT FROM t WHERE 'secret' <> ''", head);
        await read.ExecuteNonQueryAsync(TestServer.Cancellation);
        await SetAsync("synchronous_standby_names = 'gone'");
        var waiting = Task.WhenAll(_server.QueryAsync("TRUNCATE t"), _server.QueryAsync("TRUNCATE t"));

        await CureAsync($@"lock_queue: process {head.ProcessID} .*idle in transaction.* 2 waiting.* WHERE \.\.\.$");
        await WaitForAsync("Critical commits_waiting: .*'gone'");
        await SetAsync("synchronous_standby_names = ''");
        await waiting;
    }

    [Fact]
    public async Task ReportsExhaustedConnections_EvenWithoutItsSession()
    {
        await using var source = _server.CreateDataSource();
        await using var hog = new ConnectionHog(source);
        await CheckAsync();
        await hog.TakeAllAsync(TestServer.Cancellation);
        await Eventually.HoldsAsync(
            "the probe works without its connection",
            TestServer.WaitTimeout,
            async () =>
                (await _server.Server.ProbeAsync(TestServer.DeadlineIn(5), TestServer.Cancellation)).InRecovery
                == false,
            TestServer.Cancellation
        );
        await WaitForAsync("Critical connections_exhausted: .*25 of 22; user postgres has 25 that are idle");
    }

    [Fact]
    public async Task ReportsWhatHoldsBackVacuum_AndAnArchiverThatHangs()
    {
        // The command ends with the archiver. Killing the server does not kill the commands that it has started.
        await SetAsync("archive_command = 'tail --pid=$PPID --follow /dev/null'");
        await using var source = _server.CreateDataSource();
        await using var idle = await source.OpenConnectionAsync(TestServer.Cancellation);
        await using var begin = new NpgsqlCommand("BEGIN; SELECT txid_current()", idle);
        await begin.ExecuteNonQueryAsync(TestServer.Cancellation);
        await _server.QueryAsync("DO $$BEGIN FOR i IN 0..300000 LOOP PERFORM txid_current(); COMMIT; END LOOP; END$$");
        await _server.QueryAsync(SwitchWal);

        await WaitForAsync($"Warning wraparound: .* belongs to process {idle.ProcessID} ");

        // The archiver has a threshold of one minute.
        await Task.Delay(TimeSpan.FromMinutes(1), TestServer.Cancellation);
        await WaitForAsync("Critical archive_failing: archive_command hangs");
    }

    private Task WaitUntilArchivedAsync() =>
        Eventually.HoldsAsync("the archive has all commits", TestServer.WaitTimeout, () =>
            new UnarchivedCommits(Path.Join(_server.Options.DataDirectory, "pg_wal")).GetAge(DateTimeOffset.UtcNow)
            == TimeSpan.Zero
        );

    private Task<string?> SetAsync(string assignment) =>
        _server.QueryAsync($"ALTER SYSTEM SET {assignment}; SELECT pg_reload_conf()");

    private async Task<List<Finding>> CheckAsync()
    {
        var checker = new ServerChecker(_server.Server.Storage);
        List<Finding> findings =
        [
            .. await checker.CheckSessionsAsync(_member),
            .. await checker.CheckActivityAsync(_member),
            .. await checker.CheckFilesAsync(_member),
        ];
        Assert.Equal("", string.Join('\n', findings.Where(finding => finding.Severity == Severity.Unknown)));
        return findings;
    }

    private async Task<Finding?> FindAsync(string pattern) =>
        (await CheckAsync()).Find(finding => Regex.IsMatch($"{finding.Severity} {finding}", pattern));

    private Task<Finding> WaitForAsync(string pattern) =>
        Eventually.FindAsync($"a finding matches {pattern}", TestServer.WaitTimeout, () => FindAsync(pattern));

    private async Task CureAsync(string pattern)
    {
        var arguments = ShellArguments.Split((await WaitForAsync(pattern)).Command!);
        await _server.QueryAsync(arguments.SkipWhile(argument => argument != "-c").ElementAt(1));
        await Eventually.HoldsAsync($"no finding matches {pattern}", TestServer.WaitTimeout, async () =>
            await FindAsync(pattern) is null
        );
    }
}
