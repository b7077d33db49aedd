using HaAgent.Core.Node;
using HaAgent.Core.Rules.Repair;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Repair;

public class ReplacedRewindSourceTests
{
    private static readonly JobSpec.Rewind Rewind = new(new(new("c"), "postgres://c"), Timeline: new(2));

    [Theory]
    [InlineData(true, EarlyTakeoverMode.On, 3, RewindOutcome.Interrupted)]
    [InlineData(true, EarlyTakeoverMode.On, 3, RewindOutcome.Done, RewindOutcome.Failed)]
    [InlineData(false, EarlyTakeoverMode.On, 3, RewindOutcome.Failed)]
    [InlineData(false, EarlyTakeoverMode.On, 2, RewindOutcome.Interrupted)]
    [InlineData(false, EarlyTakeoverMode.Observe, 3, RewindOutcome.Interrupted)]
    public void RemovesOnlyDataThatTakeoverLeftUnusable(
        bool isRemoved,
        EarlyTakeoverMode mode,
        uint timeline,
        params RewindOutcome[] outcomes
    )
    {
        var member = Given
            .Stopped()
            .WithSettings(s => s with { EarlyTakeover = mode })
            .WithCluster(c => c with { Members = [c.LeaderMember! with { Timeline = new(timeline) }] })
            .WithState(s => outcomes.Aggregate(s, AfterRewind));
        member.WithDirectory(member.Build().Directory()! with { State = ControlState.InArchiveRecovery });

        Assert.Equal(isRemoved, RepairRules.CanRemoveAfterFailedRewind(member));
    }

    [Theory]
    [InlineData(true, "first", true)]
    [InlineData(false, "restored", true)]
    [InlineData(false, "first", false)]
    public void RestartedAgentRemovesOnlyTheSameUnusableData(bool isRemoved, string copyId, bool isDamaged)
    {
        var member = Given
            .Stopped()
            .WithSettings(s => s with { EarlyTakeover = EarlyTakeoverMode.On })
            .WithCluster(c => c with { Members = [c.LeaderMember! with { Timeline = new(3) }] });
        var directory = member.Build().Directory()! with { CopyId = "first", State = ControlState.ShutDown };
        var before = AfterRewind(StateAfter.Readings(member.WithDirectory(directory)), RewindOutcome.Interrupted);

        member
            .WithState(_ => new NodeState().With(new() { Record = before.Data.Record, Rewind = RewindState.Failed }))
            .WithDirectory(directory with { CopyId = copyId, IsDamaged = isDamaged })
            .With(view => view with { State = StateAfter.Readings(view) });

        Assert.Equal(isRemoved, RepairRules.CanRemoveAfterFailedRewind(member));
    }

    [Fact]
    public void RetriesRewind_WhenSourceWasLostBeforeCopying()
    {
        var member = Given.Stopped().WithJob(Rewind).WithState(s => s.With(new() { Rewind = RewindState.Needed }));
        member.WithDirectory(member.Build().Directory()! with { IsDamaged = true });

        var state = AfterRewind(StateAfter.Readings(member), RewindOutcome.NotStarted);

        Assert.Equal(RewindState.Needed, state.Divergence.State);
    }

    private static NodeState AfterRewind(NodeState state, RewindOutcome outcome) =>
        StateAfter.Job(
            state,
            HaSettings.Default,
            Rewind,
            new JobResult.Rewound(outcome, ""),
            Given.Now - TimeSpan.FromMinutes(1)
        );
}
