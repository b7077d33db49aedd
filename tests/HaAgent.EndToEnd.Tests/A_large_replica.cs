using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// Measures how long it takes to create a 5 GB replica, and how that affects commits on the primary. Run it with
/// <c>./build.sh soak copies</c>.
/// </summary>
[Collection(nameof(Undisturbed))]
public class A_large_replica : ClusterTest
{
    private const string Rows = "2500000"; // four rows fill a page

    private static readonly TimeSpan Long = TimeSpan.FromMinutes(20);
    private static readonly TimeProvider Clock = TimeProvider.System;

    [Fact(Explicit = true)]
    public async Task Is_made_by_base_backup_and_by_pgBackRest()
    {
        using var repository = TempFolder.Create("repository");
        await PrepareAsync(new ClusterOptions { Witness = false });
        var (leader, copied, restored) = (Cluster["a"], Cluster["b"], Cluster["c"]);
        Configure(leader, repository, "basebackup");
        Configure(copied, repository, "basebackup");
        Configure(restored, repository, "pgbackrest");
        leader.Start();
        await Cluster.WaitForLeaderAsync(leader, Patience);
        await ShellAsync($"{PgBackRest(leader, repository)} stanza-create");
        await leader.QueryAsync($"CREATE TABLE {WriterClient.Table} (id bigint PRIMARY KEY)");
        await SqlAsync(
            leader,
            $"CREATE TABLE large AS SELECT repeat(md5(n::text), 62) FROM generate_series(1, {Rows}) n"
        );
        await SqlAsync(leader, "VACUUM FREEZE large"); // keeps autovacuum from running during a measurement
        await ShellAsync($"{PgBackRest(leader, repository)} backup --type=full --start-fast --archive-timeout=600");
        Measured.Note(
            "size of the database",
            $"{await leader.QueryAsync("SELECT pg_database_size('postgres') / 1000000")} MB",
            "none"
        );

        await MeasureAsync("no replica creation", leader, () => Eventually.ReachedAsync(Clock.GetTimestamp(), Soon));
        foreach (var (method, replica) in new[] { ("base backup", copied), ("pgBackRest", restored) })
        {
            await MeasureAsync(method, leader, () =>
            {
                replica.Start();
                return Eventually.HoldsAsync($"{replica.Name} streams", Long, async () =>
                    await replica.Rest.CheckAsync("/replica?replication_state=streaming") == 200
                );
            });
            Assert.Equal(Rows, await SqlAsync(replica, "SELECT count(*) FROM large"));
            await replica.StopAsync(Patience);
        }
    }

    private static async Task MeasureAsync(string what, AgentProcess leader, Func<Task> work)
    {
        await leader.QueryAsync($"TRUNCATE {WriterClient.Table}");
        await using var writer = WriterClient.Start([leader.ConnectionString], Pace);
        await writer.NextAcknowledgementAsync(Soon);
        var began = Clock.GetTimestamp();
        await work();
        var took = Clock.GetElapsedTime(began);
        var commits = writer
            .Acknowledged.Select(row => Clock.GetElapsedTime(row.SentAt, row.At).TotalMilliseconds)
            .Order()
            .ToList();
        Measured.Note(
            what,
            $"{took.TotalSeconds:0.0} s; commit time p50 {commits[commits.Count / 2]:0.0} ms, p99 {commits[commits.Count * 99 / 100]:0.0} ms; "
                + $"longest interruption {writer.LongestInterruption().Length.TotalSeconds:0.00} s",
            "none"
        );
        Assert.Equal(1, (int?)(await leader.Rest.StatusAsync())?["timeline"]);
    }

    private static void Configure(AgentProcess node, TempFolder repository, string method) =>
        node.WriteConfiguration(
            node.Configuration with
            {
                MoreLocal = new()
                {
                    ["postgresql"] = new JsonObject
                    {
                        ["parameters"] = new JsonObject
                        {
                            ["archive_mode"] = "on",
                            ["archive_command"] = $"{PgBackRest(node, repository)} archive-push %p",
                        },
                        ["recovery_conf"] = new JsonObject
                        {
                            ["restore_command"] = $"{PgBackRest(node, repository)} archive-get %f %p",
                        },
                        ["create_replica_methods"] = new JsonArray(method),
                        ["basebackup"] = new JsonObject { ["checkpoint"] = "fast" },
                        ["pgbackrest"] = new JsonObject
                        {
                            ["command"] = $"{PgBackRest(node, repository)} --delta restore",
                            ["keep_data"] = true,
                            ["no_params"] = true,
                        },
                    },
                },
            }
        );

    private static string PgBackRest(AgentProcess node, TempFolder repository)
    {
        var file = repository.File(node.Name + ".conf");
        if (!File.Exists(file))
        {
            File.WriteAllText(
                file,
                $"""
                [global]
                repo1-path={repository.File("files")}
                log-path={repository.Path}
                lock-path={repository.Path}
                compress-type=lz4

                [large]
                pg1-path={node.DataDirectory}
                pg1-socket-path={node.Configuration.RunFolder}
                pg1-port={node.Configuration.PostgresPort}
                pg1-user=postgres
                """
            );
        }

        return $"pgbackrest --config={ShellText.Quote(file)} --stanza=large";
    }

    /// <summary>Runs a statement that takes longer than the command timeout of the test connections.</summary>
    private static Task<string> SqlAsync(AgentProcess node, string sql) =>
        ShellAsync(
            $"{ShellText.Quote(node.Configuration.BinFolder)}/psql -XAt "
                + $"-h {ShellText.Quote(node.Configuration.RunFolder)} "
                + $"-p {node.Configuration.PostgresPort} -U postgres -c \"{sql}\""
        );

    private static async Task<string> ShellAsync(string command)
    {
        var result = await Command.RunAsync("/bin/sh", ["-c", command], Long, unprivileged: true);
        result.OrThrow();
        return result.Out.Trim();
    }
}
