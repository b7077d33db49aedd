using HaAgent.Core.Node;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Repair;

public class UnavailableRewindTests
{
    [Theory]
    [InlineData(RewindOutcome.Unavailable, false, RewindState.Needed)]
    [InlineData(RewindOutcome.Unavailable, true, RewindState.Failed)]
    [InlineData(RewindOutcome.Failed, false, RewindState.Failed)]
    public void LeadsToRemoval_OnlyIfDivergenceAloneDoes(
        RewindOutcome outcome,
        bool removesDiverged,
        RewindState expected
    )
    {
        var settings = HaSettings.Default with
        {
            RemoveDataDirectoryOnRewindFailure = true,
            RemoveDataDirectoryOnDivergedTimelines = removesDiverged,
        };
        var diverged = new NodeState().With(new() { Rewind = RewindState.Needed });
        var job = new JobSpec.Rewind(new(new("c"), "postgres://c"));

        var state = StateAfter.Job(diverged, settings, job, new JobResult.Rewound(outcome, ""), Given.Now);

        Assert.Equal(expected, state.Divergence.State);
    }
}
