using HaAgent.Core.Node;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Runtime.Threading;
using HaAgent.Shared.Nodes;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Runtime.Tests.Housekeeping;

/// <summary>
/// Tests the renewal of a replica's DCS session (its lease in etcd). The session keeps the member key alive, and a
/// replica without a member key cannot take part in elections.
/// </summary>
public class SessionRenewalTests
{
    private static readonly NodeIdentity Identity = new(
        new("b"),
        "demo",
        "postgres://b:5432/postgres",
        "http://b:8008/patroni"
    );
    private static readonly TimeSpan LoopWait = ((NodeView)Given.Replica()).Settings.LoopWait;

    [Theory]
    [InlineData(1.0, false, true)]
    [InlineData(0.999, false, false)]
    [InlineData(0.999, true, true)] // the previous renewal ran a few milliseconds late
    [InlineData(0.5, true, true)]
    [InlineData(0.1, true, false)]
    public void IsDueAtEveryTick(double loopWaitsAgo, bool isTick, bool isDue)
    {
        NodeView view = Given
            .Replica()
            .WithState(s => s.With(new() { SessionRenewedAt = Given.Now - (LoopWait * loopWaitsAgo) }));
        Assert.Equal(
            isDue,
            HousekeepingPlanner
                .GetDueTasks(view with { IsTick = isTick }, Identity)
                .Any(task => task is HousekeepingTask.RenewSession)
        );
    }

    /// <summary>Writing a key with a lease does not extend the lease.</summary>
    [Fact]
    public void IsNotRenewedByWritingMemberRecord()
    {
        using var time = new VirtualClock();
        var wake = new WakeUp();
        var node = new NodeContext(Identity, wake);
        var callbacks = new CallbackDispatcher(new RecordingScripts(), new FixedSettings(HaSettings.Default), node);
        var runner = new HousekeepingRunner(
            new RefusingDcs(isUnavailable: false),
            new FakeRunningPrimary(time),
            new UnreachablePeers(),
            callbacks,
            new LoopServices(
                node,
                new BackgroundTasks(wake, new FaultBarrier(time, NullLogger.Instance)),
                time,
                NullLogger.Instance
            )
        );
        time.Run(TimeSpan.FromSeconds(1), () =>
            runner.TryStart(Given.Replica(), [new HousekeepingTask.WriteMember("{}")])
        );
        Assert.Equal("{}", node.State.Housekeeping.LastMemberJson);
        Assert.Null(node.State.Housekeeping.SessionRenewedAt);
        time.Run(TimeSpan.FromSeconds(1), () =>
            runner.TryStart(Given.Replica(), [new HousekeepingTask.RenewSession()])
        );
        Assert.NotNull(node.State.Housekeeping.SessionRenewedAt);
    }

    [Fact]
    public void IsNotDue_OnLeader() =>
        Assert.DoesNotContain(HousekeepingPlanner.GetDueTasks(Given.Primary(), Identity), task =>
            task is HousekeepingTask.RenewSession
        );
}
