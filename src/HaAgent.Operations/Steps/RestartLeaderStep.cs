using HaAgent.Core.State.Requests;
using HaAgent.Model.Operations;
using HaAgent.Model.Values;

namespace HaAgent.Operations.Steps;

/// <summary>Restarts the leader in a rollout that must not move the leader role.</summary>
internal sealed class RestartLeaderStep : RestartStep
{
    public override bool InterruptsWrites => true;

    public override string Describe(string member) => $"restart the leader {member}";

    protected override bool IsForLeader => true;

    protected override OperatorRequest CreateRequest(OperationRequest rollout, NodeName leader) =>
        new OperatorRequest.Restart(Filter: default, Timeout: null);
}
