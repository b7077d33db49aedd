using HaAgent.Core.Node;
using HaAgent.Model.Operations;
using HaAgent.Operations.Execution;

namespace HaAgent.Operations.Steps;

/// <summary>Waits for the effects of a drain, which the lasting state has ordered.</summary>
internal sealed class LeaveServiceStep : StepType
{
    public override bool AllowsAgentRestart => true;

    public override string Describe(string member) =>
        $"take {member} out of elections, synchronous replication and the read port";

    internal override async Task<StepOutcome?> ExecuteAsync(StepContext step)
    {
        await step.WaitAsync("the leader keeps this member as a synchronous standby", status =>
            step.Member.IsLeader || status.Cluster?.Sync.Lists(status.Name) == false
        );
        await step.Member.DrainReadsAsync(step.Operation.Request.DrainSeconds, step.Cancellation);
        return step.Member.IsLeader ? null : new();
    }
}
