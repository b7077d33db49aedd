using System.Text.Json.Nodes;
using HaAgent.Core.Server;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Rejoin;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests;

/// <summary><c>pg_wal</c> and tablespaces may be symbolic links to directories outside the data directory.</summary>
public class Links_of_a_data_directory
{
    [Fact]
    public async Task Are_made_by_initdb_and_point_to_what_was_moved_aside_when_the_cluster_is_made_anew()
    {
        await using var a = await TestServer.OpenAsync(change: configuration =>
            configuration["bootstrap"]!["initdb"]!.AsArray().Add(new JsonObject { ["waldir"] = WalOf(configuration) })
        );
        var (wal, aside) = (WalOf(a.Configuration), a.Options.DataDirectory + ".failed");
        TestServer.Succeeds(await a.Server.InitializeAsync(TestServer.Stop));
        Assert.Equal(wal, new DirectoryInfo(Path.Combine(a.Options.DataDirectory, "pg_wal")).LinkTarget);
        await a.StartAsync(asPrimary: true);
        var tablespace = await NewTablespaceAsync(a, "one");
        await a.StopAsync();

        // Simulate an agent that was killed in the middle of the move.
        var moved = Path.Combine(wal + ".failed", "000000010000000000000001");
        Directory.CreateDirectory(wal + ".failed");
        File.Move(Path.Combine(wal, Path.GetFileName(moved)), moved);

        // Bootstrap again. This is allowed because the first attempt never created the roles.
        TestServer.Succeeds(await a.Server.InitializeAsync(TestServer.Stop));

        await a.StartAsync(asPrimary: true);
        Assert.Equal(wal + ".failed", RealPath(Path.Combine(aside, "pg_wal")));
        Assert.True(File.Exists(moved));
        Assert.True(Directory.Exists(Path.Combine(wal + ".failed", "archive_status")));
        Assert.Equal(
            tablespace + ".failed",
            RealPath(Assert.Single(Directory.EnumerateDirectories(Path.Combine(aside, "pg_tblspc"))))
        );
        Assert.NotEmpty(Directory.EnumerateFileSystemEntries(tablespace + ".failed"));
    }

    [Fact]
    public async Task Are_made_by_a_base_backup_and_emptied_before_the_next_one()
    {
        await using var a = await TestServer.PrimaryAsync();
        var tablespace = await NewTablespaceAsync(a, "one");
        var mine = Path.Combine(a.Folder, "one of b");
        await using var b = await a.ReplicaAsync("b", configuration =>
            configuration["postgresql"]!["basebackup"] = new JsonArray(
                new JsonObject { ["waldir"] = WalOf(configuration) },
                new JsonObject { ["tablespace-mapping"] = $"{tablespace}={mine}" }
            )
        );
        Assert.Equal(WalOf(b.Configuration), RealPath(Path.Combine(b.Options.DataDirectory, "pg_wal")));
        await b.StopAsync();

        // After an upgrade, the old cluster may still be needed, and has its files in the same directory.
        var older = Directory.CreateDirectory(Path.Combine(mine, "PG_9.6_201608131")).FullName;
        TestServer.Succeeds(await b.Server.DiscardDataDirectoryAsync(DiscardReason.Requested, TestServer.Stop));
        Assert.Equal([older], Directory.EnumerateFileSystemEntries(mine));
        Directory.Delete(older);
        TestServer.Succeeds(await b.Server.CloneAsync(new(a.Upstream), TestServer.Stop));
        await b.StartAsync(asPrimary: false, a.Upstream);

        Assert.Equal("1", await b.AskAsync("SELECT x FROM in_one"));
        Assert.Equal("1", await a.AskAsync("SELECT x FROM in_one"));
    }

    [Fact]
    public async Task Do_not_cost_a_server_whose_new_copy_would_find_another_versions_files_there()
    {
        await using var a = await TestServer.PrimaryAsync();
        var tablespace = await NewTablespaceAsync(a, "one");
        await a.StopAsync();
        var older = Directory.CreateDirectory(Path.Combine(tablespace, "PG_9.6_201608131")).FullName;

        var refused = await a.Server.DiscardDataDirectoryAsync(DiscardReason.Requested, TestServer.Stop);

        Assert.Contains($"{older} does not belong to this server", refused.Detail, StringComparison.Ordinal);
        await a.StartAsync(asPrimary: true);
        Assert.Equal("1", await a.AskAsync("SELECT x FROM in_one"));
    }

    /// <summary>This happens if <c>pg_wal</c> is a separate volume.</summary>
    [Fact]
    public async Task Are_all_left_as_they_are_when_one_of_the_folders_cannot_be_moved_aside()
    {
        const UnixFileMode ReadAndEnter = UnixFileMode.UserRead | UnixFileMode.UserExecute;
        await using var a = await TestServer.OpenAsync(change: configuration =>
            configuration["bootstrap"]!["initdb"]!
                .AsArray()
                .Add(new JsonObject { ["waldir"] = Path.Combine(WalOf(configuration), "volume") })
        );
        var above = WalOf(a.Configuration);
        TestServer.Succeeds(await a.Server.InitializeAsync(TestServer.Stop));
        await a.StartAsync(asPrimary: true);
        var tablespace = await NewTablespaceAsync(a, "one");
        await a.StopAsync();

        File.SetUnixFileMode(above, ReadAndEnter);
        // The second attempt moves the first cluster aside.
        var failed = await a.Server.InitializeAsync(TestServer.Stop);
        File.SetUnixFileMode(above, ReadAndEnter | UnixFileMode.UserWrite);

        Assert.False(failed.Done);
        Assert.Contains($"{above}/volume could not be moved aside", failed.Detail, StringComparison.Ordinal);
        Assert.False(Directory.Exists(tablespace + ".failed"));
        await a.StartAsync(asPrimary: true);
        Assert.Equal("1", await a.AskAsync("SELECT x FROM in_one"));
    }

    [Fact]
    public async Task Are_kept_by_a_rewind_and_a_tablespace_that_the_leader_has_made_since_is_created()
    {
        await using var a = await TestServer.PrimaryAsync();
        var wal = Path.Combine(a.Folder, "wal");
        await a.StopAsync();
        Directory.Move(Path.Combine(a.Options.DataDirectory, "pg_wal"), wal);
        Directory.CreateSymbolicLink(Path.Combine(a.Options.DataDirectory, "pg_wal"), wal);
        await a.StartAsync(asPrimary: true);
        await using var b = await a.ReplicaAsync("b");
        await Histories.DivergeAsync(a, b);
        await a.StopAsync();
        var mount = Path.Combine(a.Folder, "mount");
        var tablespace = await NewTablespaceAsync(b, "one", mount);
        var second = await NewTablespaceAsync(b, "two");

        // On a single host the path is the leader's own directory, and a rewind that wrote there would corrupt the
        // leader.
        var refused = await a.Server.RewindAsync(b.Upstream, TestServer.Stop);
        Assert.Equal(RewindOutcome.NotPossible, refused.Outcome);
        Assert.Contains(
            $"{tablespace}, and pg_rewind would collide with the local {tablespace}/PG_",
            refused.Detail,
            StringComparison.Ordinal
        );
        Assert.Equal("1", await b.AskAsync("SELECT x FROM in_one"));

        // On another host the path would not exist. Simulate that by renaming the leader's directories.
        Directory.Move(tablespace, tablespace + " away");
        Directory.Move(second, second + " away");
        File.SetUnixFileMode(mount, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        var waiting = await a.Server.RewindAsync(b.Upstream, TestServer.Stop);
        File.SetUnixFileMode(mount, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        // The rewind is retried, so it succeeds once the operator has created the directory.
        Assert.Equal(RewindOutcome.NotBegun, waiting.Outcome);
        Assert.Contains($"{tablespace}. Create that directory", waiting.Detail, StringComparison.Ordinal);

        // Files that an older version left on both hosts would also make pg_rewind fail after it has begun.
        var older = Directory.CreateDirectory(Path.Combine(second, "PG_9.6_201608131")).FullName;
        var inTheWay = await a.Server.RewindAsync(b.Upstream, TestServer.Stop);
        Assert.Equal(RewindOutcome.NotPossible, inTheWay.Outcome);
        Assert.Contains(
            $"{second}, and pg_rewind would collide with the local {older}",
            inTheWay.Detail,
            StringComparison.Ordinal
        );
        Directory.Delete(older);

        var rewound = await a.Server.RewindAsync(b.Upstream, TestServer.Stop);
        Assert.True(rewound.Outcome == RewindOutcome.Done, $"{rewound.Outcome} {rewound.Detail}\n{a.Log}");
        Assert.Equal(wal, RealPath(Path.Combine(a.Options.DataDirectory, "pg_wal")));
        Assert.Equal(
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute,
            File.GetUnixFileMode(tablespace)
        );
    }

    /// <summary>Copying a data directory on one host also copies its links.</summary>
    [Fact]
    public async Task Are_left_alone_and_nothing_is_started_when_another_server_uses_what_they_point_to()
    {
        await using var a = await TestServer.PrimaryAsync();
        var tablespace = await NewTablespaceAsync(a, "one");
        await using var b = await TestServer.OpenAsync("b", folder: a.Folder);
        var copied = await new ProcessRunner(TestServer.Clock).RunAsync(
            new Command("/bin/cp", ["-a", a.Options.DataDirectory, b.Options.DataDirectory]),
            TestServer.Soon,
            TestServer.Stop
        );
        Assert.True(copied.Succeeded, copied.Complaint);

        var start = await b.Server.StartAsync(
            new(AsPrimary: false, a.Upstream),
            TestServer.In(30),
            TestServer.Soon,
            TestServer.Stop
        );
        Assert.Equal(StartOutcome.Failed, start.Outcome);
        Assert.Contains(
            $"points to {tablespace}, which the server in {a.Options.DataDirectory} also uses",
            start.Detail,
            StringComparison.Ordinal
        );

        // A server of another major version has its own subdirectory, so it does not conflict.
        var version = Path.Combine(b.Options.DataDirectory, "PG_VERSION");
        var own = await File.ReadAllTextAsync(version, TestServer.Stop);
        await File.WriteAllTextAsync(version, "9.6\n", TestServer.Stop);
        Assert.Null(Assert.Single(LinkedFolder.Of(b.Options.DataDirectory)).OtherUser(b.Options.DataDirectory));
        await File.WriteAllTextAsync(version, own, TestServer.Stop);
        TestServer.Succeeds(await b.Server.DiscardDataDirectoryAsync(DiscardReason.Requested, TestServer.Stop));

        Assert.NotEmpty(Directory.EnumerateFileSystemEntries(tablespace));
        await a.StopAsync(StopMode.Immediate);
        await a.StartAsync(asPrimary: true);
        Assert.Equal("1", await a.AskAsync("SELECT x FROM in_one"));
    }

    private static string WalOf(JsonObject configuration) => (string)configuration["postgresql"]!["data_dir"]! + ".wal";

    private static string? RealPath(string link) =>
        new DirectoryInfo(link).ResolveLinkTarget(returnFinalTarget: true)?.FullName;

    internal static async Task<string> NewTablespaceAsync(TestServer server, string name, string? below = null)
    {
        var folder = Path.Combine(below ?? server.Folder, name);
        Directory.CreateDirectory(folder);
        await server.AskAsync($"CREATE TABLESPACE {name} LOCATION '{folder}'");
        await server.AskAsync($"CREATE TABLE in_{name} TABLESPACE {name} AS SELECT 1 AS x");
        await server.AskAsync("CHECKPOINT");
        return folder;
    }
}
