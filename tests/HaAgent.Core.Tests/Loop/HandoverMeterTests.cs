using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Runtime.Loop;
using HaAgent.Runtime.Status;

namespace HaAgent.Core.Tests.Loop;

/// <summary>Tests the measurement of the phases of a leader change, on the old and on the new leader.</summary>
public class HandoverMeterTests
{
    private static readonly Decision Wait = new Decision.Wait(new(ReasonId.Leading));
    private static readonly JobSpec Stop = new JobSpec.StopForHandover(
        new("b"),
        ForShutdown: false,
        IsManualFailover: false,
        DcsVersion.Absent
    );

    private readonly HandoverMeter _meter = new();

    [Fact]
    public void MeasuresStopConfirmAndRelease_OnOldLeader()
    {
        Update(0, Given.Primary(), new Decision.StartJob(Stop, new(ReasonId.SwitchoverStoppingPrimary)));
        Update(10, Given.Primary().WithJob(Stop), Wait);
        Update(130, ShutDownPrimary(at: 120), Wait);
        Update(
            150,
            ShutDownPrimary(at: 120),
            new Decision.ReleaseLock(Given.DefaultLsn, TimeSpan.Zero, new(ReasonId.HandoverConfirmed))
        );
        Update(
            151,
            ShutDownPrimary(at: 120).WithState(s => s.With(new() { PendingDcsRequest = DcsRequest.Releasing })),
            Wait
        );
        Assert.Empty(_meter.Last);
        Update(158, Given.Stopped("a"), Wait);
        Assert.Equal([(HandoverPhase.Stop, 120), (HandoverPhase.Confirm, 30), (HandoverPhase.Release, 8)], LastPhases);
    }

    [Fact]
    public void MeasuresElectAcquireAndPromote_OnNewLeader()
    {
        Update(
            20,
            Given.Replica().WithLeaderLost(),
            new Decision.AcquireLock(new(ReasonId.AcquiringAsRequestedCandidate))
        );
        Update(
            25,
            Given.Replica().WithLeaderLost(),
            new Decision.StartJob(new JobSpec.Promote(default, Instant.Never), new(ReasonId.Promoting))
        );
        Update(30, Given.Replica().WithLeader("b"), Wait);
        Update(95, Given.Primary("b"), Wait);
        Assert.Equal([(HandoverPhase.Elect, 20), (HandoverPhase.Acquire, 5), (HandoverPhase.Promote, 70)], LastPhases);
    }

    [Fact]
    public void KeepsPreviousPhases_WhenAnotherNodeWins()
    {
        MeasuresElectAcquireAndPromote_OnNewLeader();
        Update(200, Given.Replica().WithLeaderLost(), new Decision.AcquireLock(new(ReasonId.AcquiringAsBestCandidate)));
        Update(210, Given.Replica().WithLeader("c"), Wait);
        Update(
            220,
            Given.Replica().WithLeader("c"),
            new Decision.StartJob(new JobSpec.Promote(default, Instant.Never), new(ReasonId.Promoting))
        );
        Assert.Equal(70, LastPhases[^1].Milliseconds);
    }

    private ImmutableArray<(HandoverPhase Phase, int Milliseconds)> LastPhases =>
        [.. _meter.Last.Select(phase => (phase.Phase, (int)phase.Duration.TotalMilliseconds))];

    private static Given ShutDownPrimary(int at) =>
        Given
            .Stopped("a")
            .WithState(s =>
                s.With(
                    new()
                    {
                        Operation = Given.StoppedSwitchover(
                            new("b"),
                            Given.DefaultLsn,
                            new(1),
                            After(at),
                            released: false,
                            forShutdown: false,
                            []
                        ),
                    }
                )
            );

    private static Instant After(int milliseconds) => Given.Now + TimeSpan.FromMilliseconds(milliseconds);

    private void Update(int milliseconds, Given view, Decision decision) =>
        _meter.Update(view.With(current => current with { At = After(milliseconds) }), decision);
}
