using HaAgent.Model.Operations;
using HaAgent.Operations.Execution;

namespace HaAgent.Operations.Steps;

/// <summary>Lets a replica catch up, and creates the empty cluster of the new version on the leader.</summary>
internal sealed class PrepareUpgradeStep : StepType
{
    public override bool IsPerMember => true;

    public override NeededMembers Needs => NeededMembers.All;

    public override FailureEffect OnFailure => FailureEffect.RollBack;

    public override bool DiscardsData => true;

    public override string Describe(string member) => $"prepare the new version on {member}";

    internal override async Task<StepOutcome?> ExecuteAsync(StepContext step)
    {
        await step.CatchUpAsync();
        return await step.Tools.Cutover.PrepareAsync(step.Cluster, step.Cancellation);
    }
}
