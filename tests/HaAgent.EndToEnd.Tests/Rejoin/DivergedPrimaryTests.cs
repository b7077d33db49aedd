using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Rejoin;

public class DivergedPrimaryTests : ClusterTestBase
{
    [Fact]
    [Extended]
    public async Task RewindsAndDiscardsDivergedRows() =>
        await DivergeAndAssertRewoundAsync(new ClusterOptions { LoopWaitSeconds = 1 });

    /// <summary>The former primary has diverged from a timeline that the current leader has already left.</summary>
    [Fact]
    public async Task Rewinds_WhenHostHasMissedTwoPromotions()
    {
        var oldPrimary = await StartAsync(new ClusterOptions { LoopWaitSeconds = 1 });
        await Cluster.KillHostAndRevokeLeaseAsync(oldPrimary);
        var successor = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: oldPrimary);
        await Cluster.WaitForReplicasAsync(1, LongTimeout);
        (await Cluster.Ctl.RunAsync(["switchover", "--force"])).EnsureSuccess();
        var leader = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: successor);
        await WriteInSingleUserModeAsync(oldPrimary, "CREATE TABLE lost ()");

        oldPrimary.Start();

        await Cluster.WaitUntilStreamingAsync(oldPrimary, LongTimeout);
        Assert.Equal("0", await oldPrimary.QueryAsync("SELECT count(*) FROM pg_tables WHERE tablename = 'lost'"));
        await AssertWritableAsync(leader.Name);
        await AssertNoSplitBrainAsync();
    }

    /// <summary>
    /// Many configurations keep the Unix socket in the data directory, and pg_rewind cannot copy a socket file.
    /// </summary>
    [Fact]
    public async Task RewindsAndReinitializes_WhenSocketsAreInTheDataDirectory()
    {
        var oldPrimary = await DivergeAndAssertRewoundAsync(
            new ClusterOptions
            {
                LoopWaitSeconds = 1,
                LocalOverrides = new JsonObject
                {
                    ["postgresql"] = new JsonObject
                    {
                        ["parameters"] = new JsonObject { ["unix_socket_directories"] = "." },
                        ["use_unix_socket"] = true,
                    },
                },
            }
        );

        var socket = $".s.PGSQL.{oldPrimary.Configuration.PostgresPort}";
        Assert.True(Path.Exists(Path.Combine(oldPrimary.DataDirectory, socket)));
        var markerFile = Path.Combine(oldPrimary.DataDirectory, "left behind");
        await File.WriteAllTextAsync(markerFile, "", TestContext.Current.CancellationToken);
        Assert.Equal(200, (await oldPrimary.Rest.PostAsync("/reinitialize", [])).StatusCode);
        await Eventually.HoldsAsync("the old data directory is removed", LongTimeout, () => !File.Exists(markerFile));
        await Cluster.WaitUntilStreamingAsync(oldPrimary, LongTimeout);
    }

    [Theory]
    [InlineData("log")]
    [InlineData(".")]
    public async Task KeepsOwnLogs_AtRewindAndRebuild(string directory)
    {
        var parameters = new JsonObject
        {
            ["logging_collector"] = "on",
            ["log_destination"] = "stderr,csvlog",
            ["log_directory"] = directory,
            ["log_filename"] = "server.log",
        };
        var node = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                LoopWaitSeconds = 1,
                UseWitness = false,
                DcsOverrides = new() { ["postgresql"] = new JsonObject { ["parameters"] = parameters } },
            }
        );
        await node.QueryAsync("DO $$ BEGIN RAISE WARNING 'last %', 'words'; END $$");
        await Eventually.HoldsAsync("the warning is logged", ShortTimeout, HasLastWords);
        await Cluster.KillHostAndRevokeLeaseAsync(node);
        await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: node);
        await WriteInSingleUserModeAsync(node, "CREATE TABLE lost ()");
        var stepLogs = Directory.CreateDirectory(node.DataDirectory + ".haagent-logs");

        node.Start();
        await Cluster.WaitUntilStreamingAsync(node, LongTimeout);
        Assert.True(HasLastWords());
        Assert.True(Directory.Exists(stepLogs.FullName), "The logs of the operations must stay in their place.");

        var markerFile = Path.Combine(node.DataDirectory, "left behind");
        await File.WriteAllTextAsync(markerFile, "", TestContext.Current.CancellationToken);
        Assert.Equal(200, (await node.Rest.PostAsync("/reinitialize", [])).StatusCode);
        await Eventually.HoldsAsync("the old data directory is removed", LongTimeout, () => !File.Exists(markerFile));
        await Cluster.WaitUntilStreamingAsync(node, LongTimeout);
        Assert.True(HasLastWords());

        bool HasLastWords() => FileHasLastWords("server.log") && FileHasLastWords("server.csv");

        bool FileHasLastWords(string name)
        {
            var path = Path.Combine(node.DataDirectory, directory, name);
            return File.Exists(path) && File.ReadAllText(path).Contains("last words", StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task RewindsFromIdleLeader_WhenTransactionsAreReadOnlyByDefault()
    {
        var (oldPrimary, successor) = await FailOverAndDivergeAsync();
        await successor.QueryAsync("ALTER SYSTEM SET default_transaction_read_only = on");
        await successor.QueryAsync("SELECT pg_reload_conf()");

        oldPrimary.Start();
        await Eventually.HoldsAsync("the former primary serves reads", LongTimeout, async () =>
            await oldPrimary.Rest.CheckHealthAsync("/replica") == 200
        );

        oldPrimary.AssertLogged(LogId.StepDone, "rewind");
        Assert.Equal("0", await oldPrimary.QueryAsync("SELECT count(*) FROM pg_class WHERE relname = 'lost'"));
        Assert.Equal("on", await successor.QueryAsync("SHOW default_transaction_read_only"));
    }

    /// <summary>After a partition, a fenced primary runs as a standby, so its timeline must be queried.</summary>
    [Fact]
    public async Task RewindsRunningStandby_WhenPgHbaHasNoLocalReplicationLine()
    {
        var (oldPrimary, _) = await FailOverAndDivergeAsync();
        string[] hba = ["local all all trust", "host all all 127.0.0.1/32 scram-sha-256"];
        var section = new JsonObject { ["pg_hba"] = new JsonArray(hba[0], hba[1]) };
        oldPrimary.WriteConfiguration(
            oldPrimary.Configuration with
            {
                LocalOverrides = new() { ["postgresql"] = section },
            }
        );
        await File.WriteAllLinesAsync(Path.Combine(oldPrimary.DataDirectory, "pg_hba.conf"), hba);
        File.Move(
            Path.Combine(oldPrimary.DataDirectory, "postmaster.opts"),
            Path.Combine(oldPrimary.DataDirectory, "standby.signal")
        );
        await oldPrimary.RunPgCtlAsync("start", "--log", Path.Combine(oldPrimary.RootDirectory, "manual.log"));

        oldPrimary.Start();
        await Cluster.WaitUntilStreamingAsync(oldPrimary, LongTimeout);

        oldPrimary.AssertLogged(LogId.StepDone, "rewind");
        Assert.Equal("0", await oldPrimary.QueryAsync("SELECT count(*) FROM pg_class WHERE relname = 'lost'"));
    }

    /// <summary>The former primary's WAL ends after that of the new commit, but on the old timeline.</summary>
    [Fact]
    public async Task DivergedStandbyConfirmsNoCommit()
    {
        var oldPrimary = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                UseWitness = false,
                DcsOverrides = new()
                {
                    ["synchronous_mode"] = true,
                    ["synchronous_mode_strict"] = true,
                    ["postgresql"] = new JsonObject { ["use_pg_rewind"] = false },
                },
            }
        );
        await WaitForSyncStandbysAsync(1);
        await Cluster.KillHostAndRevokeLeaseAsync(oldPrimary);
        var successor = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: oldPrimary);
        await WriteInSingleUserModeAsync(oldPrimary, "CREATE TABLE lost AS SELECT generate_series(1, 50000)");

        _ = successor.QueryAsync("CREATE TABLE unconfirmed ()", timeout: TimeSpan.Zero);
        await Eventually.HoldsAsync("the commit waits for a standby", ShortTimeout, IsCommitWaitingAsync);
        oldPrimary.Start();
        await Eventually.HoldsAsync("the former primary has tried to stream", LongTimeout, () =>
            CountLogLines(oldPrimary, "End of WAL reached on timeline") >= 2
        );

        Assert.True(await IsCommitWaitingAsync());

        async Task<bool> IsCommitWaitingAsync() =>
            await successor.QueryAsync(
                "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query ~ 'unconfirmed'"
            ) == "1";
    }

    /// <summary>Leaves the former primary stopped, with a table <c>lost</c> that its successor lacks.</summary>
    private async Task<(TestNode OldPrimary, TestNode Successor)> FailOverAndDivergeAsync()
    {
        var oldPrimary = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                LoopWaitSeconds = 1,
                UseWitness = false,
            }
        );
        await Cluster.KillHostAndRevokeLeaseAsync(oldPrimary);
        var successor = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: oldPrimary);
        await WriteInSingleUserModeAsync(oldPrimary, "CREATE TABLE lost ()");
        return (oldPrimary, successor);
    }

    private async Task<TestNode> DivergeAndAssertRewoundAsync(ClusterOptions options)
    {
        var oldPrimary = await StartAsync(options);
        await Cluster.EnableQuorumCommitAsync();
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);
        await Cluster.KillHostAndRevokeLeaseAsync(oldPrimary);
        var successor = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: oldPrimary);
        await writer.WaitForCommitAsync(ShortTimeout);

        // An operator starts the failed server manually and writes to it, so the server diverges from the new leader.
        await WriteInSingleUserModeAsync(oldPrimary, $"INSERT INTO {WriterClient.Table} VALUES (-1)");
        var createdAt = File.GetCreationTimeUtc(Path.Combine(oldPrimary.DataDirectory, "PG_VERSION"));
        oldPrimary.Start();
        await Cluster.WaitUntilStreamingAsync(oldPrimary, LongTimeout);

        Assert.Equal(createdAt, File.GetCreationTimeUtc(Path.Combine(oldPrimary.DataDirectory, "PG_VERSION")));
        Assert.Equal("0", await oldPrimary.QueryAsync($"SELECT count(*) FROM {WriterClient.Table} WHERE id = -1"));
        await AssertWritableAsync(successor.Name);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
        return oldPrimary;
    }

    private static async Task WriteInSingleUserModeAsync(TestNode node, string sql)
    {
        // A killed postmaster keeps its PID until it is reaped. Until then, postmaster.pid prevents a new start.
        var killedPid = int.Parse(
            File.ReadLines(Path.Combine(node.DataDirectory, "postmaster.pid")).First(),
            CultureInfo.InvariantCulture
        );
        await Eventually.HoldsAsync("the killed postmaster is reaped", LongTimeout, () =>
            LinuxProcesses.Read(killedPid) is null
        );
        var result = await CommandRunner.RunAsync(
            Path.Combine(node.Configuration.BinDirectory, "postgres"),
            ["--single", "-D", node.DataDirectory, "-c", "synchronous_standby_names=", "postgres"],
            LongTimeout,
            input: sql + "\n",
            unprivileged: true
        );
        Assert.True(result.ExitCode == 0, result.Err);
    }
}
