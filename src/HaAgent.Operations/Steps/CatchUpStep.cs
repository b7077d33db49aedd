using HaAgent.Model.Operations;
using HaAgent.Operations.Execution;

namespace HaAgent.Operations.Steps;

/// <summary>Keeps a drained member from serving reads until its data is current.</summary>
internal sealed class CatchUpStep : StepType
{
    public override NeededMembers Needs => NeededMembers.Executor;

    public override bool AllowsAgentRestart => true;

    public override string Describe(string member) => $"wait for {member} to catch up";

    internal override async Task<StepOutcome?> ExecuteAsync(StepContext step)
    {
        await step.CatchUpAsync();
        return new();
    }
}
