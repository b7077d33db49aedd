using HaAgent.Model.Server;
using HaAgent.Postgres.Server.Control;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Connections.Sql;

public class ReplicaTimelineTrackerTests
{
    /// <summary>
    /// The probe must query the replay timeline. The control file is updated only at the next restartpoint, and a newly
    /// created probe has never seen the replica stream.
    /// </summary>
    [Fact]
    public async Task ReportsReplayTimeline_WhenReplicaIsNotStreaming()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await a.WaitForWalSenderAsync(b);
        await a.StopAsync();
        TestServer.AssertSucceeded(
            await b.Server.PromoteAsync(default, TestServer.DeadlineIn(30), TestServer.Cancellation)
        );
        Assert.True(
            await b.Server.WaitForControlStateAsync(
                [ControlState.InProduction],
                TestServer.DeadlineIn(20),
                TestServer.Cancellation
            )
        );
        TestServer.AssertSucceeded(
            await b.Server.ChangeSlotsAsync([new SlotChange.CreatePhysical(a.Options.Name)], TestServer.Cancellation)
        );
        await a.StartAsync(asPrimary: false, b.Upstream);
        await b.QueryAsync("CREATE TABLE t AS SELECT 1 AS x");
        await Eventually.HoldsAsync(
            "a has the row",
            TestServer.WaitTimeout,
            async () => (await a.ProbeAsync()).Replayed >= (await b.ProbeAsync()).Flushed,
            TestServer.Cancellation
        );
        await b.StopAsync();
        Assert.Equal(1u, (await a.Server.ReadControlAsync(TestServer.Cancellation))!.Checkpoint.Timeline.Value);

        await using var probe = a.CreateProbe();
        var result = await probe.ProbeAsync(
            PostmasterPidFile.TryRead(a.Options.DataDirectory),
            process: a,
            TestServer.DeadlineIn(30)
        );
        Assert.Equal(2u, Assert.IsType<SqlReading.Answered>(result.Reading).Timeline.Value);
    }
}
