using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Postgres.Server.Control;
using HaAgent.Shared.Servers;

namespace HaAgent.Postgres.Tests.Configuration.Settings;

/// <summary>
/// Many configurations set <c>unix_socket_directories: '.'</c>, which puts the socket and its lock file in the data
/// directory. pg_rewind fails on the socket, and a base backup copies the lock file.
/// </summary>
public class SocketInDataDirectoryTests
{
    [Theory]
    [InlineData(".", StopMode.Fast)]
    [InlineData("pg_sockets", StopMode.Immediate)]
    [Slow]
    public async Task KeepsSocketInPlaceAndRewinds(string directory, StopMode stopMode)
    {
        await using var a = await TestServer.StartPrimaryAsync(change: SetSocketDirectory);
        await using var b = await a.StartReplicaAsync("b", SetSocketDirectory);
        await DivergenceSetup.DivergeAsync(a, b);
        await a.StopAsync(stopMode);

        var rewound = await a.Server.RewindAsync(b.Upstream, TestServer.Cancellation);

        Assert.True(rewound.Outcome == RewindOutcome.Done, $"{rewound.Outcome} {rewound.Detail}\n{a.Log}");
        await a.StartAsync(asPrimary: false, b.Upstream);
        Assert.Equal("shared", await a.QueryAsync("SELECT string_agg(x, ',' ORDER BY x) FROM t"));
        Assert.All([a.Options, b.Options], options =>
            Assert.True(Path.Exists(Path.Combine(options.DataDirectory, directory, $".s.PGSQL.{options.Port}")))
        );

        void SetSocketDirectory(JsonObject configuration) =>
            configuration["postgresql"]!["parameters"]!["unix_socket_directories"] = directory;
    }

    [Fact]
    public async Task KeepsSocketOfOtherServer_WhenDirectoryIsLinkToSharedOne()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await a.StopAsync();
        var shared = Directory.CreateDirectory(Path.Combine(a.RootDirectory, "shared")).FullName;
        var otherSocket = Path.Combine(shared, ".s.PGSQL.6432");
        await File.WriteAllTextAsync(otherSocket, "", TestServer.Cancellation);
        Directory.CreateSymbolicLink(Path.Combine(a.Options.DataDirectory, "run"), shared);

        SocketLocks.PrepareForStart("run", a.Options.Port, a.Options);

        Assert.True(File.Exists(otherSocket));
    }

    [Fact]
    public async Task KeepsEmptyLockFile_WhileAnotherServerListensOnItsSocket()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await TestServer.OpenAsync("b");
        Directory.CreateDirectory(b.Options.DataDirectory);
        var lockFile = Directory.GetFiles(a.RootDirectory, ".s.PGSQL.*.lock").Single();
        await File.WriteAllTextAsync(lockFile, "", TestServer.Cancellation);

        SocketLocks.PrepareForStart(a.RootDirectory, a.Options.Port, b.Options);

        Assert.True(File.Exists(lockFile));
    }

    [Fact]
    public async Task ConnectsThroughAbsoluteDirectory_WhenRelativeOneComesFirst()
    {
        await using var a = await TestServer.StartPrimaryAsync(change: configuration =>
        {
            var section = configuration["postgresql"]!;
            section["parameters"]!["unix_socket_directories"] =
                $".,{section["parameters"]!["unix_socket_directories"]}";
            section["pg_hba"] = new JsonArray("local all all scram-sha-256");
        });

        Assert.False((await a.ProbeAsync()).InRecovery);
    }

    /// <summary>
    /// Simulates two hosts that use the same port. The PID in the copied lock file belongs to a live process, in this
    /// test the leader itself.
    /// </summary>
    [Fact]
    public async Task Starts_WhenBaseBackupContainsSocketLockFile()
    {
        await using var a = await TestServer.StartPrimaryAsync(change: configuration =>
            configuration["postgresql"]!["parameters"]!["unix_socket_directories"] = "."
        );
        await using var b = await a.StartReplicaAsync("b", configuration =>
        {
            configuration["postgresql"]!["listen"] = $"127.0.0.2:{a.Options.Port}";
            configuration["postgresql"]!["parameters"]!["unix_socket_directories"] = ".";
        });

        var lockFile = Assert.Single(Directory.EnumerateFiles(b.Options.DataDirectory, ".s.PGSQL.*.lock"));
        Assert.Equal($"{b.Pid}", (await File.ReadAllLinesAsync(lockFile, TestServer.Cancellation))[0]);
    }
}
