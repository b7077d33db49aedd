using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Dcs.Contracts;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Operations;

/// <summary>Whether the DCS keeps its quorum when the host of a drained member is stopped.</summary>
/// <param name="Problem">A clause for the operator; null if there is nothing to report.</param>
internal sealed record DrainQuorum(QuorumOutcome Outcome, string? Problem)
{
    public static async Task<DrainQuorum> CheckAsync(CtlContext context, ClusterState cluster, NodeName member)
    {
        var dcs = context.Dcs.SurveyAsync();
        var survey = await MemberSurvey.CollectAsync(context, cluster);
        return Judge(survey, (await dcs).Servers, member);
    }

    /// <param name="servers">A fresh reading. It replaces those of the members, which can be a minute old.</param>
    internal static DrainQuorum Judge(ClusterSurvey survey, IReadOnlyList<DcsServerState> servers, NodeName member)
    {
        var reports = survey.Reports.Select(report =>
            report with
            {
                Readings = report.Readings with { DcsVoters = report.Readings.DcsVoters?.Select(Refresh).ToArray() },
            }
        );
        survey = survey with { Reports = [.. reports] };
        var outcome = QuorumForecast.Without(survey, member);
        if (outcome == QuorumOutcome.Lost)
        {
            var down = servers.Where(server => server.IsHealthy == false).Select(server => server.Address).ToList();
            var cause = down.Count > 0 ? $" (down: {string.Join(", ", down)})" : "";
            return new(outcome, $"the DCS would lose its quorum with the host of {member}{cause}");
        }

        // If the DCS uses another network than PostgreSQL, only the member itself can find a server on its host.
        if (outcome == QuorumOutcome.Unknown || survey.GetReport(member).Readings.DcsVoters is null)
        {
            return new(
                QuorumOutcome.Unknown,
                $"not checked: whether the DCS keeps its quorum without the host of {member}, because the hosts or the health of its servers are unknown"
            );
        }

        var drained = survey.Cluster.Operations.State.Drained.Select(name => new NodeName(name)).ToList();
        return QuorumForecast.Without(survey, [member, .. drained]) == QuorumOutcome.Lost
            ? new(outcome, "the DCS would lose its quorum if the hosts of all drained members were stopped together")
            : new(outcome, Problem: null);

        DcsVoter Refresh(DcsVoter voter) =>
            voter with
            {
                IsHealthy = servers.FirstOrDefault(server => server.Address == voter.Address)?.IsHealthy
                    ?? voter.IsHealthy,
            };
    }
}
