using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Model.Settings;

namespace HaAgent.Operations.Plans;

/// <summary>Creates new data on one member, and moves the cluster to it. See docs/adr/0069-cutover.md.</summary>
internal abstract class CutoverPlan(ClusterState cluster, ClusterOperation operation)
    : OperationPlan(cluster, operation)
{
    public override TimeSpan ObstacleTimeout =>
        Operation switch
        {
            // Only the new primary knows whether it has accepted writes.
            { IsCommitted: true } when Cluster.IsUnlocked => TimeSpan.MaxValue,
            { IsCommitted: false } when Operation.HasFinished(StepAction.StopCluster) => TimeSpan.Zero,
            _ => base.ObstacleTimeout,
        };

    /// <summary>The member that creates the new data.</summary>
    protected string NewPrimary => Operation.Request.Member ?? "";

    /// <summary>The other members that are up. Those that commits can wait for come first.</summary>
    protected IEnumerable<string> Followers =>
        from member in Cluster.Members
        where member.Name.Value != NewPrimary && Operation.Members.Contains(member.Name.Value)
        let tags = member.Tags
        orderby tags.NoStream, !tags.ReplicateFrom.IsNone, !tags.AllowsSync, tags.NoFailover
        select member.Name.Value;

    /// <summary>
    /// The member for the work that follows the cutover. A failover may have replaced the new primary.
    /// </summary>
    protected string FinalLeader =>
        Operation.HasFinished(StepAction.StartPrimary) && !Cluster.IsUnlocked ? Leader : NewPrimary;

    public sealed override IEnumerable<OperationStep> GetSteps() =>
        (Operation.Failure is null ? GetAllSteps().Concat(GetFinalSteps()) : GetRollbackSteps()).Where(step =>
            !IsFinished(step)
        );

    public override string? FindObstacle()
    {
        if (GetSteps().FirstOrDefault() is not { } next)
        {
            return null;
        }

        if (Operation.Failure is null && !Operation.HasFinished(StepAction.StopCluster))
        {
            return FindPause()
                ?? FindPatroni()
                ?? DescribeDown(Operation.Members.Append(NewPrimary).FirstOrDefault(name => !IsUp(name)))
                ?? FindObstacleToStop();
        }

        var needsLeader = Operation.Failure is null && Operation.HasFinished(StepAction.StartPrimary);
        return DescribeDown(IsUp(next.Member) ? null : next.Member) ?? (needsLeader ? base.FindObstacle() : null);
    }

    /// <summary>Returns the steps up to the backup, including those that have finished.</summary>
    protected abstract IEnumerable<OperationStep> GetAllSteps();

    protected virtual string? FindObstacleToStop() => null;

    protected override string? FindOwnRefusal(HaSettings settings) =>
        Cluster.FindMember(new(NewPrimary)) switch
        {
            _ when settings.Standby is not null => StandbyRefusal,
            _ when !Cluster.HasValidInitialize =>
                "the cluster is not initialized; bootstrap it from the backup instead",
            { Tags.NoFailover: true } => $"{NewPrimary} may not become the leader; see haagentctl why",
            _ => Cluster.IsUnlocked ? null : FindMissingMember(settings),
        };

    protected bool IsUp(string member) => Cluster.FindMember(new(member)) is not null;

    /// <summary>A member that has gone down during the operation delays nothing else.</summary>
    private IEnumerable<OperationStep> GetFinalSteps()
    {
        var rebuilds = Operation
            .Members.Where(name => name != NewPrimary && !IsUp(name))
            .Select(name => new OperationStep(StepAction.Rebuild, name));
        return Operation.Finished.Any(finished => finished.Outcome.CanBackUp)
            ? rebuilds.Prepend(new(StepAction.Backup, FinalLeader))
            : rebuilds;
    }

    private IEnumerable<OperationStep> GetRollbackSteps()
    {
        // A member that is down reverts its data when it returns. After the commit, it must first confirm that it has
        // accepted no writes, unless the operator accepts their loss.
        if (IsUp(NewPrimary) || Operation is { IsCommitted: true, IsAborted: false })
        {
            yield return new(StepAction.Revert, NewPrimary);
        }

        // The commit may have been interrupted after some of its writes.
        if (Operation.HasFinished(StepAction.RunPgUpgrade) || Operation.HasFinished(StepAction.EndRecovery))
        {
            yield return new(StepAction.RestoreKeys, Operation.Members.FirstOrDefault(IsUp, NewPrimary));
        }
    }

    private bool IsFinished(OperationStep step) =>
        step.Action
            is StepAction.CheckUpgrade
                or StepAction.PrepareUpgrade
                or StepAction.LinkReplica
                or StepAction.Rebuild
            ? Operation.GetOutcome(step) is not null
            : Operation.HasFinished(step.Action);
}
