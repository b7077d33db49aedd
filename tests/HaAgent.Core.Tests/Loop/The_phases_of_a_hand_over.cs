using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Loop;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Tests.Loop;

public class The_phases_of_a_hand_over
{
    private static readonly Decision Wait = new Decision.Wait(new(ReasonId.Steady));
    private static readonly JobSpec Stop = new JobSpec.StopForHandOver(
        new("b"),
        ForShutdown: false,
        Manual: false,
        DcsVersion.Absent
    );

    private readonly HandOverMeter _meter = new();

    [Fact]
    public void Are_stop_confirm_and_release_on_the_old_leader()
    {
        Look(0, Given.Primary(), new Decision.StartJob(Stop, new(ReasonId.HandingOver)));
        Look(10, Given.Primary().Job(Stop), Wait);
        Look(130, Down(at: 120), Wait);
        Look(150, Down(at: 120), new Decision.ReleaseLease(Given.Here, TimeSpan.Zero, new(ReasonId.HandOverConfirmed)));
        Look(151, Down(at: 120).State(s => s.With(new() { StoreRequest = StoreRequest.Releasing })), Wait);
        Assert.Empty(_meter.Last);
        Look(158, Given.Stopped("a"), Wait);
        Assert.Equal([(HandOverPhase.Stop, 120), (HandOverPhase.Confirm, 30), (HandOverPhase.Release, 8)], Last);
    }

    [Fact]
    public void Are_elect_acquire_and_promote_on_the_new_one()
    {
        Look(20, Given.Replica().Loss(), new Decision.RaceForLease(new(ReasonId.RequestedCandidate)));
        Look(
            25,
            Given.Replica().Loss(),
            new Decision.StartJob(new JobSpec.Promote(default, Instant.Never), new(ReasonId.PromoteWonTheLease))
        );
        Look(30, Given.Replica().LeadBy("b"), Wait);
        Look(95, Given.Primary("b"), Wait);
        Assert.Equal([(HandOverPhase.Elect, 20), (HandOverPhase.Acquire, 5), (HandOverPhase.Promote, 70)], Last);
    }

    [Fact]
    public void Are_those_before_when_another_wins()
    {
        Are_elect_acquire_and_promote_on_the_new_one();
        Look(200, Given.Replica().Loss(), new Decision.RaceForLease(new(ReasonId.Healthiest)));
        Look(210, Given.Replica().LeadBy("c"), Wait);
        Look(
            220,
            Given.Replica().LeadBy("c"),
            new Decision.StartJob(new JobSpec.Promote(default, Instant.Never), new(ReasonId.PromoteWonTheLease))
        );
        Assert.Equal(70, Last[^1].Milliseconds);
    }

    private ImmutableArray<(HandOverPhase Phase, int Milliseconds)> Last =>
        [.. _meter.Last.Select(phase => (phase.Phase, (int)phase.Took.TotalMilliseconds))];

    private static Given Down(int at) =>
        Given
            .Stopped("a")
            .State(s =>
                s.With(
                    new()
                    {
                        Operation = Given.Down(
                            new("b"),
                            Given.Here,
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

    private void Look(int milliseconds, Given view, Decision decision) =>
        _meter.Look(view.With(v => v with { At = After(milliseconds) }), decision);
}
