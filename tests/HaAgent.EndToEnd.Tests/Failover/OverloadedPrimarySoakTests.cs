using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Failover;

/// <summary>
/// Checks that an overloaded primary keeps the leader lock. Run it with <c>./build.sh soak overload</c>. All CPUs are
/// saturated throughout. The four phases add nothing, exhausted connections, a slow disk with checkpoints, and both.
/// </summary>
[Collection(nameof(NonParallel))]
public class OverloadedPrimarySoakTests : ClusterTestBase
{
    private const int Writers = 8;
    private const int Connectors = 8;
    private const int SlowDiskBytesPerSecond = 2 << 20;
    private const string ThrottleFile = "/sys/fs/cgroup/blkio/blkio.throttle.write_bps_device";

    private const string Update =
        "UPDATE load SET pad = md5(random()::text) WHERE id = (SELECT (random() * 100000)::int)";

    private long _commits;
    private long _refusedConnections;
    private TimeSpan _longestCheckpoint;

    [Fact(Explicit = true)]
    public async Task KeepsLock_WhenPrimaryIsOverloaded()
    {
        Assert.SkipUnless(
            LoopVolume.UnavailableReason is null && File.Exists(ThrottleFile),
            "This test needs root, loop devices and the blkio controller of cgroup v1."
        );
        var arguments = (Environment.GetEnvironmentVariable("HAAGENT_OVERLOAD") ?? "20,30")
            .Split(',')
            .Select(text => int.Parse(text, CultureInfo.InvariantCulture))
            .ToArray();
        await PrepareAsync(
            new ClusterOptions
            {
                UseWitness = false,
                DcsOverrides = new() { ["haagent"] = new JsonObject { ["unwritable_timeout"] = arguments[1] } },
            }
        );
        var leader = Cluster.Nodes[0];
        var volume = await Cluster.MountLoopVolumeAsync(leader, 4096);
        leader.WriteConfiguration(
            leader.Configuration with
            {
                DataDirectory = Path.Combine(volume.MountPoint, "data"),
            }
        );
        leader.Start();
        await Cluster.WaitForLeaderAsync(leader, LongTimeout);
        await Cluster.StartAgentsAsync();
        await leader.QueryAsync("ALTER SYSTEM SET fsync = on");
        await leader.QueryAsync("SELECT pg_reload_conf()");
        await leader.QueryAsync(
            "CREATE TABLE load AS SELECT id, ''::char(100) AS pad FROM generate_series(0, 100000) id"
        );
        await leader.QueryAsync("ALTER TABLE load ADD PRIMARY KEY (id)");

        await using var cpuLoad = CpuLoad.Start(Cluster.RootDirectory);
        var leaderChanges = 0;
        foreach (
            var (exhaustsConnections, isDiskSlow) in new[]
            {
                (false, false),
                (true, false),
                (false, true),
                (true, true),
            }
        )
        {
            Throttle(volume, isDiskSlow ? SlowDiskBytesPerSecond : 0);
            try
            {
                leaderChanges += await RunPhaseAsync(
                    leader,
                    TimeSpan.FromMinutes(arguments[0]) / 4,
                    exhaustsConnections,
                    isDiskSlow
                );
            }
            finally
            {
                Throttle(volume, bytesPerSecond: 0);
            }

            Assert.Equal(0, leaderChanges);
        }

        cpuLoad.AssertActive();
    }

    private static void Throttle(LoopVolume volume, int bytesPerSecond) =>
        File.WriteAllText(ThrottleFile, $"{volume.DeviceNumber} {bytesPerSecond}");

    /// <returns>The number of times that the leader key changed.</returns>
    private async Task<int> RunPhaseAsync(TestNode leader, TimeSpan duration, bool exhaustsConnections, bool isDiskSlow)
    {
        (_commits, _refusedConnections, _longestCheckpoint) = (0, 0, TimeSpan.Zero);
        using var end = new CancellationTokenSource();
        var sessions = new ConcurrentBag<NpgsqlConnection>();
        var clients = new List<Task>();
        for (var i = 0; i < Writers + (isDiskSlow ? 1 : 0); i++)
        {
            var session = await ConnectAsync(leader);
            sessions.Add(session);
            clients.Add(i < Writers ? WriteAsync(session, end.Token) : CheckpointAsync(session, end.Token));
        }

        clients.AddRange(
            Enumerable
                .Range(0, exhaustsConnections ? Connectors : 0)
                .Select(_ => HoldConnectionsAsync(leader, sessions, end.Token))
        );
        var (checks, failedChecks, leaderChanges) = (0, 0, 0);
        var key = await Cluster.ReadDcsKeyAsync("leader");
        for (var started = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(started) < duration; checks++)
        {
            failedChecks += await leader.Rest.CheckHealthAsync("/primary") == 503 ? 1 : 0;
            var current = await Cluster.ReadDcsKeyAsync("leader");
            leaderChanges += current == key ? 0 : 1;
            key = current;
            await Eventually.WaitUntilElapsedAsync(Stopwatch.GetTimestamp(), TimeSpan.FromMilliseconds(500));
        }

        await end.CancelAsync();

        // After a failover the clients fail. Print the figures in that case too.
        await Task.WhenAll(clients).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        TestArtifacts.RecordMeasurement(
            $"overloaded primary, connections exhausted: {exhaustsConnections}, slow disk: {isDiskSlow}",
            $"{leaderChanges} leader changes in {(int)duration.TotalSeconds} s, {failedChecks} of {checks} checks answered 503, {_commits} commits, "
                + $"{_refusedConnections} refused connections, longest checkpoint {(int)_longestCheckpoint.TotalSeconds} s",
            "0 leader changes"
        );
        await Task.WhenAll(sessions.Select(session => session.DisposeAsync().AsTask()));
        Assert.True(
            leaderChanges > 0 || clients.TrueForAll(client => client.IsCompletedSuccessfully),
            "A client failed."
        );
        Assert.True(_commits > 0, "No commit was acknowledged.");
        Assert.Equal(exhaustsConnections, _refusedConnections > 0);
        return leaderChanges;
    }

    private static async Task<NpgsqlConnection> ConnectAsync(TestNode node)
    {
        var settings = new NpgsqlConnectionStringBuilder(node.ConnectionString) { Timeout = 0, CommandTimeout = 0 };
        var connection = new NpgsqlConnection(settings.ConnectionString);
        await connection.OpenAsync();
        return connection;
    }

    private async Task WriteAsync(NpgsqlConnection session, CancellationToken end)
    {
        await using var command = new NpgsqlCommand(Update, session);
        while (!end.IsCancellationRequested)
        {
            await command.ExecuteNonQueryAsync(CancellationToken.None);
            Interlocked.Increment(ref _commits);
        }
    }

    private async Task CheckpointAsync(NpgsqlConnection session, CancellationToken end)
    {
        await using var command = new NpgsqlCommand("CHECKPOINT", session);
        while (!end.IsCancellationRequested)
        {
            var started = Stopwatch.GetTimestamp();
            await command.ExecuteNonQueryAsync(CancellationToken.None);
            _longestCheckpoint = new[] { _longestCheckpoint, Stopwatch.GetElapsedTime(started) }.Max();
        }
    }

    /// <summary>Takes every connection slot as a superuser, and then keeps trying to connect.</summary>
    private async Task HoldConnectionsAsync(
        TestNode node,
        ConcurrentBag<NpgsqlConnection> sessions,
        CancellationToken end
    )
    {
        while (!end.IsCancellationRequested)
        {
            try
            {
                sessions.Add(await ConnectAsync(node));
            }
            catch (NpgsqlException)
            {
                Interlocked.Increment(ref _refusedConnections);
            }
        }
    }
}
