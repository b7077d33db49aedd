using System.Collections.Immutable;
using HaAgent.Core;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Requests;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Requests;
using HaAgent.Runtime.Sync;
using HaAgent.Runtime.Threading;
using HaAgent.Shared.Nodes;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Runtime.Tests.Threading;

/// <summary>
/// Tests the fault barrier, which keeps an unexpected exception from stopping a healthy primary unless the lease or
/// fencing depends on the failed code.
/// </summary>
public class FaultBarrierTests
{
    private const int InternalErrorEventId = 1030;
    private const string Config = """{"ttl":30,"loop_wait":10,"retry_timeout":10}""";

    private static readonly TimeSpan TenMinutes = TimeSpan.FromMinutes(10);

    [Theory]
    [InlineData(nameof(IDcs.WriteMemberAsync), Config)]
    [InlineData(nameof(IDcs.WriteAsync), Config)]
    [InlineData(nameof(IServerReplication.ApplyAsync), Config)]
    [InlineData(nameof(IServerSlots.ChangeSlotsAsync), """{"slots":{"kept":{"type":"physical"}}}""")]
    [InlineData(
        nameof(IServerSlots.ChangeSlotsAsync),
        """{"slots":{"kept":{"type":"logical","database":"postgres","plugin":"pgoutput"}}}"""
    )]
    [InlineData(nameof(INodeRecordFile.SaveAsync), Config)]
    [InlineData(nameof(ISettingsSource.Accept), Config)]
    public void KeepsPrimaryAndRetries_WhenHousekeepingThrows(string method, string config)
    {
        using var node = new VirtualNode(config);
        node.Faults.Throw(method);
        node.Start();

        node.Time.Run(TenMinutes);

        AssertHealthy(node);
        Assert.InRange(node.Faults.CountCalls(method), 10, 1000);
        Assert.InRange(node.Log.WithEventId(InternalErrorEventId).Count, 10, 50);
        Assert.InRange(node.StatusCache.Latest!.Statistics.InternalErrors, 10, 1000);
    }

    [Fact]
    public void EndsSyncStepAfterBackoff_WhenWriteThrows()
    {
        using var fixture = new VirtualNode(Config);
        fixture.Faults.Throw(nameof(IDcs.WriteIfLeaderAsync));
        var wake = new WakeUp();
        var node = new NodeContext(new(VirtualNode.Self, "demo", "", ""), wake);
        var background = new BackgroundTasks(wake, new(fixture.Time, fixture.Log));
        var loop = new LoopServices(node, background, fixture.Time, fixture.Log);
        var manager = new SyncReplicationManager(fixture.Faults.Wrap<IDcs>(fixture.Dcs), fixture.Server, loop);
        var turnedOff = Given
            .Primary()
            .WithSyncStandbys(0, "b")
            .WithSettings(s => s with { Sync = HaSettings.Default.Sync });

        fixture.Time.Run(TimeSpan.FromMilliseconds(900), () => manager.Start(turnedOff));
        Assert.True(node.State.Replication.IsStepInProgress);
        fixture.Time.Run(TimeSpan.FromMilliseconds(200));

        background.ThrowIfFaulted();
        Assert.False(node.State.Replication.IsStepInProgress);
        Assert.Single(fixture.Log.WithEventId(InternalErrorEventId));
    }

    [Fact]
    public void WritesMemberRecord_WhenEarlierTaskThrows()
    {
        using var node = new VirtualNode(Config);
        node.Faults.Throw(nameof(IServerReplication.ApplyAsync));

        node.Start();

        Assert.NotEmpty(node.Log.WithEventId(InternalErrorEventId));
        Assert.Equal("primary", (string?)node.Dcs.OwnMemberRecord?["role"]);
    }

    [Fact]
    public void CompletesTask_WhenExceptionsStop()
    {
        using var node = new VirtualNode(Config);
        node.Faults.Throw(nameof(IDcs.WriteMemberAsync));
        node.Start();
        node.Time.Run(TenMinutes);
        Assert.Null(node.Dcs.OwnMemberRecord);

        node.Faults.Restore(nameof(IDcs.WriteMemberAsync));

        node.Time.RunUntil(() => node.Dcs.OwnMemberRecord is not null, TimeSpan.FromSeconds(31));
    }

    [Fact]
    public void KeepsPrimary_WhenCallbackOrStatusListenerThrows()
    {
        using var node = new VirtualNode(Config);
        node.Faults.Throw(nameof(IOperatorScripts.EnqueueCallback));
        node.StatusCache.Published += _ => throw new InvalidOperationException("injected");
        node.Start();

        node.Time.Run(TenMinutes);

        AssertHealthy(node);
        Assert.Contains(node.Log.WithEventId(InternalErrorEventId), line =>
            line.Contains("callbacks", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task Returns500_WhenRequestThrows()
    {
        using var node = new VirtualNode(Config).StartAsLeader();
        node.Faults.Throw(nameof(ISettingsSource.ReloadLocal));
        PendingRequest? pending = null;

        node.Time.Run(TimeSpan.FromSeconds(1), () => pending = node.Requests.TryEnqueue(new OperatorRequest.Reload()));

        AssertHealthy(node);
        Assert.True(pending!.Finished.IsCompleted);
        Assert.Equal(
            RequestOutcome.InternalError,
            Assert.IsType<RequestStatus.Finished>(await pending.Finished).Outcome
        );
    }

    [Fact]
    public void KeepsPrimary_WhenJobThrows()
    {
        using var node = new VirtualNode(Config).StartAsLeader();
        node.Faults.Throw(nameof(IServerLifecycle.CheckpointAsync));

        node.Time.Run(TenMinutes, () => node.Requests.TryEnqueue(new OperatorRequest.Restart(new(), Timeout: null)));

        AssertHealthy(node);
        Assert.Contains("restart", Assert.Single(node.Log.WithEventId(InternalErrorEventId)), StringComparison.Ordinal);
    }

    [Fact]
    public void KeepsPrimary_WhenScheduledTimeOverflows()
    {
        using var node = new VirtualNode(Config).StartAsLeader();
        var plan = new ScheduledRestart(DateTimeOffset.MaxValue, new(), null, "{}");

        node.Time.Run(TenMinutes, () => node.Requests.TryEnqueue(new OperatorRequest.ScheduleRestart(plan)));

        AssertHealthy(node);
    }

    [Fact]
    public void FencesAndExits_WhenRenewalThrows()
    {
        using var node = new VirtualNode(Config).StartAsLeader();
        node.Faults.Throw(nameof(IDcs.RenewAsync));

        node.Time.Run(TimeSpan.FromSeconds(30));

        Assert.True(node.LoopTask.IsFaulted);
        Assert.True(node.Server.StoppedAt < node.Dcs.LockExpiresAt);
    }

    [Theory]
    [InlineData("Fencing")]
    [InlineData("Renewal")]
    public void PropagatesException_WhenLeaseRuleThrows(string ruleSet) =>
        Assert.Throws<OverflowException>(() => DecideWithThrowingRuleSet(ruleSet, Given.Primary()));

    [Fact]
    public void AppliesLaterRules_WhenRequestRuleThrows() =>
        Assert.Equal("P90", DecideWithThrowingRuleSet("Requests", Given.Primary()).RuleId);

    [Fact]
    public void Waits_WhenOtherRuleThrows()
    {
        Assert.Equal(
            ReasonId.RuleFailed,
            DecideWithThrowingRuleSet("Running primary", Given.Primary()).Decision.Reason.Id
        );
        Assert.IsType<Decision.Wait>(
            DecideWithThrowingRuleSet("Preconditions", Given.Replica().WithoutLeader().WithAllPeersPolled()).Decision
        );
    }

    [Fact]
    public void ReportsFailedRuleId_WhenRuleThrows() =>
        Assert.Equal(Decider.FailedRuleId, DecideWithThrowingRuleSet("Running primary", Given.Primary()).RuleId);

    [Fact]
    public void PropagatesException_WhenWaitingWouldKeepLockWithoutPrimary() =>
        Assert.Throws<OverflowException>(() =>
            DecideWithThrowingRuleSet("Stopped server", Given.Stopped("a").WithLease(TimeSpan.Zero).WithLeader("a"))
        );

    private static RuleDecision DecideWithThrowingRuleSet(string name, NodeView view)
    {
        using var time = new VirtualClock();
        ImmutableArray<Rule> broken = [new("Z10", "Throw an exception.", _ => throw new OverflowException())];
        var ruleSets = Decider.RuleSets.Select(ruleSet =>
            ruleSet.Name == name ? ruleSet with { Rules = broken } : ruleSet
        );
        return Decider.Decide(view, [.. ruleSets], new FaultBarrier(time, NullLogger.Instance).Report);
    }

    private static void AssertHealthy(VirtualNode node)
    {
        Assert.False(node.LoopTask.IsCompleted, node.LoopTask.Exception?.ToString());
        Assert.Null(node.Server.StoppedAt);
        Assert.True(node.Dcs.LockExpiresAt > node.Time.Now);
        Assert.True(node.StatusCache.Latest!.IsLeader(node.Time.Now));
    }
}
