using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Requests;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Requests;

/// <summary>
/// Decides whether a switchover or failover request from the REST API is admitted. The status codes and texts are
/// Patroni's.
/// </summary>
internal static class SwitchoverChecks
{
    private const string SwitchoverAction = "switchover";
    private const string FailoverAction = "failover";

    public static AdmissionResult Evaluate(NodeView view, RequestView request)
    {
        if (IsLeaderChangeEnding(view) && view.At < request.ReceivedAt + Candidates.ReconnectTimeout)
        {
            return new AdmissionResult.Deferred();
        }

        // Reject a new request while another one is in progress. The new one would change the other's candidate.
        if (GetActionInProgress(view) is { } action)
        {
            return new AdmissionResult.Rejected(RequestOutcome.Unavailable, $"{action} already in progress");
        }

        return request.Request switch
        {
            OperatorRequest.Switchover { At: not null } when view.IsPaused() => new AdmissionResult.Rejected(
                RequestOutcome.Invalid,
                "Can't schedule switchover in the paused state"
            ),

            OperatorRequest.Switchover { Site: { } site }
                when view.Cluster?.Members.All(member => member.Site != site) == true => new AdmissionResult.Rejected(
                RequestOutcome.PreconditionFailed,
                $"switchover is not possible: can not find members in site {site}"
            ),

            // A scheduled switchover is validated when it is due.
            OperatorRequest.Switchover { At: not null } => new AdmissionResult.Admitted(),
            OperatorRequest.Switchover switchover => EvaluateImmediate(
                view,
                request,
                SwitchoverAction,
                switchover.Leader,
                switchover.Candidate
            ),
            OperatorRequest.Failover failover => CheckPreviousPrimary(view, request)
                ?? EvaluateImmediate(view, request, FailoverAction, NodeName.None, failover.Candidate),
            _ => throw new ArgumentException(
                $"{request.Request.GetType().Name} is neither a switchover nor a failover.",
                nameof(request)
            ),
        };
    }

    /// <summary>
    /// Returns whether this node is acquiring the lock, or a new leader has yet to clear the request that it fulfilled.
    /// </summary>
    private static bool IsLeaderChangeEnding(NodeView view)
    {
        if (view.State.Leadership.PendingDcsRequest == DcsRequest.Acquiring)
        {
            return true;
        }

        if (view.GetFailoverRequest() is not { } last || view.Job?.Spec is JobSpec.PrePromote)
        {
            return false;
        }

        var isFulfilled = last.IsSwitchover ? last.Leader != view.LeaderName() : last.Candidate == view.LeaderName();
        return isFulfilled && Candidates.MayBeReconnecting(view);
    }

    private static string? GetActionInProgress(NodeView view)
    {
        if (view.Job is { Spec: JobSpec.StopForHandover } job)
        {
            return job.Label;
        }

        if (view.State.Procedure is Switchover { Step: SwitchoverStep.Confirming } handover)
        {
            return handover.Label;
        }

        // While a pre_promote script runs, a new request is allowed, so that the operator can name another candidate.
        var hasRequestInDcs = view.GetFailoverRequest() is not null && view.Job?.Spec is not JobSpec.PrePromote;
        if (view.LeaderName().IsNone || !(hasRequestInDcs || view.Requests.Any(IsAdmittedAndImmediate)))
        {
            return null;
        }

        return view.GetFailoverRequest()?.Action ?? SwitchoverAction;
    }

    /// <summary>
    /// Returns whether the request is an admitted, unscheduled switchover or failover. Such a request counts as in
    /// progress even before it has been written to the DCS.
    /// </summary>
    private static bool IsAdmittedAndImmediate(RequestView request) =>
        request.IsAdmitted && request.Request is OperatorRequest.Switchover { At: null } or OperatorRequest.Failover;

    /// <summary>Rejects a failover for which the candidate would wait until the previous primary is stopped.</summary>
    private static AdmissionResult? CheckPreviousPrimary(NodeView view, RequestView request)
    {
        if (!view.IsLeaderless() || OtherWriters.FindObstacle(view, WriterCheck.ManualFailover) is not { } other)
        {
            return null;
        }

        // The operator may have stopped the server since the last poll, which also probes the local WAL receiver.
        var readings = OtherWriters
            .GetServersToPoll(view)
            .Select(server => view.State.Peers.Servers.GetValueOrDefault(server.Name));
        var areReadingsCurrent = readings.All(reading => reading is not null && reading.PolledAt >= request.ReceivedAt);
        if (view.State.Peers.PollingSince is not null || !areReadingsCurrent)
        {
            return new AdmissionResult.PollFirst(Candidates.GetOthers(view));
        }

        return other.IsUnfenced || other.Evidence == WriterEvidence.AgentReportsPrimary
            ? new AdmissionResult.Rejected(
                RequestOutcome.PreconditionFailed,
                $"failover is not possible: {other.Description} still runs as primary or sends WAL; stop PostgreSQL on its host with \"pg_ctl stop -m fast -D DATA_DIRECTORY\", or power that host off"
            )
            : null;
    }

    private static AdmissionResult EvaluateImmediate(
        NodeView view,
        RequestView request,
        string action,
        NodeName leader,
        NodeName candidate
    )
    {
        if (view.Cluster is not { } cluster)
        {
            return new AdmissionResult.Rejected(RequestOutcome.Unavailable, "DCS is not accessible");
        }

        if (view.IsPaused() && candidate.IsNone)
        {
            return new AdmissionResult.Rejected(
                RequestOutcome.Invalid,
                "Switchover is possible only to a specific candidate in a paused state"
            );
        }

        if (!leader.IsNone && cluster.LeaderName != leader)
        {
            return new AdmissionResult.Rejected(RequestOutcome.PreconditionFailed, "leader name does not match");
        }

        var site = (request.Request as OperatorRequest.Switchover)?.Site;
        var candidates = GetEligibleMembers(cluster, candidate)
            .RemoveAll(peer => !Candidates.IsInSite(view, peer.Name, site));
        var mayBecomeReady = !candidates.IsEmpty && Candidates.MayBeReconnecting(view);
        var message = FindMemberProblem(view, cluster, action, candidate) ?? FindSiteProblem(view, site, candidates);
        if (message is not null)
        {
            return mayBecomeReady
                ? new AdmissionResult.Deferred()
                : new AdmissionResult.Rejected(RequestOutcome.PreconditionFailed, message);
        }

        var peers = candidates.RemoveAll(peer => peer.Name == view.Self);
        if (!Candidates.AreFresh(view, peers, request.ReceivedAt))
        {
            return new AdmissionResult.PollFirst(peers);
        }

        // This node may be a candidate itself. In that case, its health is checked locally instead of by a poll.
        var isSelfCandidate = candidates.Length > peers.Length;
        var isSelfHealthy = view.Postgres.Sql is SqlReading.Answered && !view.Settings.Tags.NoFailover;
        if ((isSelfCandidate && isSelfHealthy) || peers.Any(peer => IsHealthy(Candidates.GetReading(view, peer.Name))))
        {
            var result = EvaluateWal(view, request)
                ?? EvaluateDisk(view, request, peers)
                ?? EvaluateSlots(view, request, candidates);
            return mayBecomeReady && result is AdmissionResult.Rejected ? new AdmissionResult.Deferred() : result;
        }

        if (mayBecomeReady && Candidates.IsRecheckDue(view, peers))
        {
            return new AdmissionResult.PollFirst(peers);
        }

        return mayBecomeReady
            ? new AdmissionResult.Deferred()
            : new AdmissionResult.Rejected(
                RequestOutcome.PreconditionFailed,
                $"{action} is not possible: no good candidates have been found{DescribeFaults(view, peers)}"
            );
    }

    private static string? FindSiteProblem(NodeView view, string? site, ImmutableArray<PeerAddress> candidates) =>
        site is not null && !candidates.IsEmpty && candidates.All(peer => SyncElection.MayLackCommits(view, peer.Name))
            ? $"switchover is not possible: can not find sync_standby in site {site}"
            : null;

    /// <summary>Returns an addition to Patroni's text for the faults that only HaAgent detects.</summary>
    private static string DescribeFaults(NodeView view, ImmutableArray<PeerAddress> peers) =>
        string.Concat(
            from peer in peers
            where Candidates.GetReading(view, peer.Name)?.Response is PeerResponse.Answered { HasWriteFault: true }
            select $"; {peer.Name} has a hung process or a faulty disk, see \"haagentctl list\""
        );

    /// <summary>
    /// Checks the candidate of the request against the DCS. If the request names no candidate, checks that the cluster
    /// has a member that could be one.
    /// </summary>
    /// <returns>The error message, or null if there is no problem.</returns>
    private static string? FindMemberProblem(NodeView view, ClusterState cluster, string action, NodeName candidate)
    {
        // With synchronous_mode on, only a synchronous standby is certain to have every commit. A manual failover may
        // go to any member.
        if (action == SwitchoverAction && view.Settings.Sync.Mode == SyncMode.On && cluster.Sync.IsActive)
        {
            var standbys = cluster.Sync.Voters;
            if (!candidate.IsNone && !standbys.Contains(candidate.Value, StringComparer.OrdinalIgnoreCase))
            {
                return "candidate name does not match with sync_standby";
            }

            if (candidate.IsNone && standbys.IsEmpty)
            {
                return $"{action} is not possible: can not find sync_standby";
            }
        }

        if (!candidate.IsNone)
        {
            // The grammatical error is in Patroni's text.
            return cluster.FindMember(candidate) is null ? "candidate does not exists" : null;
        }

        var hasReplicas = cluster.Members.Any(member => member.Name != cluster.LeaderName);
        return hasReplicas ? null : $"{action} is not possible: cluster does not have members except leader";
    }

    /// <summary>Rejects a manual failover that would discard WAL of another member, unless it allows that.</summary>
    private static AdmissionResult? EvaluateWal(NodeView view, RequestView request)
    {
        if (request.Request is not OperatorRequest.Failover { AllowDataLoss: false } failover)
        {
            return null;
        }

        if (FailoverLoss.IsRuledOut(view, failover.Candidate))
        {
            return null;
        }

        var others = Candidates.GetOthers(view);
        if (!Candidates.AreFresh(view, others, request.ReceivedAt))
        {
            return new AdmissionResult.PollFirst(others);
        }

        return FailoverLoss.Find(view, failover.Candidate) is { } loss
            ? new AdmissionResult.Rejected(RequestOutcome.PreconditionFailed, view.Describe(loss))
            : null;
    }

    /// <summary>Rejects a switchover from this node's faulty disk if no candidate has all WAL.</summary>
    private static AdmissionResult.Rejected? EvaluateDisk(
        NodeView view,
        RequestView request,
        ImmutableArray<PeerAddress> candidates
    ) =>
        request.Request is OperatorRequest.Switchover
        && FaultyDisk.CheckSwitchover(view, candidates.Select(peer => peer.Name)) is { } refusal
            ? new(RequestOutcome.PreconditionFailed, view.Describe(refusal))
            : null;

    /// <summary>
    /// Rejects a switchover that would lose logical slots, unless the request allows the loss. The leader repeats the
    /// check later (rule P71 in docs/develop/rules.md), but by then the reason can no longer be returned to the
    /// operator.
    /// </summary>
    private static AdmissionResult EvaluateSlots(
        NodeView view,
        RequestView request,
        ImmutableArray<PeerAddress> eligibleMembers
    )
    {
        if (request.Request is not OperatorRequest.Switchover { AllowSlotLoss: false })
        {
            return new AdmissionResult.Admitted();
        }

        var candidates = eligibleMembers
            .Select(peer => peer.Name)
            .Where(name =>
                (name == view.Self || IsHealthy(Candidates.GetReading(view, name)))
                && !SyncElection.MayLackCommits(view, name)
            );
        return SlotCopies.GetRequired(view).CheckSwitchover([.. candidates]) is { } message
            ? new AdmissionResult.Rejected(RequestOutcome.PreconditionFailed, message)
            : new AdmissionResult.Admitted();
    }

    private static ImmutableArray<PeerAddress> GetEligibleMembers(ClusterState cluster, NodeName candidate) =>
        [
            .. from member in cluster.Members
            where member.ApiUrl is not null && member.Name != cluster.LeaderName && !member.Tags.NoFailover
            where candidate.IsNone || member.Name == candidate
            select new PeerAddress(member.Name, member.ApiUrl!), // The filter excludes null.
        ];

    private static bool IsHealthy(PeerReading? reading)
    {
        if (reading?.Response is not PeerResponse.Answered peer)
        {
            return false;
        }

        return !peer.WatchdogFailed && !peer.Tags.NoFailover && !peer.HasWriteFault;
    }
}
