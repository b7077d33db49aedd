using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.EarlyTakeover;
using HaAgent.Core.State.Election;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.EarlyTakeover;

/// <summary>Replaces a leader whose host is lost. A wrong suspicion costs a failover, but no commit.</summary>
internal static class EarlyTakeoverRules
{
    /// <summary>After a stall of this agent, its last probes no longer show that the host is down.</summary>
    private static readonly TimeSpan MaxProbeAge = TimeSpan.FromSeconds(1);

    /// <summary>Short, because clients are waiting and no commit depends on the responses.</summary>
    private static readonly TimeSpan PollTimeout = TimeSpan.FromMilliseconds(200);

    public static readonly Rule TakeOver = Rule.Automatic(
        "R39",
        "As a synchronous standby, take the lock from a leader whose host is lost, if early_takeover is on.",
        TakeOverFromLostHost
    );

    private static Decision? TakeOverFromLostHost(NodeView view)
    {
        if (
            view is not { State.Suspicion: { HasWalStopped: true } suspicion, Cluster: { } cluster }
            || !IsChallengeUnanswered(view, suspicion.Last, cluster)
        )
        {
            return null;
        }

        if (!EarlyTakeoverPolicy.IsCandidate(view) || Eligibility.CheckCandidacy(view) is not null)
        {
            return null;
        }

        if (OtherWriters.FindObstacle(view, WriterCheck.EarlyTakeover, cluster.LeaderName) is not null)
        {
            return null;
        }

        var facts = new Facts { Node = cluster.LeaderName };
        if (view.Settings.EarlyTakeover != EarlyTakeoverMode.On || !cluster.AllowsTakeover)
        {
            return new Wait(new Reason(ReasonId.EarlyTakeoverObserved, facts));
        }

        return YieldToOtherStandby(view, suspicion)
            ?? WaitForNextStandby(view, suspicion)
            ?? new TakeOverLock(cluster, new Reason(ReasonId.TakingOverEarly, facts));
    }

    /// <summary>
    /// Returns whether the challenge has outlasted a whole round in which the host was unreachable. The read after
    /// that round shows that the DCS works, so that a member could have answered.
    /// </summary>
    private static bool IsChallengeUnanswered(NodeView view, HostsProbed round, ClusterState cluster)
    {
        var isCurrent = round.Leader == cluster.LeaderName && view.At < round.EndedAt + MaxProbeAge;
        var hasChallengeRemained = round.Challenge != DcsVersion.Absent && round.Challenge == cluster.ChallengeVersion;
        return isCurrent && hasChallengeRemained && round is { IsReachable: false, HasReadDcs: true };
    }

    /// <summary>Each synchronous standby has every commit, but they are still ranked as in an election.</summary>
    private static Decision? YieldToOtherStandby(NodeView view, HostSuspicion suspicion)
    {
        var others = Candidates.GetElectable(view).RemoveAll(peer => peer.Name == view.LeaderName());
        return others.IsEmpty
            ? null
            : PollIfStale(view, others, suspicion) ?? ElectionRules.YieldToBetterCandidate(view);
    }

    /// <summary>In strict mode, commits would block if each replica were down, or had diverged permanently.</summary>
    private static Decision? WaitForNextStandby(NodeView view, HostSuspicion suspicion)
    {
        var standbys = EarlyTakeoverPolicy.GetNextStandbys(view).ToList();
        if (!view.Settings.Sync.IsStrict || standbys.Any(member => member.Name == view.LeaderName()))
        {
            return null;
        }

        return PollIfStale(
            view,
            [.. standbys.Select(member => new PeerAddress(member.Name, member.ApiUrl!))],
            suspicion
        ) ?? (standbys.Any(CanFollow) ? null : new Wait(ReasonId.EarlyTakeoverLacksStandby));

        bool CanFollow(Member member) =>
            Candidates.GetReading(view, member.Name)?.Response is PeerResponse.Answered { Position.IsKnown: true } peer
            && (member.CanRewind || peer.Position <= view.Position());
    }

    private static Decision? PollIfStale(NodeView view, ImmutableArray<PeerAddress> peers, HostSuspicion suspicion) =>
        Candidates.AreFresh(view, peers, since: suspicion.First.EndedAt)
            ? null
            : Candidates.Poll(view, peers, PollTimeout, ReasonId.EarlyTakeoverPolling);
}
