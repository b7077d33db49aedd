using System.Collections.Immutable;
using HaAgent.Ctl.Doctor.Gathering;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Ctl.Doctor.Checks;

/// <summary>The checks of <c>haagentctl doctor</c>. Each is a pure function. See docs/operate/doctor.md.</summary>
internal static class DoctorChecks
{
    /// <summary>Likely causes come before their symptoms, because findings of one status keep this order.</summary>
    private static readonly (string Name, Func<ClusterEvidence, IEnumerable<Finding>> Run)[] All =
    [
        ("dcs_quorum", DcsChecks.CheckQuorum),
        ("dcs_latency", DcsChecks.CheckLatency),
        ("disk_space", StorageChecks.CheckDiskSpace),
        ("certificates", HostChecks.CheckCertificates),
        ("members", MemberChecks.CheckMembers),
        ("leader", MemberChecks.CheckLeader),
        ("reachability", ConnectionChecks.CheckReachability),
        ("replication_login", ConnectionChecks.CheckReplicationLogin),
        ("rewind", ConnectionChecks.CheckRewind),
        ("poolers", PoolerChecks.CheckPoolers),
        ("fencing", HostChecks.CheckFencing),
        ("archiving", StorageChecks.CheckArchiving),
        ("slots", StorageChecks.CheckSlots),
        ("failover", FailoverChecks.CheckFailover),
        ("pending_restart", ParameterChecks.CheckPendingRestart),
        ("parameter_drift", ParameterChecks.CheckDrift),
        ("event_journal", StorageChecks.CheckJournal),
        ("clock_skew", HostChecks.CheckClocks),
        ("api_protection", HostChecks.CheckApiProtection),
        ("dcs_version", DcsChecks.CheckVersion),
    ];

    public static string[] Names => [.. All.Select(check => check.Name)];

    /// <summary>Returns the findings, the worst first. Their texts are safe to print.</summary>
    public static ImmutableArray<Finding> Run(ClusterEvidence evidence, string[] skipped) =>
        [
            .. from check in All
            where !skipped.Contains(check.Name)
            from finding in check.Run(evidence)
            orderby finding.Status descending, finding.IsAboutSetup
            select new Finding(
                finding.Status,
                Clean(finding.Message),
                finding.Advice is { } advice ? Clean(advice) : null
            )
            {
                Check = check.Name,
                IsAccessDenied = finding.IsAccessDenied,
                Member = finding.Member is { } member ? PrintableText.Escape(member) : null,
            },
        ];

    private static string Clean(string text) =>
        PrintableText.Excerpt(SecretMask.MaskCredentials(text), maxLength: 1000);
}
