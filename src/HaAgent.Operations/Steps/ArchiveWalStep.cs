using HaAgent.Model.Operations;
using HaAgent.Operations.Execution;

namespace HaAgent.Operations.Steps;

/// <summary>Archives all commits so far, for a restore test or before an upgrade.</summary>
internal class ArchiveWalStep : StepType
{
    public override FailureEffect OnFailure => FailureEffect.RollBack;

    public override bool AllowsAgentRestart => true;

    public override string Describe(string member) => $"archive the current WAL of {member}";

    internal override Task<StepOutcome?> ExecuteAsync(StepContext step) =>
        step.RunAsPrimaryAsync(async () =>
            new() { IsArchiving = await step.Tools.Backups.ArchiveWalAsync(step.RestorePoint, step.Cancellation) }
        );
}
