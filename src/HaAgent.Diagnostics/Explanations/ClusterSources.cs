using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using static HaAgent.Model.Findings.Quantities;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>Reads the source of each answer from the members' reports. Pure.</summary>
public static class ClusterSources
{
    private const string LookInLog = "Ask again. If this lasts, look for errors in the leader's log.";

    /// <summary>The member that publishes the metrics polls the others about once a minute.</summary>
    private static readonly TimeSpan MaxForecastAge = TimeSpan.FromSeconds(90);

    public static AnswerSources Read(ClusterSurvey survey)
    {
        var why = survey.GetCommands(NodeName.None).Why();
        if (survey.Cluster.IsUnlocked)
        {
            return AnswerSources.None(
                NotObserved.Failed("the cluster has no leader", "See what each member is waiting for.", why)
            );
        }

        var leader = survey.GetReport(survey.Cluster.LeaderName);
        if (leader.Error is not null)
        {
            const string Advice = "Check that its agent runs, and that this host can reach its REST API.";
            return AnswerSources.None(
                NotObserved.Failed($"the agent of the leader {leader.Name} does not respond", Advice)
            );
        }

        var writes = survey.Settings.Standby is null
            ? ReadWrites(leader)
            : NotObserved.NotConfigured(
                "this is a standby cluster, which is not meant to take writes",
                "Ask the cluster that it replicates from."
            );
        return new(writes, WithAsynchronousLoss(survey, ReadFailover(survey, why)), ReadRestore(leader));
    }

    /// <summary>In failsafe mode, a primary keeps running while the DCS cannot be read.</summary>
    public static AnswerSources ReadWithoutDcs(IReadOnlyCollection<MemberReport> reports)
    {
        var gap = NotObserved.Failed(
            "the DCS cannot be read, so the leader is unknown",
            reports.Any(report => report.Error is null)
                ? "Restore the DCS, or this host's connection to it."
                : "Ask the agents from a database host, with the configuration file of its agent."
        );
        return reports.Where(report => report.RunsPrimary).ToList() is [var primary]
            ? new(ReadWrites(primary), gap, ReadRestore(primary))
            : AnswerSources.None(gap);
    }

    private static SourceReading ReadWrites(MemberReport leader)
    {
        if (!leader.RunsPrimary)
        {
            return NotObserved.Failed($"the server of {leader.Name} has not responded as a primary", LookInLog);
        }

        var readings = leader.Readings;
        var connection = readings.ClientConnection
            ?? ReportMissing(leader, "connection to the applications' addresses");
        List<SourceReading> parts = [readings.WriteProbe ?? ReportMissing(leader, "write probe"), connection];
        var hasCredentials = readings.ClientLogin is not NotObserved { IsAlarm: false };
        if (hasCredentials)
        {
            parts.Add(readings.ClientLogin ?? ReportMissing(leader, "login at the applications' addresses"));
        }

        // A source that fails or is stale must not be hidden by one that is not configured.
        var gap = parts.Find(part => part is NotObserved { IsAlarm: true } or Observation { IsCurrent: false })
            ?? parts.Find(part => part is NotObserved);
        if (gap is not null)
        {
            return gap;
        }

        var observations = parts.Cast<Observation>().ToList();
        var age = observations.Max(part => part.AgeSeconds);
        var timeLeft = observations.Min(part => part.MaxAgeSeconds - part.AgeSeconds);
        var seen = $"{observations[0].Seen}, and {observations[^1].Seen}";
        return new Observation(hasCredentials ? seen : $"{seen}; no login was tried", age, age + timeLeft);
    }

    private static SourceReading ReadRestore(MemberReport leader) =>
        leader.Readings.RestoreTest ?? ReportMissing(leader, "check of the backups");

    private static SourceReading ReadFailover(ClusterSurvey survey, string why)
    {
        const string SeeConditions = "See each condition that the members fail.";
        var failover = FailoverForecast.Predict(survey);
        if (failover.Successors.IsEmpty)
        {
            return NotObserved.Failed("no member that has responded would be promoted", SeeConditions, why);
        }

        var neighbors = survey.Followers.Where(name => survey.ShareHost(name, survey.Cluster.LeaderName)).ToList();
        if (neighbors.Count > 0)
        {
            failover = failover with { Candidates = FailoverForecast.PredictElection(Without(survey, neighbors)) };
        }

        var successors = failover.Successors;
        if (successors.IsEmpty)
        {
            // A cluster on one host is a trial. Any other is meant to survive the loss of a host, and would not.
            return new NotObserved(
                $"a standby on the leader's host does not count ({string.Join(", ", neighbors)}), and no other would be promoted",
                "Run each member on its own host or Kubernetes node.",
                Command: null,
                IsAlarm: survey.Followers.Except(neighbors).Any()
            );
        }

        var names = string.Join(" or ", successors.Select(successor => successor.Name));
        if (FindQuorumGap(survey, failover.Quorum, names) is { } gap)
        {
            return gap;
        }

        var loss = ClusterExplainer.GetBytesAtRisk(survey, successors) switch
        {
            _ when survey.Settings.Standby is not null => "follow the remote primary",
            _ when failover.AreCommitsProtected => "lose no acknowledged commit",
            _ when LocalCommits.Describe(survey) is not null =>
                "could lose acknowledged commits, because of synchronous_commit",
            { } bytes => $"could lose acknowledged commits, being asynchronous and {FormatBytes(bytes)} behind",
            null => "could lose acknowledged commits, being asynchronous",
        };
        var age = survey.Reports.Max(report => report.Age);
        return Observation.Create($"{names} would take over and {loss}", age, MaxForecastAge);
    }

    /// <summary>Adds what an asynchronous failover can lose, even if its successor could not be predicted.</summary>
    private static SourceReading WithAsynchronousLoss(ClusterSurvey survey, SourceReading failover) =>
        failover is NotObserved gap && survey.Settings is { Sync.Mode: SyncMode.Off, Standby: null }
            ? gap with
            {
                Reason = $"{gap.Reason}; with asynchronous replication, a failover can lose acknowledged commits",
            }
            : failover;

    private static ClusterSurvey Without(ClusterSurvey survey, List<NodeName> lost) =>
        survey with
        {
            Reports = survey.Reports.RemoveAll(report => lost.Contains(report.Name)),
        };

    private static NotObserved? FindQuorumGap(ClusterSurvey survey, QuorumOutcome quorum, string successors)
    {
        var lists = survey.Reports.Select(report => report.Readings.DcsVoters).OfType<DcsVoter[]>().ToList();
        if (lists.Count == 0)
        {
            return ReportMissing(survey.GetReport(survey.Cluster.LeaderName), "check of the DCS");
        }

        // Kubernetes does not list its servers. One that is down has a finding, which is the alarm.
        return quorum == QuorumOutcome.Kept || lists.TrueForAll(voters => voters.Length == 0)
            ? null
            : NotObserved.NotConfigured(
                $"{successors} would take over, but whether the DCS would keep its quorum is not known",
                "Check that a majority of the DCS servers runs on other hosts than the leader's, and that the agents can query each."
            );
    }

    private static NotObserved ReportMissing(MemberReport leader, string subject) =>
        leader.IsPatroni
            ? NotObserved.NotConfigured($"the leader {leader.Name} runs Patroni", "Switch over to a HaAgent member.")
            : NotObserved.Failed($"{leader.Name} has no result of its {subject}", LookInLog);
}
