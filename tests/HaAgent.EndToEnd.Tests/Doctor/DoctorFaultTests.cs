using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Doctor;

/// <summary>Causes the fault of each check in a real cluster, in which <c>a</c> is the leader.</summary>
public class DoctorFaultTests : DoctorTestBase
{
    private TestNode A => Cluster["a"];
    private TestNode B => Cluster["b"];
    private TestNode C => Cluster["c"];
    private string ArchiveBlocker => Path.Combine(Cluster.RootDirectory, "archive-is-down");

    [Fact]
    public async Task NamesEachFault_AndNothingElse()
    {
        Assert.SkipWhen(await SmallVolume.GetUnavailableReasonAsync() is not null, "This test must mount volumes.");
        await PrepareAsync(new ClusterOptions { UseWitness = false, VolumeMebibytes = 600 });
        await using var proxy = new ResponseDroppingProxy(Cluster.Dcs.Members[0].ClientPort);
        await StartClusterAsync(proxy);
        try
        {
            await CauseFaultsAsync(proxy);
        }
        finally
        {
            CleanUpFakeTime(C.Agent.Pid);
        }
    }

    private async Task CauseFaultsAsync(ResponseDroppingProxy proxy)
    {
        await CauseLastingFaultsAsync();
        var result = await WaitForOnlyProblemsAsync(
            @"warning clock_skew c: the clock is ahead of that of [ab] \(by (29|30|31)",
            "warning fencing_off c: haagent.guard is off and no watchdog",
            "warning fencing_off c: .*/dev/missing",
            "critical certificate_expired c: the certificate in restapi.cafile has expired",
            "warning replication_login c: the replication login fails: the password is rejected .on a.: 28P01",
            "warning rewind_login [abc]: .* pg_catalog.pg_ls_dir",
            "warning slot_retains_wal a: the inactive physical slot forgotten retains WAL",
            "critical archive_failing a: archiving fails for 0000",
            "warning pending_restart b: a restart is pending for shared_buffers",
            @"warning member_drift \*: work_mem differs .*8MB on a, c; 77MB on b",
            @"warning member_drift \*: statement_timeout differs .*the default on a, c; 1h on b",
            "warning parameter_overridden b: the configured work_mem is overridden"
        );
        Assert.Equal(2, result.ExitCode);

        proxy.ResponseDelay = TimeSpan.FromSeconds(1.2);
        await FillDiskAsync(B, freeBytes: 40 << 20);
        (await Cluster.Ctl.RunAsync(["pause", "--wait"])).EnsureSuccess();
        await B.RunPgCtlAsync("promote");
        await WaitForProblemsAsync(
            @"(warning|critical) dcs_latency c: .*a read takes [1-3]\S* s",
            "warning disk_full b: .* is full .[0-9]+ [kM]B of 600 MB",
            @"warning paused \*: the cluster is paused",
            "critical primary_without_lock b: the member runs as primary without the leader lock"
        );

        await C.KillHostAsync();
        await Cluster.Dcs.KillAllAsync();
        result = await WaitForProblemsAsync(
            @"critical dcs_unreachable \*",
            "warning dcs_(connection|no_quorum) b",
            "warning member_unreachable c: the agent does not listen",
            "warning peer_unreachable a: the REST API of c cannot be reached: the connection is refused",
            @"critical primary_without_lock \*: several members run as primary .a, b"
        );
    }

    private static async Task FillDiskAsync(TestNode node, long freeBytes)
    {
        var size = new DriveInfo(node.RootDirectory).AvailableFreeSpace - freeBytes;
        string[] arguments =
        [
            "-l",
            size.ToString(CultureInfo.InvariantCulture),
            Path.Combine(node.RootDirectory, "filler"),
        ];
        (await CommandRunner.RunAsync("fallocate", arguments, ShortTimeout)).EnsureSuccess();
    }

    /// <summary>Starts <c>c</c> with a wrong clock, without a lease guard, and with the proxy before the DCS.</summary>
    private async Task StartClusterAsync(ResponseDroppingProxy proxy)
    {
        var dynamic = Json(
            $$$"""
            {"ignore_slots": [{"name": "forgotten"}],
             "postgresql": {"parameters": {"work_mem": "8MB", "archive_mode": "on",
                                           "archive_command": "test ! -e {{{ArchiveBlocker}}}"} } }
            """
        );
        A.WriteConfiguration(A.Configuration with { DcsOverrides = dynamic });
        A.Start();
        await Cluster.WaitForLeaderAsync(A, LongTimeout);

        var section =
            Cluster.Dcs.Kind == TestDcsKind.ZooKeeper
                ? new JsonObject { ["hosts"] = proxy.Endpoint }
                : new JsonObject { ["url"] = $"http://{proxy.Endpoint}" };
        C.WriteConfiguration(
            C.Configuration with
            {
                DcsSection = new JsonObject { [C.Configuration.DcsSection.Single().Key] = section },
                LocalOverrides = Json("""{"haagent": {"guard": false}}"""),
            }
        );

        C.AgentProgram = await WriteSkewedAgentAsync();
        await Cluster.StartAgentsAsync(TestContext.Current.CancellationToken);
    }

    /// <summary>The faketime program would stay the parent of the agent, so this uses its library.</summary>
    private async Task<string> WriteSkewedAgentAsync()
    {
        var library = await CommandRunner.RunAsync(
            InstalledPrograms.FakeTime,
            ["-m", "now", "printenv", "LD_PRELOAD"],
            ShortTimeout
        );
        var script = Path.Combine(Cluster.RootDirectory, "skewed-agent");
        await File.WriteAllTextAsync(
            script,
            $"""
            #!/bin/sh
            export LD_PRELOAD='{library.EnsureSuccess().Out.Trim()}' FAKETIME=+30
            export FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0
            exec '{AgentBinaries.Agent}' "$@"
            """
        );
        (await CommandRunner.RunAsync("chmod", ["755", script], ShortTimeout)).EnsureSuccess();
        return script;
    }

    /// <summary>Deletes the shared memory that libfaketime leaves behind when its process is killed.</summary>
    private static void CleanUpFakeTime(int pid)
    {
        File.Delete($"/dev/shm/faketime_shm_{pid}");
        File.Delete($"/dev/shm/sem.faketime_sem_{pid}");
    }

    private async Task CauseLastingFaultsAsync()
    {
        var expired = TestCertificates.Create(Path.Combine(Cluster.RootDirectory, "expired"), areExpired: true);
        var overrides = Json(
            $$$"""
            {"haagent": {"guard": false}, "watchdog": {"device": "/dev/missing"},
             "restapi": {"cafile": "{{{expired.CaCertificate}}}"}}
            """
        );
        Reload(C, C.Configuration with { ReplicationPassword = "wrong", LocalOverrides = overrides });

        await B.QueryAsync("ALTER SYSTEM SET work_mem = '77MB'");
        await B.QueryAsync("ALTER SYSTEM SET statement_timeout = '1h'");
        await B.QueryAsync("ALTER SYSTEM SET shared_buffers = '20MB'");
        await B.QueryAsync("SELECT pg_reload_conf()::text");

        await A.QueryAsync("REVOKE EXECUTE ON FUNCTION pg_ls_dir(text, boolean, boolean) FROM rewind_user");
        await A.QueryAsync("SELECT pg_create_physical_replication_slot('forgotten', true)::text");
        await File.WriteAllTextAsync(ArchiveBlocker, "", TestContext.Current.CancellationToken);
        for (var i = 0; i < 3; i++)
        {
            await A.QueryAsync("SELECT pg_logical_emit_message(false, 'test', '')::text, pg_switch_wal()::text");
        }
    }
}
