using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Tests.Postgres;

public class SimStandbyTests
{
    [Fact]
    public void CannotFollowNewPrimary_WhenAheadOfIt()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        MakeStandbyLag(cluster, cluster.B);
        cluster.A.KillAllProcesses();
        cluster.World.Network.HealAll();
        cluster.Promote(cluster.B);
        Follow(cluster, cluster.C, cluster.B);
        cluster.RunFor(20);
        Assert.False(cluster.C.Instance!.Receiver.IsStreaming);
        Assert.Equal(1, cluster.World.Coverage["diverged"]);
        var facts = cluster.Await(
            cluster
                .CreateAdapter(cluster.C)
                .CollectDivergenceFactsAsync(
                    SimPostgresFixture.ToUpstream(cluster.B),
                    SimPostgresFixture.NoCancellation
                )
        );
        Assert.True(facts.Local.Lsn > facts.LeaderHistory[0].SwitchPoint && facts.LocalInRecovery);
    }

    [Fact]
    public void FollowsNewTimeline_WhenBehindNewPrimary()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        MakeStandbyLag(cluster, cluster.C);
        cluster.A.KillAllProcesses();
        cluster.World.Network.HealAll();
        cluster.Promote(cluster.B);
        Follow(cluster, cluster.C, cluster.B);
        cluster.RunUntil(() => cluster.C.Instance!.Receiver.IsStreaming, 20);
        cluster.RunUntil(() => cluster.Query(cluster.C).Timeline.Value == 2, 5);
        var ack = cluster.Write(cluster.B)!;
        cluster.RunUntil(() => cluster.C.Contains(ack), 1);
    }

    [Fact]
    public void CannotStream_WhenSlotIsMissingOrSystemIdentifierDiffers()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        Assert.True(
            cluster
                .Await(
                    cluster
                        .CreateAdapter(cluster.B)
                        .ApplyAsync(
                            new(IsPrimary: false, Follow: null, Force: false),
                            SimPostgresFixture.NoCancellation
                        )
                )
                .Succeeded
        );
        cluster.RunFor(1);
        Assert.True(
            cluster
                .Await(
                    cluster
                        .CreateAdapter(cluster.A)
                        .ChangeSlotsAsync([new SlotChange.Drop("b")], SimPostgresFixture.NoCancellation)
                )
                .Succeeded
        );
        Follow(cluster, cluster.B, cluster.A, createSlot: false);
        cluster.RunFor(10);
        Assert.Equal("there is no slot b", cluster.B.Instance!.Receiver.Problem);
        cluster.Await(
            cluster
                .CreateAdapter(cluster.A)
                .ChangeSlotsAsync([new SlotChange.CreatePhysical("b")], SimPostgresFixture.NoCancellation)
        );
        cluster.RunUntil(() => cluster.B.Instance!.Receiver.IsStreaming, 10);

        var other = new SimPostgresServer(cluster.Environment, new(cluster.World, "other"), "other");
        cluster.Await(cluster.CreateAdapter(other).InitializeAsync(SimPostgresFixture.NoCancellation));
        cluster.Start(other, asPrimary: false, cluster.A);
        cluster.RunFor(10);
        Assert.Equal("the system identifiers differ", other.Instance!.Receiver.Problem);
    }

    [Fact]
    public void CannotStream_WhenWalWasRecycled()
    {
        var cluster = SimPostgresFixture.CreateStreaming(configure: c =>
        {
            c.Environment.WalKeepSize = 0;
            c.A.UsesSlots = c.B.UsesSlots = c.C.UsesSlots = false;
        });
        cluster.CreateAdapter(cluster.B).Signal(StopMode.Fast);
        cluster.RunUntil(() => !cluster.B.HasProcesses, 5);
        cluster.Await(
            cluster
                .CreateAdapter(cluster.A)
                .ChangeSlotsAsync(
                    [new SlotChange.Drop("b"), new SlotChange.Drop("c")],
                    SimPostgresFixture.NoCancellation
                )
        );
        cluster.Write(cluster.A);
        cluster.Await(
            cluster.CreateAdapter(cluster.A).CheckpointAsync(TimeSpan.FromMinutes(1), SimPostgresFixture.NoCancellation)
        );
        cluster.Start(cluster.B, asPrimary: false, cluster.A);
        cluster.RunFor(10);
        Assert.EndsWith("was removed", cluster.B.Instance!.Receiver.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public void ResumesFromSlot_UnlessSlotIsInvalidated()
    {
        var cluster = SimPostgresFixture.CreateStreaming(configure: c => c.Environment.WalKeepSize = 0);
        Stop(cluster, cluster.B);
        cluster.Write(cluster.A);
        cluster.Await(
            cluster.CreateAdapter(cluster.A).CheckpointAsync(TimeSpan.FromMinutes(1), SimPostgresFixture.NoCancellation)
        );
        cluster.Start(cluster.B, asPrimary: false, cluster.A);
        cluster.RunUntil(() => cluster.B.Instance!.Receiver.IsStreaming, 10);

        Stop(cluster, cluster.B);
        cluster.Environment.MaxSlotWalKeepSize = 100;
        cluster.Write(cluster.A);
        cluster.Await(
            cluster.CreateAdapter(cluster.A).CheckpointAsync(TimeSpan.FromMinutes(1), SimPostgresFixture.NoCancellation)
        );
        Assert.True(Assert.Single(cluster.Query(cluster.A).Slots, slot => slot.Name == "b").IsLost);
        cluster.Start(cluster.B, asPrimary: false, cluster.A);
        cluster.RunFor(10);
        Assert.False(cluster.B.Instance!.Receiver.IsStreaming);
    }

    [Theory]
    [InlineData("a", "b")]
    [InlineData("b", "a")]
    public void TimesOutAndReconnects_AfterOneWayPartition(string from, string to)
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.World.Network.Cut(from, to);
        cluster.RunFor(30);
        Assert.Equal(2, cluster.Query(cluster.A).WalSenders.Length);
        cluster.RunUntil(() => cluster.Query(cluster.A).WalSenders.Length == 1, 60);
        cluster.RunUntil(() => !cluster.B.Instance!.Receiver.IsStreaming, 10);
        cluster.World.Network.HealAll();
        cluster.RunUntil(() => cluster.B.Instance!.Receiver.IsStreaming, 20);
        var ack = cluster.Write(cluster.A)!;
        cluster.RunUntil(() => cluster.B.Contains(ack), 1);
    }

    [Fact]
    public void KeepsConnection_DuringShortPartition()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var pid = cluster.Query(cluster.A).WalSenders[0].Pid;
        cluster.World.Network.CutBoth("a", "b");
        var ack = cluster.Write(cluster.A)!;
        cluster.RunFor(20);
        Assert.False(cluster.B.Contains(ack));
        cluster.World.Network.HealAll();
        cluster.RunUntil(() => cluster.B.Contains(ack), 2);
        Assert.Equal(pid, cluster.Query(cluster.A).WalSenders[0].Pid);
    }

    [Fact]
    public void KeepsCascadingStandby_WhenPromoted()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.Await(
            cluster
                .CreateAdapter(cluster.B)
                .ChangeSlotsAsync([new SlotChange.CreatePhysical("c")], SimPostgresFixture.NoCancellation)
        );
        Follow(cluster, cluster.C, cluster.B, createSlot: false);
        cluster.RunUntil(() => cluster.Query(cluster.B).WalSenders.Length == 1, 10);
        var ack = cluster.Write(cluster.A)!;
        cluster.RunUntil(() => cluster.C.Contains(ack), 1);
        cluster.A.KillAllProcesses();
        cluster.Promote(cluster.B);
        cluster.RunUntil(() => cluster.C.Directory.Branch == cluster.B.Directory.Branch, 2);
        Assert.True(cluster.C.Instance!.Receiver.IsStreaming);
    }

    [Fact]
    public void LosesUnflushedWalOnPowerLossButNotOnCrash()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        for (var i = 0; i < 400; i++)
        {
            cluster.World.Time.After(TimeSpan.FromMilliseconds(i), () => cluster.A.TryWrite("client", _ => { }));
        }

        cluster.RunUntil(() => cluster.B.Directory.Written > cluster.B.Directory.Flushed, 1);
        var before = cluster.B.Directory.Written;
        cluster.B.KillAllProcesses();
        Assert.Equal(before, cluster.B.Directory.Flushed);
        cluster.RunUntil(() => cluster.C.Directory.Written > cluster.C.Directory.Flushed, 1);
        before = cluster.C.Directory.Written;
        cluster.C.LosePower();
        Assert.True(cluster.C.Directory.Written < before);
    }

    [Fact]
    public void Panics_WhenDiskIsFull()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.B.SetDiskFull(isFull: true);
        cluster.Write(cluster.A);
        cluster.RunUntil(() => cluster.World.Coverage.ContainsKey("panic"), 1);
        cluster.B.SetDiskFull(isFull: false);
        cluster.RunUntil(() => cluster.B.Instance is { Receiver.IsStreaming: true, AcceptsConnections: true }, 10);
    }

    [Fact]
    public void DivergesOnSameTimeline_WhenStartedAsPrimaryWithoutPromotion()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        Stop(cluster, cluster.B);
        cluster.Start(cluster.B, asPrimary: true);
        Assert.Equal(cluster.Query(cluster.A).Timeline, cluster.Query(cluster.B).Timeline);
        var ack = cluster.Write(cluster.B)!;
        cluster.Write(cluster.A);
        cluster.RunFor(1);
        Assert.False(cluster.A.Contains(ack) || cluster.C.Contains(ack));
        Assert.Equal(1, cluster.World.Coverage["timeline continued on two servers"]);
    }

    [Fact]
    public void RetainsWalUntilSlotIsAdvanced()
    {
        var cluster = SimPostgresFixture.CreateStreaming(configure: c => c.Environment.WalKeepSize = 0);
        Stop(cluster, cluster.B);
        var before = Assert.Single(cluster.Query(cluster.A).Slots, slot => slot.Name == "b");
        Assert.False(before.Active);
        var end = cluster.Write(cluster.A)!.Lsn;
        var adapter = cluster.CreateAdapter(cluster.A);
        Assert.False(Change(new SlotChange.Advance("c", end)).Succeeded); // The slot is active.
        Assert.False(Change(new SlotChange.Advance("x", end)).Succeeded);
        Assert.False(Change(new SlotChange.Advance("b", new(1))).Succeeded);
        Assert.True(Change(new SlotChange.Advance("b", end)).Succeeded);
        cluster.Await(adapter.CheckpointAsync(TimeSpan.FromMinutes(1), SimPostgresFixture.NoCancellation));
        Assert.Equal(end, Assert.Single(cluster.Query(cluster.A).Slots, slot => slot.Name == "b").Restart);
        cluster.Start(cluster.B, asPrimary: false, cluster.A);
        cluster.RunFor(10);
        Assert.EndsWith("was removed", cluster.B.Instance!.Receiver.Problem, StringComparison.Ordinal);

        StepResult Change(SlotChange change) =>
            cluster.Await(adapter.ChangeSlotsAsync([change], SimPostgresFixture.NoCancellation));
    }

    [Fact]
    public void RestoresFromArchive_WhenPrimaryIsDown()
    {
        var cluster = SimPostgresFixture.CreateStreaming(configure: c => c.Environment.Archive = new());
        Stop(cluster, cluster.B);
        var ack = cluster.Write(cluster.A)!;
        Stop(cluster, cluster.A);
        cluster.Start(cluster.B, asPrimary: false, cluster.A);
        cluster.RunUntil(() => cluster.B.Contains(ack), 10);
        Assert.Equal(ReplicationState.InArchiveRecovery, cluster.Query(cluster.B).ReplicationState);
    }

    [Fact]
    public void DoesNotReplay_WhenReplayIsPaused()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.B.Instance!.Receiver.Pause();
        cluster.Write(cluster.A);
        cluster.RunFor(2);
        var paused = cluster.Query(cluster.B);
        Assert.True(paused.ReplayPaused && paused.Received > paused.Replayed);
        cluster.Await(cluster.CreateAdapter(cluster.B).ResumeReplayAsync(SimPostgresFixture.NoCancellation));
        cluster.RunFor(1);
        Assert.Equal(paused.Received, cluster.Query(cluster.B).Replayed);
    }

    private static void MakeStandbyLag(SimPostgresFixture cluster, SimPostgresServer standby)
    {
        cluster.World.Network.CutBoth("a", standby.Name);
        cluster.Write(cluster.A);
        cluster.RunFor(1);
    }

    private static void Stop(SimPostgresFixture cluster, SimPostgresServer server)
    {
        cluster.CreateAdapter(server).Signal(StopMode.Fast);
        cluster.RunUntil(() => !server.HasProcesses, 10);
    }

    private static void Follow(
        SimPostgresFixture cluster,
        SimPostgresServer standby,
        SimPostgresServer upstream,
        bool createSlot = true
    )
    {
        if (createSlot)
        {
            cluster.Await(
                cluster
                    .CreateAdapter(upstream)
                    .ChangeSlotsAsync([new SlotChange.CreatePhysical(standby.Name)], SimPostgresFixture.NoCancellation)
            );
        }

        var applied = cluster.Await(
            cluster
                .CreateAdapter(standby)
                .ApplyAsync(
                    new(IsPrimary: false, Follow: SimPostgresFixture.ToUpstream(upstream), Force: false),
                    SimPostgresFixture.NoCancellation
                )
        );
        Assert.True(applied.Succeeded && applied.Reloaded);
    }
}
