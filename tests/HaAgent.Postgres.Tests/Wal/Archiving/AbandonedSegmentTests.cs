using System.Text.Json.Nodes;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using static HaAgent.Shared.Servers.TestServer;

namespace HaAgent.Postgres.Tests.Wal.Archiving;

[Slow]
public class AbandonedSegmentTests
{
    [Fact]
    public async Task ReturningStandbyDoesNotReplayAbandonedSegment()
    {
        await using var a = await StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await using var c = await a.StartReplicaAsync("c", configuration =>
            configuration["postgresql"]!["recovery_conf"] = new JsonObject
            {
                ["restore_command"] = "cp ../archive/%f %p",
            }
        );
        await c.StopAsync();
        AssertSucceeded(await b.Server.ChangeSlotsAsync([new SlotChange.CreatePhysical("c")], Cancellation));
        await DivergenceSetup.DivergeAsync(a, b);
        await b.QueryAsync("INSERT INTO t VALUES ('new')");
        Archive(a, (await UnarchivedWalTests.WriteAsync(a)).Name);
        Archive(b, "00000002.history");

        var plan = new StartPlan(AsPrimary: false, b.Upstream) { Timelines = new OwnTimelines(null, new(2)) };
        await c.Server.StartAsync(plan, DeadlineIn(30), WaitTimeout, Cancellation);

        var end = (await b.ProbeAsync()).Flushed;
        await Eventually.HoldsAsync(
            "c has passed the switch point",
            WaitTimeout,
            async () => (await c.ProbeAsync()).Replayed >= end,
            Cancellation
        );
        Assert.Equal("new,shared", await c.QueryAsync("SELECT string_agg(x, ',' ORDER BY x) FROM t"));
    }

    private static void Archive(TestServer server, string name)
    {
        var archive = Directory.CreateDirectory(Path.Combine(server.RootDirectory, "archive"));
        File.Copy(Path.Combine(server.Options.DataDirectory, "pg_wal", name), Path.Combine(archive.FullName, name));
    }
}
