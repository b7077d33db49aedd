using System.Diagnostics;
using System.Globalization;
using HaAgent.Core.Server;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// A data directory that the operator has copied or restored, including its lock files and recovery settings.
/// </summary>
public class A_copy_by_hand
{
    private const string Recovery = """
        recovery_target_time = '2001-01-01 00:00:00'
        recovery_target_inclusive = 'off'
        recovery_target_action = 'promote'
        recovery_target_timeline = '1'
        restore_command = 'false'
        primary_conninfo = 'host=127.0.0.1 port=1'
        primary_slot_name = 'of_another'
        """;

    [Theory]
    [InlineData("postgresql.auto.conf")]
    [InlineData("postgresql.base.conf")]
    public async Task With_settings_of_a_recovery_follows_the_leader_and_is_not_promoted_by_them(string file)
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await CopyAsync(a);
        await File.AppendAllTextAsync(
            Path.Combine(b.Options.DataDirectory, file),
            "\n" + Recovery + "\n",
            TestServer.Stop
        );
        await File.WriteAllTextAsync(Path.Combine(b.Options.DataDirectory, "recovery.signal"), "", TestServer.Stop);
        Assert.True(File.Exists(Path.Combine(b.Options.DataDirectory, "backup_label")));

        await b.StartAsync(asPrimary: false, a.Upstream);

        await a.AskAsync("CREATE TABLE t AS SELECT 1 AS x");
        await Eventually.HoldsAsync(
            "b is streaming and has the new table",
            TestServer.Soon,
            async () =>
                (await b.ProbeAsync()) is { InRecovery: true, ReplicationState: "streaming" } sql
                && sql.Replayed >= (await a.ProbeAsync()).Flushed,
            TestServer.Stop
        );
        Assert.Equal("1", await b.AskAsync("SELECT x FROM t"));

        // Without an upstream, the server must not fall back to the settings in the file.
        await b.StopAsync();
        await b.StartAsync(asPrimary: false);
        Assert.Equal("", await b.AskAsync("SHOW primary_conninfo") + await b.AskAsync("SHOW primary_slot_name"));
    }

    /// <summary>
    /// The files may have been copied from a running server, or the PID may have been reused after a reboot.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task With_lock_files_that_name_a_living_program_is_started(bool socketToo)
    {
        await using var a = await TestServer.PrimaryAsync();
        var pidFile = Path.Combine(a.Options.DataDirectory, "postmaster.pid");
        var socket = Path.Combine(a.Folder, $".s.PGSQL.{a.Options.Port}.lock");
        var (data, lockFile) = (
            await File.ReadAllLinesAsync(pidFile, TestServer.Stop),
            await File.ReadAllLinesAsync(socket, TestServer.Stop)
        );
        await a.StopAsync();
        using var one = Process.Start("sleep", "600");
        using var other = Process.Start("sleep", "600");
        try
        {
            data[0] = one.Id.ToString(CultureInfo.InvariantCulture);
            lockFile[0] = (socketToo ? other : one).Id.ToString(CultureInfo.InvariantCulture);
            await File.WriteAllLinesAsync(pidFile, data, TestServer.Stop);
            await File.WriteAllLinesAsync(socket, lockFile, TestServer.Stop);
            await a.RestartAgentAsync();
            Assert.IsType<ServerProcess.None>(a.Server.Latest.Process);

            await a.StartAsync(asPrimary: true);
            Assert.Equal("1", await a.AskAsync("SELECT 1"));
        }
        finally
        {
            one.Kill();
            other.Kill();
        }
    }

    [Fact]
    public async Task With_a_lock_file_that_names_a_living_program_is_rewound()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await Histories.DivergeAsync(a, b);
        await a.StopAsync(StopMode.Immediate);
        using var other = Process.Start("sleep", "600");
        try
        {
            await File.WriteAllTextAsync(
                Path.Combine(a.Options.DataDirectory, "postmaster.pid"),
                $"{other.Id}\n{a.Options.DataDirectory}\n1\n{a.Options.Port}\n\n\n",
                TestServer.Stop
            );
            var rewound = await a.Server.RewindAsync(b.Upstream, TestServer.Stop);
            Assert.True(rewound.Outcome == RewindOutcome.Done, $"{rewound.Outcome} {rewound.Detail}\n{a.Log}");
            await a.StartAsync(asPrimary: false, b.Upstream);
        }
        finally
        {
            other.Kill();
        }
    }

    private static async Task<TestServer> CopyAsync(TestServer leader)
    {
        var copy = await TestServer.OpenAsync("b", folder: leader.Folder);
        TestServer.Succeeds(
            await leader.Server.ChangeSlotsAsync([new SlotChange.CreatePhysical("b")], TestServer.Stop)
        );
        TestServer.Succeeds(await copy.Server.CloneAsync(new(leader.Upstream), TestServer.Stop));
        return copy;
    }
}
