using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Processes;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Server.Lifecycle;

/// <summary>
/// A standby that lacks the WAL to reach consistency accepts no connections. The agent must therefore set the upstream
/// while the standby is still starting.
/// </summary>
public class StandbyWithMissingWalTests
{
    [Fact]
    [Slow]
    public async Task StreamsAfterReload_WhenBaseBackupWalIsMissing()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await CloneAsync(a);
        ListSegments(b).ForEach(File.Delete);

        await StartUntilWalIsMissingAsync(b, follow: null);

        await AssertStreamsAfterReloadAsync(b, a);
    }

    [Fact]
    [Slow]
    public async Task StreamsAfterReload_WhenReplayedWalIsMissing()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await CreateStoppedStandbyWithoutRecentWalAsync(a);

        await StartUntilWalIsMissingAsync(b, follow: null);

        await AssertStreamsAfterReloadAsync(b, a);
    }

    [Fact]
    public async Task StreamsAfterReload_WhenFirstUpstreamIsUnreachable()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await CreateStoppedStandbyWithoutRecentWalAsync(a);

        await StartUntilWalIsMissingAsync(b, new Upstream(new("gone"), "postgres://127.0.0.1:1/postgres"));

        await AssertStreamsAfterReloadAsync(b, a);
    }

    /// <summary>
    /// When the agent sets the upstream during the start, it also writes the invalid <c>pg_hba</c> rules. The invalid
    /// rules must not replace the backup of the valid ones, or the next start would fail.
    /// </summary>
    [Fact]
    [Slow]
    public async Task StartsRepeatedly_WhenConfiguredHbaIsInvalid()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await CreateStoppedStandbyWithoutRecentWalAsync(a);
        var changed = (JsonObject)b.Configuration.DeepClone();
        changed["postgresql"]!["pg_hba"]!.AsArray().Insert(0, (JsonNode)"hosst all all 192.0.2.1/32 reject");
        b.Server.Configure(PostgresOptions.Read(changed, "demo", "b"), []);

        var start = b.Server.StartAsync(
            new(AsPrimary: false, Follow: null),
            TestServer.DeadlineIn(30),
            TestServer.WaitTimeout,
            TestServer.Cancellation
        );
        await Eventually.HoldsAsync(
            "b waits for WAL that it does not have",
            TestServer.WaitTimeout,
            () =>
                PostmasterPidFile.TryRead(b.Options.DataDirectory) is { } file
                && ProcScan
                    .FindChildren(file.Pid)
                    .ConvertAll(ProcScan.GetTitle)
                    .Exists(title => title.Contains("startup waiting for", StringComparison.Ordinal)),
            TestServer.Cancellation
        );
        var applied = await b.Server.ApplyAsync(
            new(IsPrimary: false, a.Upstream, Force: false, SkipsSql: true),
            TestServer.Cancellation
        );
        Assert.True(applied.Succeeded, applied.Detail);
        var written = await File.ReadAllTextAsync(
            Path.Combine(b.Options.DataDirectory, "pg_hba.conf"),
            TestServer.Cancellation
        );
        Assert.Contains("hosst", written, StringComparison.Ordinal);
        Assert.Equal(StartOutcome.Running, (await start).Outcome);

        await b.StopAsync();
        await b.StartAsync(asPrimary: false, a.Upstream);
    }

    private static async Task<TestServer> CloneAsync(TestServer a)
    {
        var b = await TestServer.OpenAsync("b", rootDirectory: a.RootDirectory);
        try
        {
            TestServer.AssertSucceeded(
                await a.Server.ChangeSlotsAsync([new SlotChange.CreatePhysical("b")], TestServer.Cancellation)
            );
            TestServer.AssertSucceeded(await b.Server.CreateReplicaAsync(new(a.Upstream), TestServer.Cancellation));
            return b;
        }
        catch
        {
            await b.DisposeAsync();
            throw;
        }
    }

    /// <summary>Creates a stopped standby whose data pages are newer than its remaining WAL.</summary>
    private static async Task<TestServer> CreateStoppedStandbyWithoutRecentWalAsync(TestServer a)
    {
        var b = await a.StartReplicaAsync("b");
        try
        {
            await a.QueryAsync(
                "SELECT pg_switch_wal(); CREATE TABLE late(); SELECT pg_switch_wal(); CREATE TABLE later()"
            );
            var written = (await a.ProbeAsync()).Flushed;
            await Eventually.HoldsAsync(
                "b has replayed it",
                TestServer.WaitTimeout,
                async () => (await b.ProbeAsync()).Replayed.Value >= written.Value,
                TestServer.Cancellation
            );
            await b.StopAsync();
            ListSegments(b).Skip(1).ToList().ForEach(File.Delete);
            return b;
        }
        catch
        {
            await b.DisposeAsync();
            throw;
        }
    }

    private static async Task StartUntilWalIsMissingAsync(TestServer b, Upstream? follow)
    {
        var result = await b.Server.StartAsync(
            new(AsPrimary: false, follow),
            TestServer.DeadlineIn(30),
            TimeSpan.Zero,
            TestServer.Cancellation
        );
        Assert.Equal(StartOutcome.StillStarting, result.Outcome);
        await Eventually.HoldsAsync(
            "b waits for WAL that it does not have",
            TestServer.WaitTimeout,
            () =>
                ProcScan
                    .FindChildren(b.Pid)
                    .ConvertAll(ProcScan.GetTitle)
                    .Exists(title => title.Contains("startup waiting for", StringComparison.Ordinal)),
            TestServer.Cancellation
        );
        Assert.IsType<SqlReading.Rejecting>(await b.ProbeSqlAsync());
    }

    private static async Task AssertStreamsAfterReloadAsync(TestServer b, TestServer a)
    {
        var pid = b.Pid;
        var plan = new ApplyPlan(IsPrimary: false, a.Upstream, Force: false, SkipsSql: true);

        var applied = await b.Server.ApplyAsync(plan, TestServer.Cancellation);

        Assert.Equal((true, true), (applied.Succeeded, applied.Reloaded));
        await Eventually.HoldsAsync(
            "b is streaming and accepts queries",
            TestServer.WaitTimeout,
            async () =>
                (await b.Server.ProbeAsync(TestServer.DeadlineIn(5), TestServer.Cancellation)).Sql
                    is SqlReading.Answered { IsStreaming: true },
            TestServer.Cancellation
        );
        Assert.Equal(pid, b.Pid);
        var again = await b.Server.ApplyAsync(plan with { SkipsSql = false }, TestServer.Cancellation);
        Assert.True(again.Succeeded, again.Detail);
    }

    private static List<string> ListSegments(TestServer server)
    {
        const int NameLength = 24;
        return
        [
            .. Directory
                .EnumerateFiles(Path.Combine(server.Options.DataDirectory, "pg_wal"))
                .Where(path => Path.GetFileName(path).Length == NameLength)
                .Order(StringComparer.Ordinal),
        ];
    }
}
