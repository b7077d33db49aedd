using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>Tests custom bootstrap methods and custom replica creation methods.</summary>
public sealed class Programs_that_make_data_directories : ClusterTest
{
    [Fact]
    public async Task Begin_a_cluster_with_its_rows_and_make_its_replicas()
    {
        using var folder = TempFolder.Create("programs");
        var backup = folder.File("backup");
        await InBackupAsync("initdb", ["--pgdata", backup, "--no-sync", "--username=postgres"]);
        await InBackupAsync(
            "postgres",
            ["--single", "-D", backup, "postgres"],
            "CREATE TABLE goods AS SELECT 'precious'::text AS what\n"
        );

        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                MoreLocal = new()
                {
                    ["bootstrap"] = new JsonObject
                    {
                        ["method"] = "restore",
                        ["restore"] = new JsonObject
                        {
                            ["command"] = Program(folder, "restore", $"""cp -a {ShellText.Quote(backup)}/. "$to" """),
                            // Without an archive, recovery ends with the WAL in the backup.
                            ["recovery_conf"] = new JsonObject { ["restore_command"] = "false" },
                        },
                    },
                    ["postgresql"] = new JsonObject
                    {
                        ["create_replica_methods"] = new JsonArray("missing", "copy"),
                        ["copy"] = new JsonObject
                        {
                            ["command"] = Program(
                                folder,
                                "copy",
                                """pg_basebackup --pgdata="$to" --dbname="$from" --no-password --checkpoint=fast"""
                            ),
                        },
                    },
                },
            }
        );
        var replica = Cluster.Nodes.Single(node => node != leader);
        await Cluster.WaitUntilStreamingAsync(replica, Patience);

        foreach (var node in Cluster.Nodes)
        {
            Assert.Equal("precious", await node.QueryAsync("SELECT what FROM goods"));
        }

        // the restore started a new timeline
        Assert.Equal(2, (int?)(await leader.Rest.StatusAsync())?["timeline"]);
        Assert.True(File.Exists(folder.File("copy.done")));
        await AssertWritableAsync(leader.Name);
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    public async Task That_fail_leave_the_cluster_to_another_node_whose_replica_is_copied_in_its_place()
    {
        await PrepareAsync(
            new ClusterOptions { MoreLocal = new() { ["tags"] = new JsonObject { ["clonefrom"] = true } } }
        );
        var (a, b, c) = (Cluster["a"], Cluster["b"], Cluster["c"]);
        a.WriteConfiguration(
            a.Configuration with
            {
                MoreLocal = new() { ["bootstrap"] = new JsonObject { ["post_init"] = "/bin/false" } },
            }
        );
        a.Start();
        await Eventually.HoldsAsync("the agent of a has exited", Patience, () => !a.IsRunning);
        Assert.Contains("/bin/false", await File.ReadAllTextAsync(a.LogFile), StringComparison.Ordinal);
        Assert.Null(await Cluster.ReadStoreAsync("initialize"));

        b.WriteConfiguration(b.Configuration with { MoreLocal = [] });
        b.Start();
        await Cluster.WaitForLeaderAsync(b, Patience);
        c.Start();
        await Eventually.HoldsAsync("the member key of c shows that it streams", Patience, async () =>
            (await Cluster.ReadStoreAsync("members/c"))?.Value.Contains("streaming", StringComparison.Ordinal) == true
        );
        await File.WriteAllTextAsync(Path.Combine(c.DataDirectory, "from c"), "");
        a.Start();

        await Cluster.WaitUntilStreamingAsync(a, Patience);
        Assert.True(File.Exists(Path.Combine(a.DataDirectory, "from c")));
    }

    [Fact]
    public async Task Show_how_much_they_have_copied()
    {
        using var folder = TempFolder.Create("programs");
        var slow = Program(
            folder,
            "slow",
            """mkdir -p "$to"; head -c 7000000 /dev/zero >"$to/part"; exec tail -f /dev/null"""
        );
        await PrepareAsync(
            new ClusterOptions
            {
                Nodes = 2,
                LoopWaitSeconds = 1,
                MoreLocal = new()
                {
                    ["postgresql"] = new JsonObject
                    {
                        ["create_replica_methods"] = new JsonArray("slow"),
                        ["slow"] = new JsonObject { ["command"] = slow },
                    },
                },
            }
        );
        Cluster["a"].Start();
        await Cluster.WaitForLeaderAsync(Patience);
        Cluster["b"].Start();

        await Eventually.HoldsAsync("haagentctl list shows the progress", Patience, async () =>
            (await Cluster.Ctl.RunAsync(["list"])).Out.Contains(
                "b: is being copied, 7 MB are there",
                StringComparison.Ordinal
            )
        );
        Assert.Equal(7_000_000, (long?)(await Cluster["b"].PublishedAsync())["haagent"]?["copied_bytes"]);
        Assert.Equal(0, await Cluster["b"].StopAsync(Soon));
    }

    private static async Task InBackupAsync(string tool, IReadOnlyList<string> words, string input = "") =>
        (
            await Command.RunAsync(
                Path.Combine(PostgresInstallation.BinDirectory, tool),
                words,
                Patience,
                input,
                unprivileged: true
            )
        ).OrThrow();

    private static string Program(TempFolder folder, string name, string script)
    {
        var path = folder.File(name);
        File.WriteAllText(
            path,
            $"""
            #!/bin/sh -e
            PATH={ShellText.Quote(PostgresInstallation.BinDirectory)}:$PATH
            for argument; do
              case $argument in
                --datadir=*) to=$(echo "$argument" | cut -d= -f2-) ;;
                --connstring=*) from=$(echo "$argument" | cut -d= -f2-) ;;
              esac
            done
            {script}
            touch "$0.done"
            """
        );
        File.SetUnixFileMode(path, (UnixFileMode)0b111_101_101);
        return ShellText.Quote(path);
    }
}
