using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Processes;
using static HaAgent.Shared.Servers.TestServer;

namespace HaAgent.Postgres.Tests.Wal.Archiving;

[Slow]
public class ArchiveBypassTests
{
    [Theory]
    [InlineData("sh -c 'sleep 600; true' | cat")]
    [InlineData("exec sleep 600")]
    [InlineData("while true; do sleep 0.3; done")]
    [InlineData("case %f in *.history) ;; *) set -e; sleep 600;; esac")]
    public async Task PromotesToAnUnusedTimeline_WhenOptionalArchiveHangs(string hang)
    {
        await using var a = await StartPrimaryAsync();
        await using var b = await StartStandbyAsync(a, hang);
        WriteFile(b, "00000002.history", "1\t0/1000028\tanother cluster\n");
        await MeasureAsync(b);
        WriteFile(b, "outage");

        b.Server.SetArchiveUse(ArchiveUse.OptionalForPromotion);
        await DivergenceSetup.PromoteAsync(b, checkpoint: false, nextTimeline: new(2));

        Assert.Equal("00000003", await b.QueryAsync("SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)"));
        b.Server.SetArchiveUse(ArchiveUse.Required);
        await WaitUntilBypassHasEndedAsync(b);
    }

    [Theory]
    [InlineData(ArchiveUse.Required, "sleep 3")]
    [InlineData(ArchiveUse.OptionalForPromotion, "for i in $(seq 30); do printf %%9999s >> %p; sleep 0.1; done")]
    public async Task ReplaysSlowArchive_IfItIsRequiredOrMakesProgress(ArchiveUse use, string delay)
    {
        await using var a = await StartPrimaryAsync();
        await using var b = await StartStandbyAsync(a, $"test -e ../%f && {delay}");
        await MeasureAsync(b);
        await b.QueryAsync("ALTER SYSTEM SET primary_conninfo = ''");
        await b.QueryAsync("SELECT pg_reload_conf()::text");
        await Eventually.HoldsAsync(
            "streaming has ended",
            WaitTimeout,
            async () => !(await b.ProbeAsync()).IsStreaming,
            Cancellation
        );
        await a.QueryAsync("INSERT INTO t VALUES ('archived')");
        var segment = await a.QueryAsync("SELECT pg_walfile_name(pg_switch_wal())");
        WriteFile(b, "outage");
        File.Copy(Path.Join(a.Options.DataDirectory, "pg_wal", segment), Path.Join(b.RootDirectory, segment));

        b.Server.SetArchiveUse(use);
        await DivergenceSetup.PromoteAsync(b, checkpoint: false, nextTimeline: new(2));

        Assert.Equal("2", await b.QueryAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task EndsTheBypassOfAKilledAgent()
    {
        await using var a = await StartPrimaryAsync();

        await a.RestartAgentAsync(() => File.WriteAllTextAsync(GetMarkerPath(a), "", Cancellation));

        await WaitUntilBypassHasEndedAsync(a);
    }

    [Theory]
    [InlineData("standby.signal", 1)]
    [InlineData("recovery.signal", 0)]
    public async Task HidesHistoryFiles_ExceptInTheRecoveryOfABackup(string signalFile, int exitCode)
    {
        using var directory = TempDirectory.Create("filter");
        await File.WriteAllTextAsync(directory.GetFilePath(signalFile), "", Cancellation);
        var command = HistoryFilter.Add("true").Replace("%f", "00000002.history", StringComparison.Ordinal);

        var result = await CommandRunner.RunAsync("/bin/sh", ["-c", $"cd {directory.Path}; {command}"], WaitTimeout);

        Assert.Equal(exitCode, result.ExitCode);
    }

    private static async Task<TestServer> StartStandbyAsync(TestServer primary, string duringOutage)
    {
        var standby = await primary.StartReplicaAsync("b", configuration =>
            configuration["postgresql"]!["recovery_conf"] = new JsonObject
            {
                ["restore_command"] = $"if test -e ../outage; then {duringOutage}; fi; cp ../%f %p",
            }
        );
        await DivergenceSetup.ReplicateRowAsync(primary, standby);
        return standby;
    }

    private static Task MeasureAsync(TestServer standby)
    {
        standby.Server.SetArchiveUse(ArchiveUse.Measured);
        return Eventually.HoldsAsync(
            "the archive was measured",
            WaitTimeout,
            () => standby.Log.Lines.Any(line => line.Contains("restore_command responds", StringComparison.Ordinal)),
            Cancellation
        );
    }

    private static Task WaitUntilBypassHasEndedAsync(TestServer server) =>
        Eventually.HoldsAsync(
            "the marker is gone",
            WaitTimeout,
            () => !File.Exists(GetMarkerPath(server)),
            Cancellation
        );

    private static string GetMarkerPath(TestServer server) =>
        Path.Join(server.Options.DataDirectory, HistoryFilter.BypassMarker);

    private static void WriteFile(TestServer server, string name, string content = "") =>
        File.WriteAllText(Path.Join(server.RootDirectory, name), content);
}
