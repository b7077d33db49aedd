using HaAgent.Core.Node;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Runtime.Threading;
using HaAgent.Shared.Nodes;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Runtime.Tests.Housekeeping;

public class RunningServerConfigurationTests
{
    [Fact]
    public void ForcesReload_WhenOperatorRequestsOne()
    {
        Assert.True(GetDueTask(Applied().WithSettings(WithReloadRequested))!.Plan.Force);
        Assert.True(GetDueTask(Given.Primary().WithSettings(WithReloadRequested))!.Plan.Force);
    }

    [Fact]
    public void DoesNotForceReload_WhenDynamicConfigurationChanges() =>
        Assert.False(
            GetDueTask(Applied().WithSettings(s => s with { ConfigGeneration = s.ConfigGeneration + 1 }))!.Plan.Force
        );

    [Fact]
    public void DoesNotForceReload_AfterStart() => Assert.False(GetDueTask(Given.Primary())!.Plan.Force);

    /// <summary>The previous agent may have been killed between writing the files and reloading the server.</summary>
    [Fact]
    public void ForcesReload_WhenServerWasFoundRunning() =>
        Assert.True(
            GetDueTask(Given.Primary().WithState(s => s.With(new() { AppliedReloadCount = null })))!.Plan.Force
        );

    [Fact]
    public void CountsEarlierReloadsAsApplied_WhenServerIsStopped()
    {
        var stopped = Given
            .Stopped()
            .WithSettings(s => s with { ReloadCount = 3 })
            .WithState(s => s.With(new() { AppliedReloadCount = null }));
        Assert.Equal(3, StateAfter.Readings(stopped).Server.AppliedReloadCount);
    }

    /// <summary>
    /// In the second of two consecutive switchovers, the candidate has only just started. It needs an upstream server
    /// to catch up.
    /// </summary>
    [Fact]
    public void SetsUpstream_ForCandidateThatHasJustStarted()
    {
        var candidate = Given.Replica().WithFailoverRequest("a", "b");
        Assert.Null(((NodeView)candidate).State.Server.AppliedConfiguration);
        Assert.Equal(new("a"), GetDueTask(candidate)!.Plan.Follow?.Name);
    }

    [Fact]
    public void ClearsPendingRestart_AfterRestart()
    {
        var running = Given
            .Primary()
            .WithState(s =>
                s.With(
                    new()
                    {
                        PendingRestart = [new("shared_buffers", "16MB", "1GB")],
                        LastPostmaster = (4711, new FileIdentity(1, 2)),
                    }
                )
            );
        Assert.Single(StateAfter.Readings(running).Server.PendingRestart);
        Assert.Empty(
            StateAfter
                .Readings(running.WithState(s => s.With(new() { LastPostmaster = (4710, new FileIdentity(1, 2)) })))
                .Server.PendingRestart
        );
    }

    /// <summary>
    /// The member's DCS session is renewed in the same round of housekeeping tasks that applies the configuration. A
    /// task that hangs must not let the session expire.
    /// </summary>
    [Fact]
    public void RenewsSession_WhenApplyingConfigurationHangs()
    {
        using var time = new VirtualClock();
        var wake = new WakeUp();
        var identity = new NodeIdentity(new("b"), "demo", "postgres://b:5432/postgres", "http://b:8008/patroni");
        var node = new NodeContext(identity, wake);
        var runner = new HousekeepingRunner(
            new RefusingDcs(isUnavailable: false),
            new FakeRunningPrimary(time) { HangsOnApply = true },
            new UnreachablePeers(),
            new CallbackDispatcher(new RecordingScripts(), new FixedSettings(HaSettings.Default), node),
            new LoopServices(
                node,
                new BackgroundTasks(wake, new FaultBarrier(time, NullLogger.Instance)),
                time,
                NullLogger.Instance
            )
        );
        NodeView view = Given.Replica();

        time.Run(view.Settings.Ttl - view.Settings.LoopWait, () =>
            runner.TryStart(view, [GetDueTask(Given.Primary())!, new HousekeepingTask.RenewSession()])
        );

        Assert.NotNull(node.State.Housekeeping.SessionRenewedAt);
        Assert.True(HousekeepingRunner.GetTaskTimeout(view.Settings) * 2 + view.Settings.LoopWait <= view.Settings.Ttl);
    }

    [Theory]
    [InlineData(FileDrift.None, false, ControlState.InArchiveRecovery, false)]
    [InlineData(FileDrift.ServerFiles, false, ControlState.InArchiveRecovery, true)]
    [InlineData(FileDrift.ServerFiles, true, ControlState.InArchiveRecovery, false)]
    [InlineData(FileDrift.PasswordFile, true, ControlState.InArchiveRecovery, true)]
    [InlineData(FileDrift.ServerFiles, false, ControlState.InProduction, false)] // promoted since the last probe
    public void RepairsStandbyAtTick(FileDrift drift, bool isPaused, ControlState state, bool isDue)
    {
        var applied = GetDueTask(Given.Replica())!.Applied;
        var replica = Given.Replica().WithState(s => s.With(new() { AppliedConfiguration = applied }));
        replica.With(before => before with { State = StateAfter.Readings(before) });
        NodeView view = isPaused ? replica.Paused() : replica.WithDcsUnavailable();
        var directory = view.Directory()! with { State = state, HasStandbySignal = false };
        view = view with { Postgres = view.Postgres with { Drift = drift, Directory = directory } };

        Assert.Null(GetDueTask(view));
        Assert.Equal(isDue ? applied : null, GetDueTask(view with { IsTick = true })?.Applied);
    }

    private static HaSettings WithReloadRequested(HaSettings settings) =>
        settings with
        {
            ConfigGeneration = settings.ConfigGeneration + 1,
            ReloadCount = settings.ReloadCount + 1,
        };

    private static Given Applied() =>
        Given.Primary().WithState(s => s.With(new() { AppliedConfiguration = GetDueTask(Given.Primary())!.Applied }));

    private static HousekeepingTask.ApplyConfiguration? GetDueTask(NodeView view) =>
        (HousekeepingTask.ApplyConfiguration?)ConfigurationTask.GetIfDue(view);
}
