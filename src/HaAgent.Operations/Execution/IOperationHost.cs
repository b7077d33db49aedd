using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Runtime.Ports;

namespace HaAgent.Operations.Execution;

/// <summary>What operations need from the agent's process, apart from its HA loop.</summary>
public interface IOperationHost
{
    IPeers Peers { get; }

    IStepTools OpenTools(ClusterOperation operation);

    /// <summary>Returns whether this member may discard data for the operation as it is now.</summary>
    bool IsApproved(ClusterOperation operation);

    /// <summary>Returns whether a client has approved the restore or upgrade through this member's REST API.</summary>
    bool IsApprovedDirectly(ClusterOperation operation);

    /// <summary>Withdraws the approval, so that a forged record cannot repeat the work.</summary>
    void RevokeApproval(OperationSlot slot);

    /// <summary>Checks for the known faults that would keep PostgreSQL from starting again.</summary>
    /// <exception cref="StepFailedException">There is one.</exception>
    Task CheckStartAsync();

    /// <summary>Removes what the ended operations of a slot have left on this member.</summary>
    /// <param name="records">The result of a linearizable read.</param>
    /// <returns>False if something cannot be removed yet.</returns>
    Task<bool> CleanUpAsync(OperationSlot slot, OperationRecords records);
}
