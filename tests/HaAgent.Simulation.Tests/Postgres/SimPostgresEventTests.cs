using HaAgent.Model.Server;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Tests.Postgres;

public class SimPostgresEventTests
{
    [Fact]
    public void ReportsPromotionsStopsAndExits()
    {
        var events = new List<string>();
        var cluster = SimPostgresFixture.CreateStreaming(configure: c =>
        {
            c.Environment.BecameWritable += server => events.Add($"{server.Name} accepts writes");
            c.Environment.StopRequested += (server, mode, originator) =>
                events.Add($"{server.Name} {mode} by {originator}");
            c.Environment.Exited += (server, reason) => events.Add($"{server.Name} {reason}");
            c.Environment.PromoteIssued += (server, originator) => events.Add($"{server.Name} promote by {originator}");
            c.Environment.Discarded += (server, reason) => events.Add($"{server.Name} discarded: {reason}");
        });
        cluster.CreateAdapter(cluster.A).Signal(StopMode.Fast);
        cluster.RunUntil(() => !cluster.A.HasProcesses, 10);
        cluster.B.PromoteManually();
        cluster.RunUntil(() => cluster.B.IsWritable, 10);
        cluster.B.SendQuit();
        cluster.RunUntil(() => !cluster.B.HasProcesses, 1);
        cluster.C.KillPostmaster();
        cluster.RunUntil(() => !cluster.C.HasProcesses, 1);
        cluster.Await(
            cluster
                .CreateAdapter(cluster.C)
                .DiscardDataDirectoryAsync(DiscardReason.DivergedTimelines, SimPostgresFixture.NoCancellation)
        );
        Assert.Equal(
            [
                "a accepts writes",
                "a Fast by agent",
                "a shut down",
                "b promote by operator",
                "b accepts writes",
                "b Immediate by guard",
                "b immediate stop",
                "c killed",
                "c discarded: DivergedTimelines",
            ],
            events
        );
    }

    [Fact]
    public void ReportsAcknowledgement_EvenIfClientNeverReceivesIt()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var events = new List<CommitAck>();
        cluster.Environment.CommitAcknowledged += events.Add;
        cluster.World.Network.Cut("a", "client");
        Assert.Null(cluster.Write(cluster.A));
        var ack = Assert.Single(events);
        Assert.Equal((cluster.A, 0), (ack.Server, ack.StandbyConfirmations));
        Assert.InRange(ack.At, cluster.World.Time.Now - TimeSpan.FromSeconds(1), cluster.World.Time.Now);
    }

    [Fact]
    public void IsNotWritable_WhenStandbyOrStopped()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        Assert.Equal((true, false, false), (cluster.A.IsWritable, cluster.B.IsWritable, cluster.C.IsWritable));
        Assert.Null(cluster.Write(cluster.B));
        cluster.A.KillAllProcesses();
        Assert.False(cluster.A.IsWritable || cluster.A.TryWrite("client", _ => { }));
    }
}
