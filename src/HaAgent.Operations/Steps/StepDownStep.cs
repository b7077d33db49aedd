using HaAgent.Core.State.Requests;
using HaAgent.Model.Operations;
using HaAgent.Model.Values;
using HaAgent.Operations.Execution;

namespace HaAgent.Operations.Steps;

/// <summary>Moves the leader role away from a member that is to be drained.</summary>
internal sealed class StepDownStep : StepType
{
    public override bool InterruptsWrites => true;

    public override string Describe(string member) => $"switch over from {member}, which restarts as a replica";

    internal override async Task<StepOutcome?> ExecuteAsync(StepContext step)
    {
        var self = step.Member.Status.Name;
        var request = new OperatorRequest.Switchover(
            self,
            NodeName.None,
            AllowSlotLoss: step.Operation.Request.AllowSlotLoss
        );
        return await step.RequestAsync(request, self) ? new() : null;
    }
}
