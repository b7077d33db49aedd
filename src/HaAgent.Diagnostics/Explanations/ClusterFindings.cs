using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>Combines the members' own findings with those that only the whole cluster shows. Pure.</summary>
public static class ClusterFindings
{
    /// <summary>Returns the answers to the three questions and the findings, with advice for the platform.</summary>
    public static Assessment Assess(ClusterSurvey survey) =>
        Assessment.Create(
            survey.Settings.Platform.Adapt(ClusterSources.Read(survey), survey.Scope),
            Find(survey).Select(finding => survey.Settings.Platform.Adapt(finding, survey.Scope)),
            survey.Settings.SilencedFindings
        );

    /// <summary>Returns all findings, including those that the settings silence.</summary>
    public static IEnumerable<Finding> Find(ClusterSurvey survey)
    {
        var isNoneReachable = survey.Reports.Length > 1 && survey.Reports.All(report => report.Error is not null);
        if (isNoneReachable && !survey.Cluster.IsUnlocked)
        {
            var finding = FindingCatalog.MemberUnreachable.Unknown(
                "no agent can be reached from here, although their keys are in the DCS",
                survey.Reports[0].Error?.TrimEnd('.'),
                "Check the network and the TLS settings of this host, and the certificates of the REST API.",
                command: null
            );
            return CheckDcsRecords(survey).Prepend(finding);
        }

        var failover = FailoverForecast.Predict(survey);
        IEnumerable<Finding> findings =
        [
            .. survey.Names.SelectMany(name => MemberFindings.Find(survey, name)),
            .. CheckDcsRecords(survey),
            .. CheckLeader(survey),
            .. CheckNames(survey),
            .. FailoverFindings.Find(survey, failover),
            .. LocalCommits.Find(survey),
            .. EarlyTakeoverForecast.Find(survey),
            .. SlotFindings.Find(survey),
            .. MaintenanceFindings.Find(survey),
        ];
        return findings
            .Where(finding => !IsRefuted(finding, survey.Reports) && !IsReportedBetter(finding, survey))
            .Select(finding =>
                IsPartOfCreation(finding, survey) ? finding with { Severity = Severity.Unknown } : finding
            );
    }

    /// <inheritdoc cref="ClusterExplainer.ExplainWithoutDcs"/>
    public static IEnumerable<Finding> FindWithoutDcs(string scope, string error, IReadOnlyList<MemberReport> reports)
    {
        var isOnlyFromHere =
            reports.Count > 0
            && reports.All(report =>
                report.Findings?.All(finding => finding.Kind != FindingCatalog.DcsUnreachable) == true
            );
        var primaries = reports.Where(report => report.RunsPrimary).ToList();
        return
        [
            .. CheckPrimariesWithoutDcs(reports, primaries),
            FindingCatalog.DcsUnreachable.Create(
                isOnlyFromHere ? Severity.Unknown : Severity.Critical,
                isOnlyFromHere
                    ? "the DCS cannot be read from here, but no member reports that"
                    : "the DCS cannot be read",
                error.TrimEnd('.'),
                "Check that the DCS runs, and check the network and the DCS settings.",
                command: null
            ),
            .. CheckPauseWithoutDcs(reports),
            .. reports
                .SelectMany(report => MemberFindings.FindInReport(scope, report, isLeader: primaries.Contains(report)))
                .Where(finding => !IsRefuted(finding, reports)),
        ];
    }

    private static IEnumerable<Finding> CheckPauseWithoutDcs(IReadOnlyList<MemberReport> reports)
    {
        if (ClusterExplainer.IsPaused(reports))
        {
            yield return FindingCatalog.Paused.Warning(
                "the cluster was paused when the DCS was last read, so it does not fail over",
                "Restore the DCS, and resume the cluster after the maintenance.",
                command: null
            );
        }
    }

    private static IEnumerable<Finding> CheckPrimariesWithoutDcs(
        IReadOnlyList<MemberReport> reports,
        List<MemberReport> primaries
    )
    {
        if (primaries.Count == 1)
        {
            yield break;
        }

        if (primaries.Count > 1)
        {
            yield return FindingCatalog.PrimaryWithoutLock.Critical(
                "several members run as primary",
                string.Join(", ", primaries.Select(report => report.Name)),
                "Stop the writes on all but the last leader, and save their data.",
                command: null
            );
        }
        else if (ClusterExplainer.ShowsNoPrimary(reports))
        {
            yield return FindingCatalog.NoPrimary.Critical(
                "no member runs as primary",
                "Restore the DCS. The members then elect a leader.",
                command: null
            );
        }
        else
        {
            yield return FindingCatalog.NoPrimary.Unknown(
                reports.Count > 0 ? "no member that responds runs as primary" : "no primary is known",
                reports.Count > 0
                    ? "Check the other members on their hosts, and restore the DCS."
                    : "Ask the agents from a database host, with the configuration file of its agent.",
                command: null
            );
        }
    }

    /// <summary>Judges the reports of members that have no key, while another member holds the leader lock.</summary>
    public static IEnumerable<Finding> FindAbsentPrimaries(string scope, IEnumerable<MemberReport> reports) =>
        from report in reports
        where report.RunsPrimary
        where report.BelongsTo(scope)
        let finding = FindingCatalog.PrimaryWithoutLock.Critical(
            "the member runs as a second primary",
            "it has no key in this DCS, so it may be using another one",
            "Stop the writes on one of the primaries, and save its data. Then compare the members' DCS settings.",
            command: null
        )
        select finding.About(report.Name.Value);

    /// <summary>A host is not down if its agent has responded. It is then only cut off from another member.</summary>
    private static bool IsRefuted(Finding finding, IEnumerable<MemberReport> reports) =>
        finding.Kind == FindingCatalog.HostDown
        && reports.Any(report => report.Name.Value == finding.Member && report.Error is null);

    /// <summary>A member that reports a finding itself knows the cause, which its status does not show.</summary>
    private static bool IsReportedBetter(Finding finding, ClusterSurvey survey)
    {
        var reported = survey.GetReport(new(finding.Member ?? "")).Findings ?? [];
        return !reported.Contains(finding) && reported.Any(own => own.Key == finding.Key && own.IsFault);
    }

    /// <summary>
    /// Returns whether a fault only means that the cluster or a replica is still being created. If the creation fails,
    /// the member reports that.
    /// </summary>
    private static bool IsPartOfCreation(Finding finding, ClusterSurvey survey)
    {
        if (!finding.IsFault)
        {
            return false;
        }

        var kind = finding.Kind;
        if (kind == FindingCatalog.NoPrimary || kind == FindingCatalog.PrimaryWithoutLock)
        {
            return survey.IsBootstrapping;
        }

        if (kind == FindingCatalog.ServerDown || kind == FindingCatalog.NotCandidate)
        {
            return survey.IsBootstrapping || IsBeingCreated(new(finding.Member ?? ""));
        }

        var hasNeverPromoted = survey.Cluster.History is null or [];
        var areAllReplicasNew = survey.Followers.Any() && survey.Followers.All(IsBeingCreated);
        return kind == FindingCatalog.NoFailoverCandidate && hasNeverPromoted && areAllReplicasNew;

        bool IsBeingCreated(NodeName name) => survey.GetReport(name).State == "creating replica";
    }

    private static IEnumerable<Finding> CheckDcsRecords(ClusterSurvey survey)
    {
        var commands = survey.GetCommands(NodeName.None);

        // A member reports the keys that are too new for its own version.
        foreach (var record in survey.Cluster.Unreadable.Where(record => record.Newer is null))
        {
            yield return FindingCatalog.DcsRecordUnreadable.Warning(
                $"the DCS record {record.Key} is unreadable",
                record.Problem,
                "Find out what has written the record, and stop it. The members replace most records by themselves.",
                record.Record switch
                {
                    DcsRecord.Failover => commands.FlushSwitchover(),
                    DcsRecord.Operation or DcsRecord.LastingState => commands.AbortOperation(),
                    DcsRecord.Backup => commands.AbortBackup(),
                    _ => null,
                }
            );
        }

        foreach (var slot in survey.Cluster.RecreatedSlots.Slots)
        {
            yield return FindingCatalog.SlotRecreated.Critical(
                $"the logical slot {slot.Name} had to be recreated, so its consumer may have missed changes",
                $"on {slot.Member} at {slot.At}",
                "Resynchronize the consumer, and then acknowledge the loss.",
                commands.AcknowledgeSlot(slot.Name)
            );
        }

        foreach (var name in survey.FindMissingMembers())
        {
            var finding = FindingCatalog.MemberMissing.Warning(
                "the agent is stopped, hangs, or cannot reach the DCS",
                "its member key is gone",
                "Check the agent on its host, and start it if it is stopped. If the member was removed, run haagentctl forget.",
                AdviceCommands.ShowAgentStatus()
            );
            yield return finding.About(name);
        }
    }

    private static IEnumerable<Finding> CheckNames(ClusterSurvey survey) =>
        from member in survey.Cluster.Members
        where survey.Settings is { Sync.IsOn: true, Standby: null } && member.Tags.AllowsSync
        where !member.Name.IsValidApplicationName
        let finding = FindingCatalog.NoSyncStandby.Warning(
            $"the member cannot be a synchronous standby, because {NodeName.ApplicationNameLimit}",
            "Stop its agent while it is a replica, change the setting name, and start the agent again. Then run \"haagentctl forget\" with the old name.",
            command: null
        )
        select finding.About(member.Name.Value);

    private static IEnumerable<Finding> CheckLeader(ClusterSurvey survey)
    {
        var leader = survey.Cluster.LeaderName;
        if (survey.IsBootstrapping)
        {
            return [Report("the bootstrap of the cluster has not finished")];
        }

        if (leader.IsNone)
        {
            return [Report("no member holds the leader lock")];
        }

        if (survey.Cluster.LeaderMember is null)
        {
            return [Report($"the leader key names {leader}, which is not a member")];
        }

        return survey.GetReport(leader) switch
        {
            // The server can outlive its agent, so only the replicas can show that it is gone.
            { Error: not null } => HaveReplicasLostLeader(survey)
                ? [Report($"the server of the leader {leader} cannot be reached")]
                : [],
            { State: not "running" } => [Report($"the leader {leader} runs no primary")],
            { Role: "standby_leader" } => [],
            { Answer.InRecovery: true } => [Report($"{leader} holds the leader lock, but runs a standby")],
            _ => [],
        };

        Finding Report(string cause) =>
            FindingCatalog.NoPrimary.Critical(
                cause,
                "See what each member is waiting for.",
                survey.GetCommands(NodeName.None).Why()
            );
    }

    private static bool HaveReplicasLostLeader(ClusterSurvey survey)
    {
        var replicas = survey
            .Reports.Where(report =>
                report.Answer is { } answer && !answer.Tags.NoStream && answer.Tags.ReplicateFrom.IsNone
            )
            .ToList();
        return replicas.Count > 0
            && replicas.All(report =>
                report.Answer is { IsStreaming: false }
                || survey.HasFinding(report.Name, FindingCatalog.UpstreamUnreachable)
            );
    }
}
