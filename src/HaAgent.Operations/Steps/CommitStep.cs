using HaAgent.Model.Operations;
using HaAgent.Operations.Execution;
using static HaAgent.Model.Operations.StepFailedException;

namespace HaAgent.Operations.Steps;

/// <summary>Puts the new generation in force. From then on, no member starts a server on the old data.</summary>
internal sealed class CommitStep : StepType
{
    public override NeededMembers Needs => NeededMembers.Executor;

    public override FailureEffect OnFailure => FailureEffect.RollBack;

    public override bool DiscardsData => true;

    public override string Describe(string member) => "switch the DCS keys to the new data";

    internal override async Task CheckEvidenceAsync(StepContext step)
    {
        Require(step.Tools.Cutover.HasNewData, "the new data is missing or incomplete");

        // The new primary would compare its position with those that running servers report.
        await step.WaitForOthersToStopAsync();
    }

    internal override Task<StepOutcome?> ExecuteAsync(StepContext step)
    {
        var converted = step.Operation.GetOutcome(step.IsUpgrade ? StepAction.RunPgUpgrade : StepAction.EndRecovery);
        return step.WriteKeysAsync(converted?.Keys);
    }
}
