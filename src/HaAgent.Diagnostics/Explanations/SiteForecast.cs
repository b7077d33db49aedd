using System.Collections.Immutable;
using HaAgent.Core.State.Sync;
using HaAgent.Model.Findings;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>What would happen if all hosts of a site failed now. See docs/operate/sites.md.</summary>
/// <param name="Outcome">Clauses on the leader, the acknowledged commits and the DCS.</param>
/// <param name="IsTolerated">Whether writes would continue without an operator, as far as is known.</param>
public sealed record SiteForecast(string Name, ImmutableArray<string> Members, string Outcome, bool IsTolerated)
{
    /// <summary>Returns a forecast for each site; none unless there is a leader and a member has a site.</summary>
    internal static ImmutableArray<SiteForecast> Predict(ClusterSurvey survey)
    {
        var sites = survey.Cluster.Members.Select(member => member.Site).OfType<string>().ToList();
        return sites is [] || survey.Cluster.LeaderMember is null
            ? []
            : [.. sites.Distinct().Order(StringComparer.Ordinal).Select(site => Predict(survey, site))];
    }

    /// <remarks>A cluster whose members share one site is not meant to survive its loss.</remarks>
    internal static IEnumerable<Finding> Find(ClusterSurvey survey) =>
        from site in Predict(survey)
        where site.Members.Length < survey.Cluster.Members.Length
        let cause = $"if site {site.Name} is lost, {site.Outcome}"
        select site.IsTolerated
            ? FindingCatalog.SiteLoss.Ok(cause)
            : FindingCatalog.SiteLoss.Warning(
                cause,
                "The other sites need a majority of the DCS servers and a candidate. In strict mode, the candidate also needs a synchronous standby.",
                survey.GetCommands(NodeName.None).Why()
            );

    private static SiteForecast Predict(ClusterSurvey survey, string site)
    {
        var lost = survey.Cluster.Members.RemoveAll(member => member.Site != site);
        ImmutableArray<string> names = [.. lost.Select(member => member.Name.Value)];
        if (QuorumForecast.Without(survey, [.. lost.Select(member => member.Name)]) == QuorumOutcome.Lost)
        {
            return new(site, names, "the DCS loses its quorum, so no member can lead", IsTolerated: false);
        }

        var (outcome, isTolerated) =
            survey.Cluster.LeaderMember?.Site == site
                ? PredictElection(survey, site)
                : PredictSurvivingLeader(survey, site);

        // The site may also have DCS servers on hosts without a member.
        var sentence = isTolerated ? $"{outcome}, provided that the DCS keeps its quorum" : outcome;
        return new(site, names, sentence, isTolerated);
    }

    private static (string, bool) PredictSurvivingLeader(ClusterSurvey survey, string site)
    {
        var (leader, sync) = (survey.Cluster.LeaderMember!, survey.Settings.Sync);
        if (!sync.IsOn || HasStandby(survey, leader.Name, site))
        {
            return ($"{leader.Name} stays the leader and loses no commit", true);
        }

        return sync.IsStrict
            ? ($"commits on {leader.Name} block for lack of a synchronous standby", false)
            : ($"{leader.Name} stays the leader, but commits asynchronously", true);
    }

    private static bool HasStandby(ClusterSurvey survey, NodeName primary, string lostSite) =>
        survey
            .Cluster.Members.Where(member => member.Name != primary && member.Site != lostSite)
            .Where(SyncCandidates.MayBeSynchronous)
            .Any(member => survey.Settings.Sync.AllowsSite(survey.Cluster.FindMember(primary)?.Site, member.Site));

    private static (string, bool) PredictElection(ClusterSurvey survey, string site)
    {
        var cluster = survey.Cluster;
        var others = cluster.Members.RemoveAll(member => member.Site == site && member.Name != cluster.LeaderName);
        var forecast = FailoverForecast.Predict(survey with { Cluster = cluster with { Members = others } });
        var successors = forecast.Successors;
        var isProtected = survey.Settings.Standby is not null || forecast.AreCommitsProtected;
        var loss = isProtected ? "no acknowledged commit is lost" : "acknowledged commits can be lost";
        var blocks =
            survey.Settings.Sync is { IsOn: true, IsStrict: true }
            && successors.Any(successor => !HasStandby(survey, successor.Name, site));
        var action = blocks ? "takes over but its commits block for lack of a synchronous standby" : "takes over";
        return !successors.IsEmpty
            ? ($"{string.Join(" or ", successors.Select(successor => successor.Name))} {action}, {loss}", !blocks)
            : ($"{loss}, and no member is promoted", false);
    }
}
