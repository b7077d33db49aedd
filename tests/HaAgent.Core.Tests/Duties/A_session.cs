using HaAgent.Core.Cluster;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;
using HaAgent.Core.Settings;
using HaAgent.Core.Tests.Loop;
using HaAgent.Core.Upkeep;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Core.Tests.Duties;

/// <summary>
/// The session keeps a replica's member key alive, which the replica needs to take part in elections.
/// </summary>
public class A_session
{
    private static readonly NodeIdentity Identity = new(
        new("b"),
        "demo",
        "postgres://b:5432/postgres",
        "http://b:8008/patroni",
        null
    );
    private static readonly TimeSpan LoopWait = ((NodeView)Given.Replica()).Settings.LoopWait;

    [Theory]
    [InlineData(1.0, false, true)]
    [InlineData(0.999, false, false)]
    [InlineData(0.999, true, true)] // the previous renewal ran a few milliseconds late
    [InlineData(0.5, true, true)]
    [InlineData(0.1, true, false)]
    public void Is_kept_with_each_tick(double cyclesSince, bool isTick, bool isDue)
    {
        NodeView view = Given
            .Replica()
            .State(s => s.With(new() { SessionKeptAt = Given.Now - (LoopWait * cyclesSince) }));
        Assert.Equal(
            isDue,
            DueUpkeep.Due(view with { IsTick = isTick }, Identity).Any(duty => duty is Duty.KeepSession)
        );
    }

    /// <summary>Writing a key with a lease does not extend the lease.</summary>
    [Fact]
    public void Is_not_kept_by_the_record_that_hangs_on_it()
    {
        using var time = new VirtualTime();
        var wake = new WakeUp();
        var node = new LiveNode(Identity, wake);
        var announcer = new Announcer(new ScriptsThatListen(), new FixedSettings(HaSettings.Default), node);
        var runner = new UpkeepRunner(
            new StoreThatConfirmsNothing(isSilent: false),
            new RunningPrimary(time),
            new NoPeers(),
            announcer,
            new LoopServices(
                node,
                new Background(wake, new FaultBarrier(time, NullLogger.Instance)),
                time,
                NullLogger.Instance
            )
        );
        time.Run(TimeSpan.FromSeconds(1), () => runner.Start(Given.Replica(), [new Duty.WriteMember("{}")]));
        Assert.Equal("{}", node.State.UpkeepDone.MemberWritten);
        Assert.Null(node.State.UpkeepDone.SessionKeptAt);
        time.Run(TimeSpan.FromSeconds(1), () => runner.Start(Given.Replica(), [new Duty.KeepSession()]));
        Assert.NotNull(node.State.UpkeepDone.SessionKeptAt);
    }

    [Fact]
    public void Of_a_leader_is_kept_by_its_renewals() =>
        Assert.DoesNotContain(DueUpkeep.Due(Given.Primary(), Identity), duty => duty is Duty.KeepSession);
}
