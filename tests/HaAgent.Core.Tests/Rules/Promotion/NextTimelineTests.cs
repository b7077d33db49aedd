using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Promotion;

/// <summary>
/// Tests that a promotion uses a timeline ID that no member has used (invariant S7 in docs/develop/invariants.md).
/// </summary>
public class NextTimelineTests
{
    private static Given LockHolder() => Given.Replica().WithLeader("b").WithLease(TimeSpan.Zero);

    [Fact]
    public void ReservesSuccessorOfLocalTimeline_WhenNoOtherIsKnown() => AssertReserves(2, LockHolder());

    [Fact]
    public void SkipsTimelineReservedByDeadLeader() =>
        AssertReserves(3, LockHolder().WithCluster(c => c with { Timelines = c.Timelines with { Highest = new(2) } }));

    [Fact]
    public void SkipsTimelinesInHistory() =>
        AssertReserves(4, LockHolder().WithCluster(c => c with { History = [new(new(2), new(1), "", null, "c")] }));

    /// <summary>
    /// The departed member may have been a Patroni leader, which does not reserve its timeline ID in the DCS.
    /// </summary>
    [Fact]
    public void SkipsTimelineOfDepartedMember() =>
        AssertReserves(
            8,
            LockHolder()
                .WithState(s =>
                    s.With(
                        new()
                        {
                            LastWithLeader = s.Dcs.LastWithLeader! with
                            {
                                Members = [Given.CreateMember("c", PostgresRole.Primary) with { Timeline = new(7) }],
                            },
                        }
                    )
                )
        );

    [Fact]
    public void SkipsTimelineReportedByPeer() => AssertReserves(6, LockHolder().WithPeer("c", 0x4000000, timeline: 5));

    [Fact]
    public void ReservesAgain_WhenHigherIdWasReservedInTheMeantime() =>
        AssertReserves(
            4,
            LockHolder()
                .WithReservedTimeline(2)
                .WithCluster(c => c with { Timelines = c.Timelines with { Highest = new(3) } })
        );

    [Fact]
    public void ReservesAgain_WhenDcsLostReservation() =>
        AssertReserves(
            2,
            LockHolder().WithReservedTimeline(2).WithCluster(c => c with { Timelines = TimelineNumbers.None })
        );

    [Fact]
    public void PromotesWithoutReservation_WhenDcsDeniesItForOneLoopWait()
    {
        var given = LockHolder()
            .WithPeer("c", 0x4000000, timeline: 5)
            .WithState(s => AfterDenial(AfterDenial(s, secondsAgo: 10), secondsAgo: 0));
        // A single denial may be temporary.
        LockHolder()
            .WithState(s => AfterDenial(s, secondsAgo: 10))
            .AssertDecision<Decision.ReserveTimeline>(ReasonId.ReservingTimeline);

        var promote = Assert.IsType<JobSpec.Promote>(given.AssertDecision<Decision.StartJob>(ReasonId.Promoting).Job);

        Assert.Equal(new Timeline(6), promote.NextTimeline);
    }

    private static NodeState AfterDenial(NodeState state, int secondsAgo) =>
        state.Apply(
            new TimelineReservationCompleted(
                new(2),
                WriteOutcome.Denied,
                HaSettings.Default.LoopWait,
                Given.Now - TimeSpan.FromSeconds(secondsAgo)
            )
        );

    private static void AssertReserves(uint number, Given given) =>
        Assert.Equal(
            new Timeline(number),
            given.AssertDecision<Decision.ReserveTimeline>(ReasonId.ReservingTimeline).Next
        );
}
