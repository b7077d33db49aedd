using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Sync;
using HaAgent.Runtime.Threading;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Sync;

public class SyncReplicationManagerTests
{
    private const int DisabledEventId = 2075;

    [Fact]
    public void BacksOffAndLogsNoChange_WhileTheDcsDeniesTheWrite()
    {
        using var fixture = new VirtualNode("{}");
        var wake = new WakeUp();
        var node = new NodeContext(new(VirtualNode.Self, "demo", "", ""), wake);
        var background = new BackgroundTasks(wake, new(fixture.Time, fixture.Log));
        var loop = new LoopServices(node, background, fixture.Time, fixture.Log);
        var manager = new SyncReplicationManager(fixture.Dcs, fixture.Server, loop);
        var turnedOff = Given
            .Primary()
            .WithSyncStandbys(0, "b")
            .WithSettings(s => s with { Sync = HaSettings.Default.Sync });

        var lease = new LeaseResult(LeaseOutcome.Held, fixture.Time.Now, HaSettings.Default.Ttl, "");
        node.Apply(new LeaseRequestCompleted(DcsRequest.Acquiring, lease, HaSettings.Default.Timing, lease.SentAt));

        fixture.Dcs.DeniesWrites = true;
        fixture.Time.Run(TimeSpan.FromMilliseconds(400), () => manager.Start(turnedOff));
        Assert.True(node.State.Replication.IsStepInProgress);
        fixture.Time.Run(TimeSpan.FromMilliseconds(200));

        Assert.False(node.State.Replication.IsStepInProgress);
        Assert.Empty(fixture.Log.WithEventId(DisabledEventId));
    }
}
