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
        var tools = step.Tools;
        var isTest = step.Operation.Request.Kind == OperationKind.Verify;
        await (isTest ? tools.CheckRestoreTestAsync(step.Cancellation) : tools.Backups.CheckAsync(step.Cancellation));
        return new();
    }
}
