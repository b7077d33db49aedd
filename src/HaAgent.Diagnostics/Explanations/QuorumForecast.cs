using HaAgent.Model.Findings;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>What becomes of the quorum of the DCS, from the best to the worst.</summary>
public enum QuorumOutcome
{
    Kept,
    Unknown,
    Lost,
}

/// <summary>Predicts the quorum of the DCS from the servers that the members report.</summary>
public static class QuorumForecast
{
    /// <summary>Predicts the quorum after the loss of the hosts of members.</summary>
    public static QuorumOutcome Without(ClusterSurvey survey, params NodeName[] lost)
    {
        var lists = survey
            .Reports.Select(report => report.Readings.DcsVoters ?? [])
            .Where(voters => voters.Length > 0)
            .ToList();
        var readings = lists.SelectMany(voters => voters).ToLookup(voter => voter.Address, voter => voter.IsHealthy);

        // The lists cannot be merged, because the members may know one server by different addresses.
        return lists
            .Select(voters => Count([.. voters.Select(Reconcile)], lost))
            .DefaultIfEmpty(QuorumOutcome.Unknown)
            .Max();

        DcsVoter Reconcile(DcsVoter voter) =>
            voter with
            {
                IsHealthy = JudgeHealth(survey, voter, readings[voter.Address]),
            };
    }

    /// <summary>
    /// Returns null if no member knows the health of the server, if the members disagree, or if it was healthy but its
    /// host is now unreachable.
    /// </summary>
    private static bool? JudgeHealth(ClusterSurvey survey, DcsVoter voter, IEnumerable<bool?> readings)
    {
        if (readings.OfType<bool>().Distinct().ToList() is not [var isHealthy])
        {
            return null;
        }

        // The server's host may have failed since the members last checked it.
        var isHostInDoubt = FindUnreachableMembers(survey).Any(name => SharesHost(voter, name));
        return isHealthy && isHostInDoubt ? null : isHealthy;
    }

    /// <remarks>A takeover removes the key of the lost member, which is then not asked for a report.</remarks>
    private static IEnumerable<NodeName> FindUnreachableMembers(ClusterSurvey survey) =>
        survey
            .Reports.Where(report => report.Error is not null)
            .Select(report => report.Name)
            .Concat(
                from finding in survey.Reports.SelectMany(report => report.Findings ?? [])
                where finding.Kind == FindingCatalog.HostDown && finding.IsFault
                select new NodeName(finding.Member ?? "")
            );

    private static QuorumOutcome Count(List<DcsVoter> voters, NodeName[] lost)
    {
        var majority = (voters.Count / 2) + 1;
        var remaining = voters.FindAll(voter => !Array.Exists(lost, member => SharesHost(voter, member)));

        // A server of unknown health may still vote, so only those that are known to be down prove a loss.
        var downCount = remaining.Count(voter => voter.IsHealthy == false);
        if (remaining.Count - downCount < majority)
        {
            return QuorumOutcome.Lost;
        }

        // Each lost host may run one of the servers whose host is unknown.
        var healthy = remaining.FindAll(voter => voter.IsHealthy == true);
        var atRisk = Math.Min(healthy.Count(voter => voter.Members is null), lost.Length);
        return healthy.Count - atRisk >= majority ? QuorumOutcome.Kept : QuorumOutcome.Unknown;
    }

    private static bool SharesHost(DcsVoter voter, NodeName member) => voter.Members?.Contains(member.Value) == true;
}
