using HaAgent.Model.Operations;
using HaAgent.Operations.Execution;

namespace HaAgent.Operations.Steps;

/// <summary>Lets the operator read the restored data. Its server outlives the agent.</summary>
internal sealed class InspectStep : StepType
{
    public override NeededMembers Needs => NeededMembers.Executor;

    public override bool AwaitsOperator => true;

    public override bool AllowsAgentRestart => true;

    public override string Describe(string member) => $"wait while the operator inspects the restored data on {member}";

    // Only the operator ends this step, so a record that asks an agent to execute it is planned again.
    internal override Task<StepOutcome?> ExecuteAsync(StepContext step) => Task.FromResult<StepOutcome?>(null);
}
