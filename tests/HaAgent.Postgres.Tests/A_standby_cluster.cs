using System.Text.Json.Nodes;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests;

/// <summary>Server a is the primary of another cluster, b is the standby leader, and c is a replica of b.</summary>
public class A_standby_cluster
{
    [Fact]
    public async Task Is_copied_from_the_remote_primary_and_follows_it_through_its_slot()
    {
        await using var a = await TestServer.PrimaryAsync();
        TestServer.Succeeds(await a.Server.ChangeSlotsAsync([new SlotChange.CreatePhysical("dr")], TestServer.Stop));
        var nobody = Ports.Lease();
        var configuration = Following($"127.0.0.1,127.0.0.1", $"{nobody},{a.Options.Port}");
        var remote = Remote(configuration);
        await using var b = await TestServer.OpenAsync("b", folder: a.Folder, dynamicConfig: configuration);

        // Only one of the two hosts is reachable.
        TestServer.Succeeds(await b.Server.CloneAsync(new(remote), TestServer.Stop));
        await b.StartAsync(asPrimary: false, remote);

        await StreamsAsync(b);
        Assert.Equal(
            "b",
            await a.AskAsync(
                "SELECT application_name FROM pg_stat_replication JOIN pg_replication_slots ON pid = active_pid WHERE slot_name = 'dr'"
            )
        );
        Assert.Equal("false", await b.AskAsync("SHOW restore_command"));
        Assert.Equal("true %r", await b.AskAsync("SHOW archive_cleanup_command"));
        Assert.Equal("50ms", await b.AskAsync("SHOW recovery_min_apply_delay"));
        Assert.Equal("7MB", await b.AskAsync("SHOW work_mem"));
        var facts = await b.Server.CompareAsync(remote, TestServer.Stop);
        Assert.True(
            facts is { Unknown: "", LeaderInRecovery: false } && facts.LeaderTimeline == facts.Local.Timeline,
            facts.ToString()
        );

        await using var c = await b.ReplicaAsync("c", dynamicConfig: configuration);
        await a.AskAsync("CREATE TABLE t AS SELECT 1 AS n");
        await Eventually.HoldsAsync(
            "c has what a wrote",
            TestServer.Soon,
            async () => await c.AskAsync("SELECT to_regclass('t') IS NOT NULL") == "True",
            TestServer.Stop
        );
        // A delay here would be added to the delay of b.
        Assert.Equal("0", await c.AskAsync("SHOW recovery_min_apply_delay"));
        Assert.Equal("false", await c.AskAsync("SHOW restore_command"));
        Ports.Release(nobody);
    }

    [Fact]
    public async Task Asks_the_host_with_the_most_WAL_when_none_is_a_primary()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var behind = await a.ReplicaAsync("behind");
        await behind.StopAsync();
        await a.AskAsync("CREATE TABLE last()");
        await a.StopAsync();
        await a.StartAsync(asPrimary: false);
        await behind.StartAsync(asPrimary: false);

        var source = Remote(Following("127.0.0.1,127.0.0.1", $"{behind.Options.Port},{a.Options.Port}"));
        var survey = await behind.Server.SurveySourceAsync(source, TestServer.Stop);

        Assert.Equal($"postgres://127.0.0.1:{a.Options.Port}", SourceLoss.Ahead(survey)?.Address.ConnUrl);
    }

    /// <summary>A wrong host or port in <c>standby_cluster</c> must not make the local data appear diverged.</summary>
    [Fact]
    public async Task Is_not_compared_with_a_server_of_another_cluster()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var other = await TestServer.PrimaryAsync("other", fresh: true);
        var facts = await a.Server.CompareAsync(other.Upstream, TestServer.Stop);
        Assert.Contains("belongs to another cluster", facts.Unknown, StringComparison.Ordinal);
        Assert.Null(Divergence.Judge(facts));
    }

    [Fact]
    public async Task May_live_on_an_archive_alone_and_be_made_by_a_method_of_its_own()
    {
        await using var a = await TestServer.PrimaryAsync();
        await a.StopAsync();
        var configuration = Following(null, null);
        configuration["standby_cluster"]!["create_replica_methods"] = new JsonArray("backup");
        await using var b = await TestServer.OpenAsync(
            "b",
            folder: a.Folder,
            dynamicConfig: configuration,
            change: local =>
            {
                var section = local["postgresql"]!;
                section["create_replica_methods"] = new JsonArray("basebackup");
                section["backup"] = new JsonObject
                {
                    ["command"] = A_custom_replica_method.Program(
                        a.Folder,
                        "backup",
                        (string)section["data_dir"]!,
                        $"""cp -a {ShellText.Quote(a.Options.DataDirectory)}/. "$DIRECTORY" """
                    ),
                    ["no_leader"] = true,
                };
            }
        );

        TestServer.Succeeds(await b.Server.CloneAsync(new(null), TestServer.Stop));
        await b.StartAsync(asPrimary: false, Remote(configuration));

        Assert.Equal("", await b.AskAsync("SHOW primary_conninfo"));
        Assert.Equal("True", await b.AskAsync("SELECT pg_is_in_recovery()"));
    }

    [Fact]
    public async Task Is_rewound_only_after_the_first_checkpoint_of_the_remote_primary()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        // With this many dirty pages, PostgreSQL spreads its own checkpoint over minutes.
        await a.AskAsync("CREATE TABLE pages AS SELECT generate_series(1, 300000)");
        await Histories.ShareARowAsync(a, b);
        var remote = await DivergeAsync(a, b);

        var early = await a.Server.RewindAsync(remote, TestServer.Stop);
        Assert.Equal(RewindOutcome.NotBegun, early.Outcome);
        Assert.Contains("run CHECKPOINT there", early.Detail, StringComparison.Ordinal);

        // The rewind user can now request the checkpoint itself.
        await b.AskAsync("ALTER ROLE rewinder SUPERUSER");
        var rewound = await a.Server.RewindAsync(remote, TestServer.Stop);
        Assert.True(rewound.Outcome == RewindOutcome.Done, $"{rewound.Outcome} {rewound.Detail}");
    }

    /// <summary>
    /// An impossible rewind may cause the data directory to be removed. A problem on another host must not have that
    /// effect.
    /// </summary>
    [Fact]
    public async Task Is_rewound_later_when_the_checkpoint_of_the_remote_primary_fails()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await a.AskAsync("ALTER ROLE rewinder SUPERUSER");
        await Histories.ShareARowAsync(a, b);
        var readByEachCheckpoint = Path.Combine(b.Options.DataDirectory, "pg_logical", "snapshots");
        Directory.Delete(readByEachCheckpoint);
        var remote = await DivergeAsync(a, b);

        var early = await a.Server.RewindAsync(remote, TestServer.Stop);
        Assert.Equal(RewindOutcome.NotBegun, early.Outcome);
        Assert.Contains("the checkpoint of the remote primary has failed", early.Detail, StringComparison.Ordinal);

        Directory.CreateDirectory(readByEachCheckpoint);
        var rewound = await a.Server.RewindAsync(remote, TestServer.Stop);
        Assert.True(rewound.Outcome == RewindOutcome.Done, $"{rewound.Outcome} {rewound.Detail}");
    }

    /// <summary>
    /// Promotes the replica without a checkpoint, and stops the primary with a row that the replica does not have.
    /// </summary>
    /// <returns>The replica, as the remote primary.</returns>
    private static async Task<Upstream> DivergeAsync(TestServer primary, TestServer replica)
    {
        await Histories.PromoteAsync(replica, checkpoint: false);
        await primary.AskAsync("INSERT INTO t VALUES ('lost')");
        await primary.StopAsync();
        return Remote(Following("127.0.0.1", $"{replica.Options.Port}"));
    }

    private static JsonObject Following(string? host, string? port) =>
        new()
        {
            ["standby_cluster"] = new JsonObject
            {
                ["host"] = host,
                ["port"] = port,
                ["primary_slot_name"] = "dr",
                ["restore_command"] = "false",
                ["archive_cleanup_command"] = "true %r",
                ["recovery_min_apply_delay"] = 50,
            },
            ["postgresql"] = new JsonObject { ["parameters_standby_leader"] = new JsonObject { ["work_mem"] = "7MB" } },
        };

    private static Upstream Remote(JsonObject configuration)
    {
        var standby = StandbyCluster.Read(configuration)!;
        return new(new("remote"), standby.Address.Length > 0 ? "postgres://" + standby.Address : "", standby);
    }

    private static Task StreamsAsync(TestServer server) =>
        Eventually.HoldsAsync(
            "the standby is streaming",
            TestServer.Soon,
            async () => (await server.ProbeAsync()).ReplicationState == "streaming",
            TestServer.Stop
        );
}
