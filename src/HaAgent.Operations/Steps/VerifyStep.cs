using HaAgent.Model.Operations;
using HaAgent.Operations.Execution;

namespace HaAgent.Operations.Steps;

/// <summary>Tests a restore.</summary>
internal sealed class VerifyStep : StepType
{
    public override string Describe(string member) =>
        $"restore into a scratch directory on {member}, recover, and check the databases";

    internal override async Task<StepOutcome?> ExecuteAsync(StepContext step)
    {
        // The test follows this member's timeline.
        await step.CatchUpAsync();
        return await step.Tools.TestRestoreAsync(step.RestorePoint, step.Cancellation);
    }
}
