using System.Text.Json.Nodes;
using HaAgent.Core.Server;
using HaAgent.Postgres.Control;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// A standby that lacks the WAL to reach consistency accepts no connections. It must be given an upstream while it is
/// still starting.
/// </summary>
public class A_standby_that_lacks_WAL
{
    [Fact]
    public async Task Of_its_base_backup_streams_once_told_from_whom_without_a_restart()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await CloneAsync(a);
        Segments(b).ForEach(File.Delete);

        await StartInVainAsync(b, follow: null);

        await StreamsOnceToldAsync(b, a);
    }

    [Fact]
    public async Task Up_to_where_it_had_come_before_streams_once_told_from_whom_without_a_restart()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await StoppedAheadOfItsWalAsync(a);

        await StartInVainAsync(b, follow: null);

        await StreamsOnceToldAsync(b, a);
    }

    [Fact]
    public async Task Streams_once_told_of_another_than_one_that_is_not_there()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await StoppedAheadOfItsWalAsync(a);

        await StartInVainAsync(b, new Upstream(new("gone"), "postgres://127.0.0.1:1/postgres"));

        await StreamsOnceToldAsync(b, a);
    }

    /// <summary>
    /// Setting the upstream during the start also writes the invalid rules. They must not replace the backup of the
    /// rules that the server started with.
    /// </summary>
    [Fact]
    public async Task Starts_each_time_although_a_line_of_pg_hba_is_wrong()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await StoppedAheadOfItsWalAsync(a);
        var changed = (JsonObject)b.Configuration.DeepClone();
        changed["postgresql"]!["pg_hba"]!.AsArray().Insert(0, (JsonNode)"hosst all all 192.0.2.1/32 reject");
        b.Server.Configure(PostgresOptions.Read(changed, "demo", "b"), []);

        var start = b.Server.StartAsync(
            new(AsPrimary: false, Follow: null),
            TestServer.In(30),
            TestServer.Soon,
            TestServer.Stop
        );
        await Eventually.HoldsAsync(
            "b waits for WAL that it does not have",
            TestServer.Soon,
            () =>
                PostmasterPidFile.TryRead(b.Options.DataDirectory) is { } file
                && ProcScan
                    .ChildTitles(file.Pid)
                    .Exists(title => title.Contains("startup waiting for", StringComparison.Ordinal)),
            TestServer.Stop
        );
        var told = await b.Server.ApplyAsync(
            new(IsPrimary: false, a.Upstream, Force: false, Starting: true),
            TestServer.Stop
        );
        Assert.True(told.Done, told.Detail);
        var written = await File.ReadAllTextAsync(
            Path.Combine(b.Options.DataDirectory, "pg_hba.conf"),
            TestServer.Stop
        );
        Assert.Contains("hosst", written, StringComparison.Ordinal);
        Assert.Equal(StartOutcome.Running, (await start).Outcome);

        await b.StopAsync();
        await b.StartAsync(asPrimary: false, a.Upstream);
    }

    private static async Task<TestServer> CloneAsync(TestServer a)
    {
        var b = await TestServer.OpenAsync("b", folder: a.Folder);
        try
        {
            TestServer.Succeeds(await a.Server.ChangeSlotsAsync([new SlotChange.CreatePhysical("b")], TestServer.Stop));
            TestServer.Succeeds(await b.Server.CloneAsync(new(a.Upstream), TestServer.Stop));
            return b;
        }
        catch
        {
            await b.DisposeAsync();
            throw;
        }
    }

    /// <summary>Creates a stopped standby whose data pages are newer than its remaining WAL.</summary>
    private static async Task<TestServer> StoppedAheadOfItsWalAsync(TestServer a)
    {
        var b = await a.ReplicaAsync("b");
        try
        {
            await a.AskAsync(
                "SELECT pg_switch_wal(); CREATE TABLE late(); SELECT pg_switch_wal(); CREATE TABLE later()"
            );
            var written = (await a.ProbeAsync()).Flushed;
            await Eventually.HoldsAsync(
                "b has replayed it",
                TestServer.Soon,
                async () => (await b.ProbeAsync()).Replayed.Value >= written.Value,
                TestServer.Stop
            );
            await b.StopAsync();
            Segments(b).Skip(1).ToList().ForEach(File.Delete);
            return b;
        }
        catch
        {
            await b.DisposeAsync();
            throw;
        }
    }

    private static async Task StartInVainAsync(TestServer b, Upstream? follow)
    {
        var result = await b.Server.StartAsync(
            new(AsPrimary: false, follow),
            TestServer.In(30),
            TimeSpan.Zero,
            TestServer.Stop
        );
        Assert.Equal(StartOutcome.StillStarting, result.Outcome);
        await Eventually.HoldsAsync(
            "b waits for WAL that it does not have",
            TestServer.Soon,
            () =>
                ProcScan
                    .ChildTitles(b.Pid)
                    .Exists(title => title.Contains("startup waiting for", StringComparison.Ordinal)),
            TestServer.Stop
        );
        Assert.IsType<SqlReading.Rejecting>((await b.Server.ProbeAsync(TestServer.In(5), TestServer.Stop)).Sql);
    }

    private static async Task StreamsOnceToldAsync(TestServer b, TestServer a)
    {
        var pid = b.Pid;
        var plan = new ApplyPlan(IsPrimary: false, a.Upstream, Force: false, Starting: true);

        var told = await b.Server.ApplyAsync(plan, TestServer.Stop);

        Assert.Equal((true, true), (told.Done, told.Reloaded));
        await Eventually.HoldsAsync(
            "b is streaming and accepts queries",
            TestServer.Soon,
            async () =>
                (await b.Server.ProbeAsync(TestServer.In(5), TestServer.Stop)).Sql
                    is SqlReading.Answered { ReplicationState: "streaming" },
            TestServer.Stop
        );
        Assert.Equal(pid, b.Pid);
        var again = await b.Server.ApplyAsync(plan with { Starting = false }, TestServer.Stop);
        Assert.True(again.Done, again.Detail);
    }

    private static List<string> Segments(TestServer server)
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
