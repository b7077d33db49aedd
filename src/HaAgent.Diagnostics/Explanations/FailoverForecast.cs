using System.Collections.Immutable;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>
/// What would happen if the leader's host failed now. <c>why</c>, <c>doctor</c>, the web page and the dry runs all
/// show this forecast.
/// </summary>
internal sealed record FailoverForecast(ImmutableArray<CandidateForecast> Candidates, QuorumOutcome Quorum)
{
    /// <summary>The clause that explains <see cref="QuorumOutcome.Lost"/>.</summary>
    public const string QuorumLoss = "the DCS would lose its quorum with the leader's host";

    /// <summary>The members of which one would be promoted.</summary>
    public ImmutableArray<CandidateForecast> Successors =>
        Candidates.RemoveAll(candidate => candidate.Verdict != MemberVerdict.Successor);

    /// <summary>Whether there is a successor, and each has every acknowledged commit.</summary>
    public bool AreCommitsProtected => !Successors.IsEmpty && Successors.All(successor => successor.HasAllCommits);

    /// <summary>Whether a member that has not responded could be promoted.</summary>
    public bool MayHaveUnknownSuccessor =>
        Quorum != QuorumOutcome.Lost && Candidates.Any(candidate => candidate.Verdict == MemberVerdict.Unknown);

    /// <summary>Predicts the failover after the loss of the leader's host, or the one that is in progress.</summary>
    public static FailoverForecast Predict(ClusterSurvey survey)
    {
        // If the leader has failed already, the snapshot proves that the DCS has kept its quorum.
        var leader = survey.Cluster.LeaderName;
        var hasFailed = leader.IsNone || survey.GetReport(leader).Error is not null;
        var quorum = hasFailed ? QuorumOutcome.Kept : QuorumForecast.Without(survey, leader);
        var candidates = PredictElection(survey);
        return new(quorum == QuorumOutcome.Lost ? [.. candidates.Select(WithoutQuorum)] : candidates, quorum);
    }

    /// <summary>Predicts the election after the leader's lease has expired, in a DCS that has a quorum.</summary>
    public static ImmutableArray<CandidateForecast> PredictElection(ClusterSurvey survey)
    {
        // A standby that was polled later than the leader may report WAL that did not exist at the time of the loss.
        var end = survey.LeaderPosition;
        var reports = survey.Reports.Select(report =>
            end.IsKnown && report.Answer is { InRecovery: true, IsStreaming: true } answer
                ? report with
                {
                    Response = answer with
                    {
                        Position = Lsn.Min(answer.Position, end),
                        Replayed = Lsn.Min(answer.Replayed, end),
                    },
                }
                : report
        );
        return ElectionForecast.Predict(
            survey with
            {
                Reports = [.. reports],
            },
            ElectionForecast.WithLeaderLost(survey.Cluster)
        );
    }

    /// <summary>Returns why there is no successor; null if there is no other member.</summary>
    public string? DescribeObstacles()
    {
        if (Candidates.IsEmpty)
        {
            return null;
        }

        var conditions =
            from candidate in Candidates
            let first = candidate.FailedConditions[0]
            select $"{candidate.Name}: {first.Condition}: {first.Actual}";
        return Quorum == QuorumOutcome.Lost ? QuorumLoss : string.Join("; ", conditions);
    }

    private static CandidateForecast WithoutQuorum(CandidateForecast candidate) =>
        candidate with
        {
            Verdict = candidate.Verdict == MemberVerdict.Unknown ? MemberVerdict.Unknown : MemberVerdict.Ineligible,
            FailedConditions = candidate.FailedConditions.Add(ConditionText.QuorumLost),
        };
}
