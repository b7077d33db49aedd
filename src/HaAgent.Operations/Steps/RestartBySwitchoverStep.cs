using HaAgent.Core.State.Requests;
using HaAgent.Model.Operations;
using HaAgent.Model.Values;

namespace HaAgent.Operations.Steps;

/// <summary>Applies the leader's pending changes by a switchover, which restarts its server.</summary>
internal sealed class RestartBySwitchoverStep : RestartStep
{
    public override bool InterruptsWrites => true;

    public override string Describe(string member) => $"switch over from {member}, which restarts as a replica";

    /// <summary>Returns whether the leader's changes call for a switchover, provided that a replica can lead.</summary>
    /// <remarks>If a limit was lowered, a promoted replica would keep the higher one.</remarks>
    public static bool IsWanted(OperationRequest request, PendingChanges? pendingOnLeader) =>
        !request.KeepLeader && pendingOnLeader is { Others.Length: > 0, LoweredLimits.Length: 0 };

    protected override bool IsForLeader => true;

    protected override OperatorRequest CreateRequest(OperationRequest rollout, NodeName leader) =>
        new OperatorRequest.Switchover(leader, NodeName.None, AllowSlotLoss: rollout.AllowSlotLoss);
}
