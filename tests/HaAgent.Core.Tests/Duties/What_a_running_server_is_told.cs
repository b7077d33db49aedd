using HaAgent.Core.Cluster;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Tests.Loop;
using HaAgent.Core.Upkeep;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Core.Tests.Duties;

public class What_a_running_server_is_told
{
    [Fact]
    public void Is_a_reload_whenever_the_operator_asks_for_one_also_when_nothing_was_applied_yet()
    {
        Assert.True(Due(Applied().Settings(Reloaded))!.Plan.Force);
        Assert.True(Due(Given.Primary().Settings(Reloaded))!.Plan.Force);
    }

    [Fact]
    public void Is_only_what_differs_when_the_clusters_configuration_changes() =>
        Assert.False(Due(Applied().Settings(s => s with { Serial = s.Serial + 1 }))!.Plan.Force);

    [Fact]
    public void Is_only_what_differs_after_a_start_that_has_read_everything() =>
        Assert.False(Due(Given.Primary())!.Plan.Force);

    /// <summary>The previous agent may have been killed between writing the files and reloading the server.</summary>
    [Fact]
    public void Is_a_reload_by_an_agent_that_found_it_running() =>
        Assert.True(Due(Given.Primary().State(s => s.With(new() { ReloadsTold = null })))!.Plan.Force);

    [Fact]
    public void Is_known_from_its_start_on()
    {
        var stopped = Given
            .Stopped()
            .Settings(s => s with { Reloads = 3 })
            .State(s => s.With(new() { ReloadsTold = null }));
        Assert.Equal(3, After.Readings(stopped).Server.ReloadsTold);
    }

    /// <summary>
    /// In the second of two consecutive switchovers, the candidate has only just started and must still catch up.
    /// </summary>
    [Fact]
    public void Lets_a_candidate_go_on_streaming_that_has_just_started()
    {
        var candidate = Given.Replica().Requested("a", "b");
        Assert.Null(((NodeView)candidate).State.Server.Applied);
        Assert.Equal(new("a"), Due(candidate)!.Plan.Follow?.Name);
    }

    [Fact]
    public void Leaves_nothing_waiting_for_a_restart_once_it_was_restarted()
    {
        var running = Given
            .Primary()
            .State(s =>
                s.With(
                    new()
                    {
                        PendingRestart = [new("shared_buffers", "16MB", "1GB")],
                        Served = (4711, new FileIdentity(1, 2)),
                    }
                )
            );
        Assert.Single(After.Readings(running).Server.PendingRestart);
        Assert.Empty(
            After
                .Readings(running.State(s => s.With(new() { Served = (4710, new FileIdentity(1, 2)) })))
                .Server.PendingRestart
        );
    }

    /// <summary>The member's session is renewed in the same housekeeping round as the configuration.</summary>
    [Fact]
    public void Does_not_cost_the_members_session_when_it_hangs_over_it()
    {
        using var time = new VirtualTime();
        var wake = new WakeUp();
        var identity = new NodeIdentity(new("b"), "demo", "postgres://b:5432/postgres", "http://b:8008/patroni", null);
        var node = new LiveNode(identity, wake);
        var runner = new UpkeepRunner(
            new StoreThatConfirmsNothing(isSilent: false),
            new RunningPrimary(time) { HangsOverConfiguration = true },
            new NoPeers(),
            new Announcer(new ScriptsThatListen(), new FixedSettings(HaSettings.Default), node),
            new LoopServices(
                node,
                new Background(wake, new FaultBarrier(time, NullLogger.Instance)),
                time,
                NullLogger.Instance
            )
        );
        NodeView view = Given.Replica();

        time.Run(view.Settings.Ttl - view.Settings.LoopWait, () =>
            runner.Start(view, [Due(Given.Primary())!, new Duty.KeepSession()])
        );

        Assert.NotNull(node.State.UpkeepDone.SessionKeptAt);
        Assert.True(UpkeepRunner.Longest(view.Settings) * 2 + view.Settings.LoopWait <= view.Settings.Ttl);
    }

    private static HaSettings Reloaded(HaSettings settings) =>
        settings with
        {
            Serial = settings.Serial + 1,
            Reloads = settings.Reloads + 1,
        };

    private static Given Applied() =>
        Given.Primary().State(s => s.With(new() { Applied = Due(Given.Primary())!.Applied }));

    private static Duty.Apply? Due(NodeView view) => (Duty.Apply?)ConfigurationDuty.Due(view);
}
