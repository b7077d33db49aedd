using HaAgent.Model.Operations;
using HaAgent.Operations.Execution;

namespace HaAgent.Operations.Steps;

/// <summary>Checks that a backup or a restore test can begin.</summary>
internal sealed class CheckRepositoryStep : StepType
{
    public override bool IsCheck => true;

    public override string Describe(string member) => $"check the backup repository from {member}";

    internal override async Task<StepOutcome?> ExecuteAsync(StepContext step)
    {
        var (backups, isTest) = (step.Tools.Backups, step.Operation.Request.Kind == OperationKind.Verify);
        await (isTest ? backups.CheckRestoreTestAsync(step.Cancellation) : backups.CheckAsync(step.Cancellation));
        return new();
    }
}
