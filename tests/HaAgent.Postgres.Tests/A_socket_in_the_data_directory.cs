using System.Text.Json.Nodes;
using HaAgent.Core.Server;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// Many configurations set <c>unix_socket_directories: '.'</c>, which puts the socket and its lock file in the data
/// directory.
/// </summary>
public class A_socket_in_the_data_directory
{
    [Theory]
    [InlineData(StopMode.Fast)]
    [InlineData(StopMode.Immediate)]
    public async Task Is_put_beside_it_and_an_old_primary_is_rewound(StopMode stop)
    {
        await using var a = await TestServer.PrimaryAsync(change: SetSocketFolder);
        await using var b = await a.ReplicaAsync("b", SetSocketFolder);
        await Histories.DivergeAsync(a, b);
        await a.StopAsync(stop);

        var rewound = await a.Server.RewindAsync(b.Upstream, TestServer.Stop);

        Assert.True(rewound.Outcome == RewindOutcome.Done, $"{rewound.Outcome} {rewound.Detail}\n{a.Log}");
        await a.StartAsync(asPrimary: false, b.Upstream);
        Assert.Equal("shared", await a.AskAsync("SELECT string_agg(x, ',' ORDER BY x) FROM t"));
    }

    [Fact]
    public async Task Of_a_leader_that_keeps_it_there_ends_a_rewind_before_anything_is_changed()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await KeepSocketAmongTheDataAsync(b, asPrimary: false, a.Upstream);
        await Histories.DivergeAsync(a, b);
        await a.StopAsync();

        var refused = await a.Server.RewindAsync(b.Upstream, TestServer.Stop);

        Assert.Equal(RewindOutcome.NotPossible, refused.Outcome);
        Assert.Contains($".s.PGSQL.{b.Options.Port}", refused.Detail, StringComparison.Ordinal);
        Assert.False(Assert.IsType<DataDirectory.Initialized>(a.Server.Latest.Directory).Damaged);
        await a.StartAsync(asPrimary: true);
        Assert.Equal("lost,shared", await a.AskAsync("SELECT string_agg(x, ',' ORDER BY x) FROM t"));
    }

    /// <summary>
    /// Simulates two hosts that use the same port. The PID in the copied lock file belongs to a live process, in this
    /// test the leader itself.
    /// </summary>
    [Fact]
    public async Task Leaves_a_lock_file_in_a_copy_that_does_not_keep_the_new_server_from_starting()
    {
        await using var a = await TestServer.PrimaryAsync();
        await KeepSocketAmongTheDataAsync(a, asPrimary: true);
        await using var b = await a.ReplicaAsync("b", configuration =>
        {
            configuration["postgresql"]!["listen"] = $"127.0.0.2:{a.Options.Port}";
            configuration["postgresql"]!["parameters"]!["unix_socket_directories"] = ".";
        });

        var lockFile = Assert.Single(Directory.EnumerateFiles(b.Options.DataDirectory, ".s.PGSQL.*.lock"));
        Assert.Equal($"{b.Pid}", (await File.ReadAllLinesAsync(lockFile, TestServer.Stop))[0]);
    }

    private static void SetSocketFolder(JsonObject configuration) =>
        configuration["postgresql"]!["parameters"]!["unix_socket_directories"] = ".";

    /// <summary>
    /// Simulates a server that was started by another tool, or by an agent that did not move the socket.
    /// </summary>
    private static async Task KeepSocketAmongTheDataAsync(TestServer server, bool asPrimary, Upstream? follow = null)
    {
        await server.StopAsync();
        await File.AppendAllTextAsync(
            Path.Combine(server.Options.DataDirectory, "postgresql.auto.conf"),
            "unix_socket_directories = '.'\n",
            TestServer.Stop
        );
        await server.StartAsync(asPrimary, follow);
    }
}
