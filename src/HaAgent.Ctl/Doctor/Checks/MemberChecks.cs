using HaAgent.Ctl.Doctor.Gathering;
using HaAgent.Ctl.Members;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Formats;

namespace HaAgent.Ctl.Doctor.Checks;

/// <summary>Checks that the members are present and healthy, and that they agree about the leader.</summary>
internal static class MemberChecks
{
    private const string WhyAdvice = "Run haagentctl why, and see the member's log.";

    public static IEnumerable<Finding> CheckMembers(ClusterEvidence evidence) =>
        evidence.ForEachMember(member => [CheckMember(member, evidence)]).Concat(CheckMembership(evidence));

    public static IEnumerable<Finding> CheckLeader(ClusterEvidence evidence)
    {
        var primaries = evidence.Members.Where(member => member.IsPrimary).Select(member => member.Name).ToList();
        if (evidence.HasLeaderChanged)
        {
            return [Finding.Unknown("the leader changed while the checks ran", "Run haagentctl doctor again.")];
        }

        var leader = evidence.Cluster?.LeaderName.Value;
        var findings = new List<Finding?>();
        if (primaries.Count > 1)
        {
            findings.Add(
                Finding.Critical(
                    $"{primaries.Count} members run a primary: {string.Join(", ", primaries)}",
                    "Stop the writes on each primary that does not hold the leader lock, and save its data."
                )
            );
        }

        if (leader is null)
        {
            findings.Add(CheckWritesWithoutDcs(evidence));
            var views = evidence.Members.Where(member => member.Diagnosis?.Node.Leader is not null);
            var reason = views.Select(member =>
                $"; {member.Name} last saw {DescribeLeader(member.Diagnosis!.Node.Leader!)}"
            );
            findings.Add(
                Finding.Unknown(
                    $"the leader key cannot be read from the DCS{string.Concat(reason)}",
                    "See the check dcs_quorum."
                )
            );
            return findings.OfType<Finding>();
        }

        findings.Add(CheckLockHolder(evidence, leader));
        findings.AddRange(evidence.ForEachMember(member => CheckView(member, leader)));
        return findings.OfType<Finding>();
    }

    private static Finding? CheckWritesWithoutDcs(ClusterEvidence evidence) =>
        ClusterExplainer.ShowsNoPrimary([.. evidence.Members.Select(member => (member.Role, member.Status?.State))])
            ? Finding.Critical(
                "no member runs as primary, so the cluster accepts no writes",
                "Restore the DCS. The members then elect a leader."
            )
            : null;

    private static Finding? CheckLockHolder(ClusterEvidence evidence, string leader)
    {
        if (leader.Length == 0)
        {
            return Finding.Critical(
                "no member holds the leader lock",
                "Run haagentctl why to see what prevents an election."
            );
        }

        return evidence.Members.Any(member => member.Name == leader)
            ? null
            : Finding.Critical(
                $"the leader key names {leader}, which is not a member",
                "Check who has written the leader key."
            );
    }

    private static IEnumerable<Finding> CheckView(MemberEvidence member, string leader)
    {
        if (member.IsPrimary && member.Name != leader)
        {
            yield return Finding.Critical(
                $"the member runs a primary, but the DCS shows {DescribeLeader(leader)}",
                "Stop the writes on this member. If the cluster is paused, resuming it demotes the member."
            );
        }
        else if (member.Name == leader && member.Role == "replica")
        {
            yield return Finding.Critical("the member holds the leader lock, but runs a standby", WhyAdvice);
        }
        else if (member.Diagnosis is not { Node.Leader: var seen })
        {
            yield return member.ReportGap();
        }
        else
        {
            yield return seen == leader
                ? Finding.Ok($"the member sees {DescribeLeader(leader)}, as the DCS does")
                : Finding.Critical(
                    $"the member sees {DescribeLeader(seen ?? "")}, but the DCS shows {DescribeLeader(leader)}",
                    "Check that the member reaches the same DCS, with the same namespace."
                );
        }
    }

    private static string DescribeLeader(string leader) => leader.Length == 0 ? "no leader" : $"{leader} as the leader";

    public static Finding CheckMember(MemberEvidence member, ClusterEvidence evidence)
    {
        var isLeader = evidence.Cluster?.LeaderName.Value == member.Name;
        if (member.Status is not { } status)
        {
            return Finding.Problem(isLeader, member.Gap.Reason, member.Gap.Advice);
        }

        var state = status.State ?? "unknown";
        if (status.Problem is { } problem)
        {
            var blocksWrites =
                state != "running"
                || status.Document.HasField("haagent", PeerStatusParser.WriteFaultKey)
                || status.Document.HasField("haagent", "commits_wait");
            return Finding.Problem(isLeader && blocksWrites, problem, WhyAdvice);
        }

        if (state != "running")
        {
            return Finding.Problem(isLeader, $"the state of PostgreSQL is \"{state}\"", WhyAdvice);
        }

        if (status.Answer is { ReplayPaused: true })
        {
            return Finding.Warning("WAL replay is paused", "Run SELECT pg_wal_replay_resume() on the member.");
        }

        if (status.Document.IsTrue("haagent", PeerStatusParser.WalReceiverHungKey))
        {
            return Finding.Warning(
                "the WAL receiver hangs: it has received no message for wal_receiver_timeout",
                "Check the walreceiver process and the disk of pg_wal, or restart the member."
            );
        }

        if (evidence.Survey?.HasStalled(member.Record.Name) == true)
        {
            return Finding.Warning(
                "the replica is connected, but has stopped receiving WAL",
                "Check its walreceiver process and its disk, the network, and its walsender process on the leader."
            );
        }

        return IsExpectedToStream(member, evidence) && status.ReplicationState != "streaming"
            ? Finding.Warning("the replica is not streaming", "See the check replication_login and PostgreSQL's log.")
            : Finding.Ok($"the agent responds, and PostgreSQL runs as {member.Role}");
    }

    /// <summary>Patroni has reported <c>replication_state</c> only since version 3.0.4.</summary>
    private static bool IsExpectedToStream(MemberEvidence member, ClusterEvidence evidence) =>
        member is { Role: "replica", Record.Tags.NoStream: false }
        && evidence.Cluster is { IsUnlocked: false }
        && (
            member.RunsHaAgent
            || (
                Version.TryParse(member.Status?.Document.GetText("patroni", "version"), out var version)
                && version >= new Version(3, 0, 4)
            )
        );

    private static IEnumerable<Finding> CheckMembership(ClusterEvidence evidence)
    {
        if (evidence.Cluster is not { } cluster)
        {
            yield return Finding.Unknown(
                $"the list of members may be incomplete. {evidence.ClusterError}",
                "See the check dcs_quorum."
            );
            yield break;
        }

        var missing = evidence.FindMissingMembers();
        if (missing.Count > 0)
        {
            yield return Finding.Warning(
                $"the members with these slots are down or cannot reach the DCS: {string.Join(", ", missing)}",
                "Start their agents. A member that was removed on purpose is forgotten after member_slots_ttl."
            );
        }
        else if (cluster.Members.Length == 1)
        {
            yield return Finding.SetupWarning(
                "the cluster has only one member, so it cannot fail over",
                "Add a replica."
            );
        }

        if (ClusterConfig.From(cluster).Modes.IsPaused)
        {
            yield return Finding.Warning(
                "the cluster is paused, so it does not fail over",
                "Run haagentctl resume after the maintenance."
            );
        }
    }
}
