using HaAgent.Model.Operations;
using HaAgent.Operations.Execution;

namespace HaAgent.Operations.Steps;

/// <summary>
/// Returns the member that has created the new data to its old data. The files themselves show whether a server has run
/// on the new data, in which case it may have commits and must stay.
/// </summary>
internal sealed class RevertStep : StepType
{
    public override NeededMembers Needs => NeededMembers.Executor;

    public override FailureEffect OnFailure => FailureEffect.WarnUnlessCommitted;

    public override string Describe(string member) => $"remove the new data on {member}, and keep the old data";

    internal override Task CheckEvidenceAsync(StepContext step) =>
        step.Stopped is null ? Task.CompletedTask : step.WaitUntilHeldAsync();

    internal override async Task<StepOutcome?> ExecuteAsync(StepContext step)
    {
        await step.Tools.Cutover.RevertAsync();
        await step.ReadDirectoryAsync();
        return new();
    }
}
