using HaAgent.Model.Operations;
using HaAgent.Operations.Execution;

namespace HaAgent.Operations.Steps;

/// <summary>Checks that a restore can reach its target. No server needs to be running.</summary>
internal sealed class CheckTargetStep : StepType
{
    public override bool IsCheck => true;

    public override NeededMembers Needs => NeededMembers.Executor;

    public override FailureEffect OnFailure => FailureEffect.RollBack;

    public override string Describe(string member) =>
        $"check the backups, the archive and the disk space from {member}";

    internal override async Task<StepOutcome?> ExecuteAsync(StepContext step) =>
        await BackUpNewDataStep.AddForecastAsync(
            step,
            await step.Tools.Cutover.CheckAsync(step.Cluster, step.Cancellation)
        );
}
