using HaAgent.Core.Server;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// pg_rewind copies every file of the leader's data directory, and a failure on one of them leaves the local directory
/// partly changed.
/// </summary>
public class Files_that_a_rewind_meets
{
    private const UnixFileMode ReadOnly = UnixFileMode.UserRead;

    [Fact]
    public async Task May_be_read_only_as_the_key_of_a_certificate_is()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await Histories.DivergeAsync(a, b);
        await a.StopAsync();
        var key = await WriteAsync(a, "server.key", ReadOnly);
        await WriteAsync(b, "server.key", ReadOnly);

        var rewound = await a.Server.RewindAsync(b.Upstream, TestServer.Stop);

        Assert.True(rewound.Outcome == RewindOutcome.Done, $"{rewound.Outcome} {rewound.Detail}");
        Assert.Equal(ReadOnly, File.GetUnixFileMode(key));
        await a.StartAsync(asPrimary: false, b.Upstream);
        Assert.Equal("shared", await a.AskAsync("SELECT string_agg(x, ',' ORDER BY x) FROM t"));
    }

    [Fact]
    public async Task That_the_leader_cannot_read_end_it_before_anything_is_changed()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await Histories.DivergeAsync(a, b);
        await a.StopAsync();
        Directory.CreateDirectory(Path.Combine(b.Options.DataDirectory, "conf.d"));
        var hidden = await WriteAsync(b, "conf.d/hidden.conf", UnixFileMode.None);

        var refused = await a.Server.RewindAsync(b.Upstream, TestServer.Stop);
        Assert.Equal(RewindOutcome.NotPossible, refused.Outcome);
        Assert.Contains("conf.d/hidden.conf", refused.Detail, StringComparison.Ordinal);
        Assert.False(Assert.IsType<DataDirectory.Initialized>(a.Server.Latest.Directory).Damaged);

        File.Delete(hidden);
        Assert.Equal(RewindOutcome.Done, (await a.Server.RewindAsync(b.Upstream, TestServer.Stop)).Outcome);
    }

    /// <summary>
    /// After a failover all clients reconnect, and the new leader may briefly have no free connection slots.
    /// </summary>
    [Fact]
    public async Task Are_asked_for_again_when_the_leader_has_too_many_clients()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await Histories.DivergeAsync(a, b);
        await a.StopAsync();
        await b.AskAsync("ALTER ROLE rewinder CONNECTION LIMIT 0");

        var refused = await a.Server.RewindAsync(b.Upstream, TestServer.Stop);
        Assert.Equal(RewindOutcome.NotBegun, refused.Outcome);
        Assert.Contains("too many connections", refused.Detail, StringComparison.Ordinal);

        await b.AskAsync("ALTER ROLE rewinder CONNECTION LIMIT -1");
        Assert.Equal(RewindOutcome.Done, (await a.Server.RewindAsync(b.Upstream, TestServer.Stop)).Outcome);
    }

    [Fact]
    public async Task Keep_it_from_beginning_when_the_agent_cannot_write_its_own_and_cost_nothing()
    {
        const UnixFileMode ReadAndEnter = UnixFileMode.UserRead | UnixFileMode.UserExecute;
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await Histories.DivergeAsync(a, b);
        await a.StopAsync();

        File.SetUnixFileMode(a.Folder, ReadAndEnter);
        var refused = await a.Server.RewindAsync(b.Upstream, TestServer.Stop);
        File.SetUnixFileMode(a.Folder, ReadAndEnter | UnixFileMode.UserWrite);

        Assert.Equal(RewindOutcome.NotBegun, refused.Outcome);
        Assert.Equal(RewindOutcome.Done, (await a.Server.RewindAsync(b.Upstream, TestServer.Stop)).Outcome);
    }

    /// <summary>A full disk is also the most likely cause of the crash.</summary>
    [Fact]
    public async Task Have_no_room_for_WAL_at_the_crash_recovery_before_it_which_is_repeated()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await Histories.DivergeAsync(a, b);
        await a.StopAsync(StopMode.Immediate);
        var (wal, away) = (Path.Combine(a.Options.DataDirectory, "pg_wal"), Path.Combine(a.Folder, "away"));
        Directory.Move(wal, away);
        Directory.CreateSymbolicLink(wal, "/proc/sys"); // This directory has no free space and accepts no files.

        var refused = await a.Server.RewindAsync(b.Upstream, TestServer.Stop);

        Assert.True(refused.Outcome == RewindOutcome.NotBegun, $"{refused.Outcome} {refused.Detail}");
        Assert.Contains("crash recovery before the rewind", refused.Detail, StringComparison.Ordinal);
        File.Delete(wal);
        Directory.Move(away, wal);
        Assert.Equal(RewindOutcome.Done, (await a.Server.RewindAsync(b.Upstream, TestServer.Stop)).Outcome);
    }

    private static async Task<string> WriteAsync(TestServer server, string name, UnixFileMode mode)
    {
        var path = Path.Combine(server.Options.DataDirectory, name);
        await File.WriteAllTextAsync(path, "secret\n", TestServer.Stop);
        File.SetUnixFileMode(path, mode);
        return path;
    }
}
