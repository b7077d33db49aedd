using HaAgent.Core.State.Requests;
using HaAgent.Model.Operations;
using HaAgent.Model.Values;

namespace HaAgent.Operations.Steps;

/// <summary>Restarts a replica in a rollout.</summary>
internal sealed class RestartReplicaStep : RestartStep
{
    public override string Describe(string member) =>
        $"take {member} off the read port, restart it, and wait for it to catch up";

    protected override bool IsForLeader => false;

    // The filter protects a replica that has just been promoted.
    protected override OperatorRequest CreateRequest(OperationRequest rollout, NodeName leader) =>
        new OperatorRequest.Restart(new() { Role = PostgresRole.Replica }, Timeout: null);
}
