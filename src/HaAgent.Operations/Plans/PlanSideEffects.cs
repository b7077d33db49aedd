using HaAgent.Model.Cluster;
using HaAgent.Model.Diagnosis;
using HaAgent.Model.Operations;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Operations.Plans;

/// <summary>
/// Describes what a plan does to unlogged tables and to standbys outside of the cluster. The DCS shows neither, so the
/// caller asks the <see cref="MembersToAsk"/>. Pure.
/// </summary>
public sealed class PlanSideEffects(ClusterState cluster, ClusterOperation operation, HaSettings settings)
{
    private readonly OperationPlan _plan = OperationPlan.For(cluster, operation);

    /// <summary>A standby cluster may stream from any member, but only the leader has unlogged rows.</summary>
    public IEnumerable<Member> MembersToAsk =>
        from member in cluster.Members
        where member is { IsRunning: true, RunsHaAgent: true }
        where ReplacesData || (ChangesPrimary && member.Name == cluster.LeaderName)
        select member;

    private bool ReplacesData => operation is { IsCutover: true, IsCommitted: false };

    private bool ChangesPrimary =>
        settings.Standby is null
        && _plan.GetSteps().Any(step => step.Action is StepAction.Switchover or StepAction.StepDown);

    /// <summary>Returns the warnings as clauses, and the point of no return in view of them.</summary>
    /// <param name="replies">The response of each member that was asked; null if the request has failed.</param>
    public (List<string> Warnings, string PointOfNoReturn) Describe(
        IReadOnlyDictionary<NodeName, SwitchoverBlockers?> replies
    )
    {
        var unlogged = replies.GetValueOrDefault(cluster.LeaderName)?.UnloggedTables ?? UnloggedTables.NotReported;
        var tables = ChangesPrimary || ReplacesData ? unlogged.Describe() : null;
        List<string> warnings = tables is null ? [] : [DescribeLoss(tables)];
        if (ReplacesData)
        {
            warnings.AddRange(DescribeForeignStandbys(replies));
        }

        return ChangesPrimary && tables is not null
            ? (warnings, "The switchover, because the rows of unlogged tables cannot be recovered.")
            : (warnings, _plan.PointOfNoReturn);
    }

    private string DescribeLoss(string tables) =>
        operation.Request.Kind switch
        {
            OperationKind.Rollout =>
                $"the switchover empties {tables}; to keep the rows, restart the leader in place with haagentctl rollout --keep-leader",
            OperationKind.Restore => $"the restore empties {tables}",
            OperationKind.Upgrade => $"if the upgrade is rolled back, that can empty {tables}",
            _ => $"the switchover empties {tables}",
        };

    private IEnumerable<string> DescribeForeignStandbys(IReadOnlyDictionary<NodeName, SwitchoverBlockers?> replies)
    {
        // A standby cluster may use the same member names, so each replica accounts for only one connection.
        var foreign =
            from reply in replies.Values
            from standby in reply?.Standbys ?? []
            group standby.Address by standby.Name into addresses
            let name = new NodeName(addresses.Key)
            where addresses.Count() > 1 || name == cluster.LeaderName || cluster.FindMember(name) is null
            select $"{addresses.Key} at {string.Join(" or ", addresses.Distinct())}";
        if (foreign.ToList() is [_, ..] names)
        {
            var list = string.Join(", ", names);
            yield return $"these standby clusters or other WAL receivers must be initialized again: {list}";
        }

        var unasked = cluster
            .Members.Select(member => member.Name)
            .Where(name => replies.GetValueOrDefault(name)?.Standbys is null);
        if (unasked.ToList() is [_, ..] members)
        {
            yield return $"any standby cluster must be initialized again (not checked on {string.Join(", ", members)})";
        }
    }
}
