using System.Text.Json.Nodes;
using HaAgent.Core.Server;
using HaAgent.Postgres.Tests.Support;

namespace HaAgent.Postgres.Tests.Settings;

/// <summary>
/// Many configurations set <c>unix_socket_directories: '.'</c>, which puts the socket and its lock file in the data
/// directory. pg_rewind fails on the socket, and a base backup copies the lock file.
/// </summary>
public class SocketInDataDirectoryTests
{
    [Theory]
    [InlineData(StopMode.Fast)]
    [InlineData(StopMode.Immediate)]
    public async Task MovesSocketOutSoThatRewindWorks(StopMode stopMode)
    {
        await using var a = await TestServer.StartPrimaryAsync(change: SetSocketDirectory);
        await using var b = await a.StartReplicaAsync("b", SetSocketDirectory);
        await DivergenceSetup.DivergeAsync(a, b);
        await a.StopAsync(stopMode);

        var rewound = await a.Server.RewindAsync(b.Upstream, TestServer.Cancellation);

        Assert.True(rewound.Outcome == RewindOutcome.Done, $"{rewound.Outcome} {rewound.Detail}\n{a.Log}");
        await a.StartAsync(asPrimary: false, b.Upstream);
        Assert.Equal("shared", await a.QueryAsync("SELECT string_agg(x, ',' ORDER BY x) FROM t"));
    }

    [Fact]
    public async Task AbortsRewindWithoutChanges_WhenLeaderHasSocketInDataDirectory()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await ForceSocketIntoDataDirectoryAsync(b, asPrimary: false, a.Upstream);
        await DivergenceSetup.DivergeAsync(a, b);
        await a.StopAsync();

        var result = await a.Server.RewindAsync(b.Upstream, TestServer.Cancellation);

        Assert.Equal(RewindOutcome.NotPossible, result.Outcome);
        Assert.Contains($".s.PGSQL.{b.Options.Port}", result.Detail, StringComparison.Ordinal);
        Assert.False(Assert.IsType<DataDirectory.Initialized>(a.Server.Latest.Directory).IsDamaged);
        await a.StartAsync(asPrimary: true);
        Assert.Equal("lost,shared", await a.QueryAsync("SELECT string_agg(x, ',' ORDER BY x) FROM t"));
    }

    /// <summary>
    /// Simulates two hosts that use the same port. The PID in the copied lock file belongs to a live process, in this
    /// test the leader itself.
    /// </summary>
    [Fact]
    public async Task Starts_WhenBaseBackupContainsSocketLockFile()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await ForceSocketIntoDataDirectoryAsync(a, asPrimary: true);
        await using var b = await a.StartReplicaAsync("b", configuration =>
        {
            configuration["postgresql"]!["listen"] = $"127.0.0.2:{a.Options.Port}";
            configuration["postgresql"]!["parameters"]!["unix_socket_directories"] = ".";
        });

        var lockFile = Assert.Single(Directory.EnumerateFiles(b.Options.DataDirectory, ".s.PGSQL.*.lock"));
        Assert.Equal($"{b.Pid}", (await File.ReadAllLinesAsync(lockFile, TestServer.Cancellation))[0]);
    }

    private static void SetSocketDirectory(JsonObject configuration) =>
        configuration["postgresql"]!["parameters"]!["unix_socket_directories"] = ".";

    /// <summary>
    /// Simulates a server that was started by another tool, or by an agent that did not move the socket.
    /// </summary>
    private static async Task ForceSocketIntoDataDirectoryAsync(
        TestServer server,
        bool asPrimary,
        Upstream? follow = null
    )
    {
        await server.StopAsync();
        await File.AppendAllTextAsync(
            Path.Combine(server.Options.DataDirectory, "postgresql.auto.conf"),
            "unix_socket_directories = '.'\n",
            TestServer.Cancellation
        );
        await server.StartAsync(asPrimary, follow);
    }
}
