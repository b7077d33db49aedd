using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Operations.Plans;

/// <summary>Ends the retention of WAL for a member that will not return.</summary>
internal sealed class ForgetPlan(ClusterState cluster, ClusterOperation operation) : OperationPlan(cluster, operation)
{
    public override string PointOfNoReturn => "The release of the slot. Afterward, the member may need a base backup.";

    private NodeName Name => new(Operation.Request.Member ?? "");

    private bool IsRetained => Cluster.Status.RetainSlots.Contains(Name.ToSlotName());

    private bool IsRecorded =>
        IsRetained
        || Cluster.Operations.State.IsDrained(Name)
        || Cluster.Operations.State.OldDataOn.Contains(Name.Value);

    public override IEnumerable<OperationStep> GetSteps() => IsRetained ? [new(StepAction.ReleaseSlot, Leader)] : [];

    public override LastingState UpdateState(LastingState state) =>
        IsRetained
            ? state
            : state with
            {
                Drained = [.. state.Drained.Except([Name.Value])],
                OldDataOn = [.. state.OldDataOn.Except([Name.Value])],
            };

    // Different names can map to the same slot, which a listed member still needs.
    protected override string? FindOwnObstacle() =>
        Cluster.Members.FirstOrDefault(member => member.Name.ToSlotName() == Name.ToSlotName()) is { } listed
            ? $"{listed.Name} is still listed; stop its agent, and wait until haagentctl list omits it"
            : FindAbsentLeader() ?? FindPause();

    public override IEnumerable<string> FindWarnings(HaSettings settings) =>
        IsRecorded ? [] : [$"no WAL is retained for \"{Name}\", so only its address can be forgotten"];

    public override string? FindUnknownMember(IEnumerable<KnownMember> remembered) =>
        IsRecorded || remembered.Any(member => member.Name == Name)
            ? null
            : $"the cluster has no member \"{Name}\", or has already forgotten it";
}
