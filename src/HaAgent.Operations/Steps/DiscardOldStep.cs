using HaAgent.Model.Operations;
using HaAgent.Operations.Execution;

namespace HaAgent.Operations.Steps;

/// <summary>Deletes the data that restores have kept, if a server runs on the data that has replaced it.</summary>
internal sealed class DiscardOldStep : StepType
{
    public override bool DiscardsData => true;

    public override string Describe(string member) => $"delete any data from before a restore on {member}";

    internal override async Task<StepOutcome?> ExecuteAsync(StepContext step) =>
        new()
        {
            Note = await step.Tools.DiscardKeptDataAsync()
                ? null
                : $"{step.Member.Status.Name} has no data from before a restore.",
        };
}
