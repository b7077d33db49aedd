using HaAgent.Model.Operations;
using HaAgent.Operations.Execution;

namespace HaAgent.Operations.Steps;

/// <summary>Does the urgent work on the upgraded primary. Until then, pgBackRest refuses its WAL.</summary>
internal sealed class FinishUpgradeStep : AfterCutoverStep
{
    public override string Describe(string member) =>
        $"upgrade the backup repository, and collect first statistics on {member}";

    internal override Task<StepOutcome?> ExecuteAsync(StepContext step) =>
        step.RunAsPrimaryAsync(() => step.Tools.Upgrade.FinishAsync(step.Cancellation));
}
