using HaAgent.Model.Operations;
using HaAgent.Operations.Execution;

namespace HaAgent.Operations.Steps;

/// <summary>Tries the new version on a temporary server. The leader also rehearses the schema there.</summary>
internal sealed class CheckUpgradeStep : StepType
{
    public override bool IsCheck => true;

    public override bool IsPerMember => true;

    public override NeededMembers Needs => NeededMembers.All;

    public override FailureEffect OnFailure => FailureEffect.RollBack;

    public override string Describe(string member) =>
        $"check the programs, settings, extensions, locales and disk space of {member}";

    internal override async Task<StepOutcome?> ExecuteAsync(StepContext step) =>
        await BackUpNewDataStep.AddForecastAsync(
            step,
            await step.Tools.Cutover.CheckAsync(step.Cluster, step.Cancellation)
        );
}
