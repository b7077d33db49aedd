using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Loop;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Upkeep;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Core.Tests.Loop;

public class FaultBarrierTests
{
    private const int InternalError = 1030;
    private const string Config = """{"ttl":30,"loop_wait":10,"retry_timeout":10}""";

    private static readonly TimeSpan TenMinutes = TimeSpan.FromMinutes(10);

    [Theory]
    [InlineData(nameof(IDcs.WriteMemberAsync), Config)]
    [InlineData(nameof(IDcs.WriteAsync), Config)]
    [InlineData(nameof(IPostgresServer.ApplyAsync), Config)]
    [InlineData(nameof(IPostgresServer.ChangeSlotsAsync), """{"slots":{"kept":{"type":"physical"}}}""")]
    [InlineData(
        nameof(IPostgresServer.ChangeSlotsAsync),
        """{"slots":{"kept":{"type":"logical","database":"postgres","plugin":"pgoutput"}}}"""
    )]
    [InlineData(nameof(INodeRecordFile.SaveAsync), Config)]
    [InlineData(nameof(ISettingsSource.Accept), Config)]
    public void KeepsPrimaryAndRetries_WhenUpkeepThrows(string method, string config)
    {
        using var node = new VirtualNode(config);
        node.Faults.Throw(method);
        node.Start();

        node.Time.Run(TenMinutes);

        AssertHealthy(node);
        Assert.InRange(node.Faults.CallsOf(method), 10, 1000);
        Assert.InRange(node.Log.Of(InternalError).Count, 10, 50);
        Assert.InRange(node.Board.Latest!.Figures.InternalErrors, 10, 1000);
    }

    [Fact]
    public void EndsSyncStepAfterBackoff_WhenWriteThrows()
    {
        using var parts = new VirtualNode(Config);
        parts.Faults.Throw(nameof(IDcs.WriteWhileLeadingAsync));
        var wake = new WakeUp();
        var node = new LiveNode(new(VirtualNode.Self, "demo", "", "", null), wake);
        var background = new Background(wake, new(parts.Time, parts.Log));
        var loop = new LoopServices(node, background, parts.Time, parts.Log);
        var keeper = new SyncKeeper(parts.Faults.Wrap<IDcs>(parts.Store), parts.Server, loop);
        var turnedOff = Given.Primary().Synchronous(0, "b").Settings(s => s with { Sync = HaSettings.Default.Sync });

        parts.Time.Run(TimeSpan.FromMilliseconds(900), () => keeper.Start(turnedOff));
        Assert.True(node.State.Replication.IsStepping);
        parts.Time.Run(TimeSpan.FromMilliseconds(200));

        background.ThrowIfFaulted();
        Assert.False(node.State.Replication.IsStepping);
        Assert.Single(parts.Log.Of(InternalError));
    }

    [Fact]
    public void WritesMemberRecord_WhenEarlierDutyThrows()
    {
        using var node = new VirtualNode(Config);
        node.Faults.Throw(nameof(IPostgresServer.ApplyAsync));

        node.Start();

        Assert.NotEmpty(node.Log.Of(InternalError));
        Assert.Equal("primary", (string?)node.Store.Own?["role"]);
    }

    [Fact]
    public void CompletesDuty_WhenExceptionsStop()
    {
        using var node = new VirtualNode(Config);
        node.Faults.Throw(nameof(IDcs.WriteMemberAsync));
        node.Start();
        node.Time.Run(TenMinutes);
        Assert.Null(node.Store.Own);

        node.Faults.Restore(nameof(IDcs.WriteMemberAsync));

        node.Time.RunUntil(() => node.Store.Own is not null, TimeSpan.FromSeconds(31));
    }

    [Fact]
    public void KeepsPrimary_WhenCallbackOrStatusListenerThrows()
    {
        using var node = new VirtualNode(Config);
        node.Faults.Throw(nameof(IOperatorScripts.Tell));
        node.Board.Published += _ => throw new InvalidOperationException("injected");
        node.Start();

        node.Time.Run(TenMinutes);

        AssertHealthy(node);
        Assert.Contains(node.Log.Of(InternalError), line => line.Contains("callbacks", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Answers500_WhenRequestThrows()
    {
        using var node = new VirtualNode(Config).Started();
        node.Faults.Throw(nameof(ISettingsSource.ReloadLocal));
        Ticket? ticket = null;

        node.Time.Run(TimeSpan.FromSeconds(1), () => ticket = node.Mailbox.Post(new OperatorRequest.Reload()));

        AssertHealthy(node);
        Assert.True(ticket!.Finished.IsCompleted);
        Assert.Equal(500, Assert.IsType<TicketState.Finished>(await ticket.Finished).Code);
    }

    [Fact]
    public void KeepsPrimary_WhenJobThrows()
    {
        using var node = new VirtualNode(Config).Started();
        node.Faults.Throw(nameof(IPostgresServer.CheckpointAsync));

        node.Time.Run(TenMinutes, () => node.Mailbox.Post(new OperatorRequest.Restart(new(), Timeout: null)));

        AssertHealthy(node);
        Assert.Contains("restart", Assert.Single(node.Log.Of(InternalError)), StringComparison.Ordinal);
    }

    [Fact]
    public void KeepsPrimary_WhenScheduledTimeOverflows()
    {
        using var node = new VirtualNode(Config).Started();
        var plan = new ScheduledRestart(DateTimeOffset.MaxValue, new(), null, "{}");

        node.Time.Run(TenMinutes, () => node.Mailbox.Post(new OperatorRequest.ScheduleRestart(plan)));

        AssertHealthy(node);
    }

    [Fact]
    public void FencesAndExits_WhenRenewalThrows()
    {
        using var node = new VirtualNode(Config).Started();
        node.Faults.Throw(nameof(IDcs.RenewAsync));

        node.Time.Run(TimeSpan.FromSeconds(30));

        Assert.True(node.Running.IsFaulted);
        Assert.True(node.Server.EndedAt < node.Store.KeyEnds);
    }

    [Theory]
    [InlineData("Fencing")]
    [InlineData("Renewal")]
    public void PassesOnException_WhenLeaseRuleThrows(string table) =>
        Assert.Throws<OverflowException>(() => DecideWithBroken(table, Given.Primary()));

    [Fact]
    public void AppliesLaterRules_WhenRequestRuleThrows() =>
        Assert.Equal("P90", DecideWithBroken("Requests", Given.Primary()).RuleId);

    [Fact]
    public void Waits_WhenOtherRuleThrows()
    {
        Assert.Equal(ReasonId.RuleFailed, DecideWithBroken("Running primary", Given.Primary()).Decision.Reason.Id);
        Assert.IsType<Decision.Wait>(
            DecideWithBroken("Preconditions", Given.Replica().NobodyLeads().Polled()).Decision
        );
    }

    [Fact]
    public void PassesOnException_WhenWaitingWouldKeepLockWithoutPrimary() =>
        Assert.Throws<OverflowException>(() =>
            DecideWithBroken("Stopped server", Given.Stopped("a").WithLease(TimeSpan.Zero).LeadBy("a"))
        );

    private static Ruled DecideWithBroken(string name, NodeView view)
    {
        using var time = new VirtualTime();
        ImmutableArray<Rule> broken = [new("Z10", "Throw an exception.", _ => throw new OverflowException())];
        var tables = Decider.Tables.Select(table => table.Name == name ? table with { Rules = broken } : table);
        return Decider.Decide(view, [.. tables], new FaultBarrier(time, NullLogger.Instance));
    }

    private static void AssertHealthy(VirtualNode node)
    {
        Assert.False(node.Running.IsCompleted, node.Running.Exception?.ToString());
        Assert.Null(node.Server.EndedAt);
        Assert.True(node.Store.KeyEnds > node.Time.Now);
        Assert.True(node.Board.Latest!.IsLeader(node.Time.Now));
    }
}
