using HaAgent.Model.Operations;
using HaAgent.Operations.Execution;

namespace HaAgent.Operations.Steps;

/// <summary>Completes the upgrade of the leader, when no replica needs its catalog files any more.</summary>
internal sealed class AnalyzeStep : AfterCutoverStep
{
    public override bool DiscardsData => true;

    public override string Describe(string member) =>
        $"remove the files of the old version, and collect all statistics on {member}";

    internal override Task<StepOutcome?> ExecuteAsync(StepContext step) =>
        step.RunAsPrimaryAsync(async () =>
        {
            await step.Tools.Upgrade.DeleteOldAsync();
            return await step.Tools.Upgrade.AnalyzeAsync(step.Cancellation);
        });
}
