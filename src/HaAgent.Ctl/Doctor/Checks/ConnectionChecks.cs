using HaAgent.Ctl.Doctor.Gathering;
using HaAgent.Model.Doctor;

namespace HaAgent.Ctl.Doctor.Checks;

/// <summary>Checks the connections from each member to each other member, any of which can become the leader.</summary>
internal static class ConnectionChecks
{
    public static IEnumerable<Finding> CheckReachability(ClusterEvidence evidence) =>
        evidence.ForEachMember(member =>
            CheckPeers(evidence, member, CheckApi).OrOk("the REST API of each other member responds")
        );

    public static IEnumerable<Finding> CheckReplicationLogin(ClusterEvidence evidence) =>
        evidence.ForEachMember(member =>
            CheckPeers(evidence, member, (peer, target) =>
                    CheckLogin(
                        peer.Replication,
                        "replication",
                        target,
                        isCritical: evidence.Cluster?.LeaderName.Value == peer.Name
                    )
                )
                .OrOk("the replication login to each other member works")
        );

    public static IEnumerable<Finding> CheckRewind(ClusterEvidence evidence) =>
        evidence.ForEachMember(member =>
            CheckPeers(evidence, member, (peer, target) => CheckLogin(peer.Rewind, "rewind", target, isCritical: false))
                .Append(member.Diagnosis is { Node: var node } ? CheckRewindSettings(node) : null)
                .OrOk(
                    member.Diagnosis?.Node.Rewind.UsePgRewind == true
                        ? "pg_rewind is usable, and its login to each other member works"
                        : "use_pg_rewind is off, so diverged data is replaced; the login to each other member works"
                )
        );

    private static IEnumerable<Finding?> CheckPeers(
        ClusterEvidence evidence,
        MemberEvidence member,
        Func<PeerDiagnosis, MemberEvidence, Finding?> check
    )
    {
        if (member.Diagnosis is not { Node.Peers: var peers })
        {
            return [member.ReportGap()];
        }

        var others = evidence.Members.Where(target => target.Name != member.Name).ToList();
        if (others.Count == 0)
        {
            return [Finding.Unknown("there is no other member to connect to", "See the check members.")];
        }

        return others.Select(target =>
            Array.Find(peers, peer => peer.Name == target.Name) is { } peer
                ? check(peer, target)
                : Finding.Unknown($"the member does not know {target.Name} yet", "See the check dcs_latency.")
        );
    }

    private static Finding? CheckApi(PeerDiagnosis peer, MemberEvidence target)
    {
        if (peer.ApiError is null)
        {
            return null;
        }

        // If the member responds to haagentctl, it is a candidate that an election could overlook.
        return Finding.Problem(
            isCritical: target.Status is not null,
            $"the REST API of {peer.Name} at {peer.ApiUrl} is unreachable: {peer.ApiError}",
            $"Check the agent of {peer.Name}, the firewall, restapi.connect_address and the certificates in the ctl section."
        );
    }

    private static Finding? CheckLogin(LoginResult login, string purpose, MemberEvidence target, bool isCritical)
    {
        var failure = $"the {purpose} login to {target.Name} as {login.User} fails: {login.Error}";
        return login.Outcome switch
        {
            LoginOutcome.Accepted => null,
            LoginOutcome.Refused => Finding.Problem(
                isCritical,
                failure,
                $"Check postgresql.authentication.{purpose} on this member, and pg_hba.conf and the role on {target.Name}."
            ),
            LoginOutcome.MissingPrivilege => Finding.Problem(
                isCritical,
                $"pg_rewind from {target.Name} as {login.User} would fail: {login.Error}",
                "On the primary, grant EXECUTE on pg_ls_dir, pg_stat_file and pg_read_binary_file to the user."
            ),
            LoginOutcome.Unreachable when target.Status?.State == "running" => Finding.Problem(
                isCritical,
                failure,
                $"Check the firewall, and postgresql.listen and postgresql.connect_address on {target.Name}."
            ),
            _ => Finding.Unknown(
                $"the {purpose} login to {target.Name}: {login.Error}",
                $"Check that PostgreSQL runs on {target.Name}, and test the login with psql."
            ),
        };
    }

    private static Finding? CheckRewindSettings(NodeDiagnosis node) =>
        node switch
        {
            { Rewind: { UsePgRewind: false, ReplacesDivergedData: true } } => null,
            { Rewind.UsePgRewind: false } => Finding.SetupWarning(
                "use_pg_rewind is off, so a former primary that has diverged does not rejoin by itself",
                "Set postgresql.use_pg_rewind to true with haagentctl edit-config."
            ),
            { Server.Value: null } => Finding.Unknown(node.Server.Error ?? "", "See the member's log."),
            { Server.Value.RewindObstacle: { } obstacle } => Finding.SetupWarning(
                $"use_pg_rewind is on, but {obstacle}",
                "Install pg_rewind in postgresql.bin_dir, and run PostgreSQL with wal_log_hints or data checksums."
            ),
            _ => null,
        };
}
