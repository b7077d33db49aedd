using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Operations;

/// <summary>May an immediate switchover or failover be tried now? Codes and sentences as tools know them. Pure.</summary>
internal static class SwitchoverChecks
{
    public static Verdict Judge(NodeView v, RequestView request) =>
        (UnderWay(v), request.Request) switch
        {
            // One wins, and the other is told why: a second request would change whom the first hands over to.
            ({ } busy, _) => new Verdict.Refused(503, $"{busy} already in progress"),
            (_, OperatorRequest.Switchover { At: not null }) when v.Paused() => new Verdict.Refused(
                400,
                "Can't schedule switchover in the paused state"
            ),
            (_, OperatorRequest.Switchover { At: not null }) => new Verdict.Admitted(), // whether it is possible is seen when it is due
            (_, OperatorRequest.Switchover switchover) => Judge(
                v,
                request,
                "switchover",
                switchover.Leader,
                switchover.Candidate
            ),
            (_, OperatorRequest.Failover failover) => Judge(
                v,
                request,
                "failover",
                NodeName.Nobody,
                failover.Candidate
            ),
            _ => throw new ArgumentException(
                $"{request.Request.GetType().Name} is neither a switchover nor a failover.",
                nameof(request)
            ),
        };

    private static string? UnderWay(NodeView v) =>
        v.Job is { Spec: JobSpec.StopForHandOver } job ? job.Label
        : v.State.Operation is Switchover { Step: SwitchoverStep.Confirming } down ? down.Label
        : !v.LeaderName().IsNobody && (IsToBeActedOn(v) || v.Requests.Any(IsOnItsWay))
            ? v.Request()?.Action ?? "switchover"
        : null;

    /// <summary>By the leader, or cleared. While pre_promote is asked whether this node may lead, the way out is to name another.</summary>
    private static bool IsToBeActedOn(NodeView v) =>
        v.Request() is not null && v.Job is not { Spec: JobSpec.PrePromote };

    /// <summary>Admitted, and perhaps not in the store yet.</summary>
    private static bool IsOnItsWay(RequestView request) =>
        request is { Admitted: true, Request: OperatorRequest.Switchover { At: null } or OperatorRequest.Failover };

    private static Verdict Judge(NodeView v, RequestView request, string action, NodeName leader, NodeName candidate)
    {
        if (v.Cluster is not { } cluster)
        {
            return new Verdict.Refused(503, "DCS is not accessible");
        }

        if (v.Paused() && candidate.IsNobody)
        {
            return new Verdict.Refused(400, "Switchover is possible only to a specific candidate in a paused state");
        }

        if (!leader.IsNobody && cluster.LeaderName != leader)
        {
            return new Verdict.Refused(412, "leader name does not match");
        }

        // In mode "on" only a synchronous standby has every commit for certain. A failover may go to anybody: that is the operator's to say.
        if (
            action == "switchover"
            && v.Settings.Sync.Mode == SyncMode.On
            && cluster.Sync is { IsActive: true, Voters: var standbys }
        )
        {
            if (!candidate.IsNobody && !standbys.Contains(candidate.Value, StringComparer.OrdinalIgnoreCase))
            {
                return new Verdict.Refused(412, "candidate name does not match with sync_standby");
            }

            if (candidate.IsNobody && standbys.IsEmpty)
            {
                return new Verdict.Refused(412, $"{action} is not possible: can not find sync_standby");
            }
        }

        if (!candidate.IsNobody && cluster.Find(candidate) is null)
        {
            return new Verdict.Refused(412, "candidate does not exists");
        }

        if (candidate.IsNobody && !cluster.Members.Any(member => member.Name != cluster.LeaderName))
        {
            return new Verdict.Refused(412, $"{action} is not possible: cluster does not have members except leader");
        }

        var peers = Eligible(cluster, candidate);
        var outside = peers.RemoveAll(peer => peer.Name == v.Self);
        if (!Candidates.AreFresh(v, outside, request.AskedAt))
        {
            return new Verdict.AskFirst(outside);
        }

        // This node's own answer is what it would answer: it may be the candidate of a failover itself.
        var selfIsGood =
            peers.Length > outside.Length && v.Postgres.Sql is SqlReading.Answered && !v.Settings.Tags.NoFailover;
        return selfIsGood || outside.Any(peer => IsGood(Candidates.Of(v, peer.Name)))
            ? JudgeSlots(v, request, peers)
            : new Verdict.Refused(412, $"{action} is not possible: no good candidates have been found");
    }

    /// <summary>
    /// The leader checks this again when it finds the request in the DCS. Here the operator gets the reason.
    /// </summary>
    private static Verdict JudgeSlots(NodeView v, RequestView request, ImmutableArray<PeerAddress> peers)
    {
        if (request.Request is not OperatorRequest.Switchover { AllowSlotLoss: false })
        {
            return new Verdict.Admitted();
        }

        var candidates = peers
            .Select(peer => peer.Name)
            .Where(name => (name == v.Self || IsGood(Candidates.Of(v, name))) && !SyncElection.MayLackCommits(v, name));
        return SlotCopies.Required(v).WhyRefused([.. candidates]) is { } why
            ? new Verdict.Refused(412, why)
            : new Verdict.Admitted();
    }

    private static ImmutableArray<PeerAddress> Eligible(ClusterState cluster, NodeName candidate) =>
        [
            .. from member in cluster.Members
            where
                member.ApiUrl is not null
                && member.Name != cluster.LeaderName
                && !member.Tags.NoFailover
                && (candidate.IsNobody || member.Name == candidate)
            select new PeerAddress(member.Name, member.ApiUrl!), // filtered one line above
        ];

    private static bool IsGood(PeerReading? reading) =>
        reading?.Answer is PeerAnswer.Answered { WatchdogFailed: false, Tags.NoFailover: false };
}
