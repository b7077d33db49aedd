using System.Diagnostics;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Leases;

/// <summary>
/// Checks with a real <c>/dev/watchdog</c> that a host whose agent and lease guard do not run is reset before its
/// leader lock expires. etcd, the client and the clock are outside of the guest.
/// </summary>
[Collection(nameof(NonParallel))]
public class WatchdogResetSoakTests
{
    private const string LeaderKey = "/service/soak/leader";

    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan BootTimeout = TimeSpan.FromMinutes(10);

    private readonly int _port = Ports.Lease();

    [Theory(Explicit = true)]
    [InlineData("STOP")]
    [InlineData("KILL")]
    public async Task ResetsHostBeforeLockExpires_WhenAgentAndGuardDoNotRun(string signal)
    {
        using var directory = TempDirectory.Create("qemu");
        await using var etcd = await EtcdServers.StartAsync();
        await using var guest = await WatchdogGuest.StartAsync(directory, BuildConfiguration(etcd), _port);
        await Eventually.HoldsAsync("the guest's agent uses the watchdog", BootTimeout, () =>
        {
            Assert.False(guest.HasExited, guest.ReadOutputTail(50));
            return guest.ReadOutputTail(1000).Contains("the leader with the lock", StringComparison.Ordinal);
        });
        await using var connection = await Eventually.FindAsync("the server accepts connections", Ttl, ConnectAsync);
        await ExecuteAsync(connection, "CREATE TABLE t ()");
        await Eventually.AssertHoldsForAsync("a healthy host is not reset", Ttl * 1.5, () =>
            Task.FromResult(!guest.HasExited)
        );
        var leaderKey = (await etcd.ReadAsync(LeaderKey))!;

        // Both processes are suspended first, so that neither reacts to the end of the other.
        var pids = "$(pidof haagent haagent-guard)";
        await ExecuteAsync(connection, $"COPY t TO PROGRAM 'PATH=/sbin; kill -STOP {pids} && kill -{signal} {pids}'");
        var sinceSignal = Stopwatch.StartNew();
        var writer = WriteUntilFailureAsync(connection, sinceSignal);
        Assert.Equal(0, await guest.WaitForExitAsync(Ttl * 2));
        var resetAfter = sinceSignal.Elapsed;
        var remainingTtl = await etcd.GetRemainingTtlAsync(leaderKey);
        await Eventually.HoldsAsync("the lock expires", Ttl, async () => await etcd.ReadAsync(LeaderKey) is null);
        var expiredAfter = sinceSignal.Elapsed;

        Report("last acknowledged write", await writer);
        Report("host reset", resetAfter);
        Report("leader key deleted by etcd", expiredAfter);
        Assert.True(remainingTtl >= TimeSpan.FromSeconds(1), $"The lease had {remainingTtl} left after the reset.");
        AssertOnlyWatchdogActed(guest);

        void Report(string label, TimeSpan time) =>
            SoakReport.Add(
                $"SIG{signal} to agent and guard: {label} after",
                1,
                $"{time.TotalSeconds:0.00} s",
                "ttl 30"
            );
    }

    private static void AssertOnlyWatchdogActed(ChildProcess guest) =>
        Assert.DoesNotMatch("fencing|was not renewed|shutdown request", guest.ReadOutputTail(1000));

    private static string BuildConfiguration(EtcdServers etcd) =>
        $$"""
            scope: soak
            name: guest
            restapi: {listen: '127.0.0.1:8008'}
            etcd3: {hosts: '{{WatchdogGuest.HostAddress}}:{{etcd.Members[0].ClientPort}}', use_proxies: true}
            bootstrap: {dcs: {ttl: {{Ttl.TotalSeconds}}, loop_wait: 10, retry_timeout: 10, synchronous_mode: false} }
            watchdog: {mode: required, safety_margin: 5}
            postgresql:
              listen: 0.0.0.0:5432
              connect_address: 10.0.2.15:5432
              data_dir: /node/data
              bin_dir: '{{PostgresInstallation.BinDirectory}}'
              authentication: {superuser: {username: postgres}, replication: {username: postgres} }
              parameters: {unix_socket_directories: /tmp, jit: off}
              pg_hba: [host all all all trust, host replication all all trust]
            """;

    /// <summary>Returns when the last write was acknowledged.</summary>
    private static async Task<TimeSpan> WriteUntilFailureAsync(NpgsqlConnection connection, Stopwatch clock)
    {
        var lastWrite = TimeSpan.Zero;
        try
        {
            while (true)
            {
                await ExecuteAsync(connection, "INSERT INTO t SELECT FROM pg_sleep(0.02)");
                lastWrite = clock.Elapsed;
            }
        }
        catch (NpgsqlException)
        {
            return lastWrite;
        }
    }

    private static async Task ExecuteAsync(NpgsqlConnection connection, string sql)
    {
#pragma warning disable CA2100 // The SQL comes from this test.
        await using var command = new NpgsqlCommand(sql, connection);
#pragma warning restore CA2100
        await command.ExecuteNonQueryAsync();
    }

    private async Task<NpgsqlConnection?> ConnectAsync()
    {
        // Npgsql's query for the server's types is too slow on an emulated CPU.
        var connection = new NpgsqlConnection(
            $"Host=127.0.0.1;Port={_port};Username=postgres;Pooling=false;Server Compatibility Mode=NoTypeLoading"
        );
        await connection.OpenAsync();
        return connection;
    }
}
